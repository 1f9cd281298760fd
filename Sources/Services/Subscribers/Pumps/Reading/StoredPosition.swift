import EventModel
import RetainedModel
import Router
import SansIO
import ServiceKit
import StorePorts

/// The progress of a subscriber in memory, and its way into the store.
final class StoredPosition {
    /// A write of the position that is under way.
    struct Saving {
        let change: ConfigurationChange
        fileprivate let progress: Progress
        fileprivate let waiting: [(Bool) -> Void]
    }

    var window: ReadWindow
    /// What a crash cannot undo.
    private(set) var saved: Progress
    /// The received messages of a pull queue. Their receipts are stored with the position.
    weak var received: ReceivedEvents?
    private let subscriber: SubscriberARN
    private let host: PumpHost
    /// Who waits for the next write; nil unless the position is in the host's list of unsaved ones.
    private var waiting: [(Bool) -> Void]?
    private var savings: Int = 0
    private var isDeleted: Bool = false

    init(_ progress: Progress, of subscriber: SubscriberARN, host: PumpHost) {
        window = ReadWindow(progress)
        saved = progress
        self.subscriber = subscriber
        self.host = host
    }

    var isSaving: Bool { savings > 0 }

    var isUnsaved: Bool {
        collectReceipts()
        var present: Progress = window.progress
        present.version = saved.version
        return present != saved
    }

    /// Stops the writes, because the subscriber is gone.
    func close() { isDeleted = true }

    /// Writes the position within some time, if it has changed. `then` learns whether a crash can no longer undo what it has now.
    func save(within delay: Duration, then: ((Bool) -> Void)? = nil) {
        let isListed: Bool = waiting != nil
        if !isListed { waiting = [] }
        if let then { waiting?.append(then) }
        host.save(isListed ? nil : self, within: delay)
    }

    /// Returns nil if there is nothing new, or the account must not change. Those who wait are then added to `actions`.
    func beginSaving(else actions: inout [() -> Void]) -> Saving? {
        let waiting: [(Bool) -> Void] = self.waiting.take() ?? []
        let isNeeded: Bool = !isDeleted && isUnsaved
        guard isNeeded, host.isServing, !host.router.resourceStorage.isPaused(subscriber.account) else {
            actions += waiting.map { then in { then(!isNeeded) } }
            return nil
        }
        savings += 1
        window.progress.version += 1
        let bytes: [UInt8] = window.progress.bytes(isPulled: received != nil)
        let change: ConfigurationChange = PositionRows.change(key: PositionRows.key(of: subscriber), to: bytes)
        return Saving(change: change, progress: window.progress, waiting: waiting)
    }

    /// Adds those who have waited to `actions`.
    func end(_ saving: Saving, isSaved: Bool, actions: inout [() -> Void]) {
        savings -= 1
        if isSaved { saved = saving.progress } else { save(within: PumpHost.saveDelay) }
        actions += saving.waiting.map { then in { then(isSaved) } }
    }

    /// The row for a write that takes some events of the window elsewhere. It has the new version of the progress.
    func row(_ kind: PositionRows.Kind, after refs: [UInt64]) -> QueueSend.Row {
        collectReceipts()
        window.progress.version += 1
        var progress: Progress = window.progress
        for sequences in window.sequences(of: refs) { progress.finish(sequences) }
        let bytes: [UInt8] = progress.bytes(isPulled: received != nil)
        return QueueSend.Row(key: PositionRows.key(of: subscriber, kind: kind), value: bytes)
    }

    /// Finds out whether a failed write of messages has taken effect. If so, it completes with the progress in its row.
    func readBack(_ version: Int, completion: @escaping StoreCompletion<Progress?>) {
        host.store.configuration(keys: [PositionRows.key(of: subscriber, kind: .queued)]) { [self] result in
            completion(
                result.map { entries in
                    guard let stored = entries[0].flatMap({ Progress(bytes: $0.value) }), stored.version == version,
                        stored.position.epoch == window.progress.position.epoch, stored.run == window.progress.run
                    else { return nil }
                    return stored
                }
            )
        }
    }

    private func collectReceipts() {
        if let received { window.progress.receipts = received.stored }
    }
}
