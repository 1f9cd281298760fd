import Delivery
import EventModel
import Queues
import Router
import SansIO
import StorePorts

/// Turns messages of a pull queue's window into rows, and removes the rows that a rewind reads again. It has one write at a time,
/// because each stores a position, which can include only what is known to have succeeded.
final class RowMover {
    private enum State: Equatable {
        case idle
        case writing
        case resting(until: Timestamp)
    }

    private struct Move {
        var entries: [ReceivedEvents.Entry] = []
        /// Events that were not received.
        var followers: [PulledEvent] = []
        var refs: [UInt64] { entries.compactMap { $0.event?.ref } + followers.map { $0.ref } }
    }

    private static let bytesPerWrite: Int = 4 << 20
    private static let rowsPerWrite: Int = 2_048
    private static let rest: Duration = .seconds(1)

    private let queue: PullQueue
    private let reader: FeedReader
    private let filler: WindowFiller
    private let received: ReceivedEvents
    private let locks: GroupLocks
    private var state: State = .idle
    private var afterWrite: [() -> Void] = []
    private var afterAll: [() -> Void] = []
    private var now: Timestamp { reader.host.clock.now }

    init(_ queue: PullQueue, reader: FeedReader, filler: WindowFiller, received: ReceivedEvents, locks: GroupLocks) {
        self.queue = queue
        self.reader = reader
        self.filler = filler
        self.received = received
        self.locks = locks
    }

    var isWriting: Bool { state == .writing }
    /// Whether somebody waits until all received messages are rows. No further one is handed out meanwhile.
    var isEmptying: Bool { !afterAll.isEmpty }

    /// Whether a write can begin. During a rest, it arranges for the pump to come back.
    var isReady: Bool {
        guard case .resting(let time) = state else { return state == .idle }
        if now < time { reader.alarm.wake(at: time) }
        return now >= time
    }

    func afterWrite(_ action: @escaping () -> Void) {
        assert(isWriting, "a message is moving")
        afterWrite.append(action)
    }

    /// Calls an action when no received message is left in memory, or after a failure.
    func empty(then action: @escaping () -> Void) {
        afterAll.append(action)
        reader.alarm.poke()
    }

    /// Writes the received messages that are due, and some events that wait behind their groups.
    func move(with followers: [PulledEvent]) {
        assert(isReady, "one write at a time")
        if isEmptying { received.hurry() }
        var entries: [ReceivedEvents.Entry] = received.due(at: now)
        // No row may be ahead of a message of its group that the store does not have.
        let groups = Set(entries.compactMap { $0.event?.group } + followers.compactMap { $0.group })
        if !groups.isEmpty {
            entries = received.entries.filter { $0.isHeld && $0.event?.group.map(groups.contains) == true }
        }
        let events: [PulledEvent] = (entries.compactMap { $0.event } + followers).sorted { $0.sequence < $1.sequence }
        var bytes: Int = 0
        let fitting: ArraySlice<PulledEvent> = events.prefix(Self.rowsPerWrite).prefix { event in
            defer { bytes += event.bytes }
            return bytes < Self.bytesPerWrite
        }
        guard let last = fitting.last?.sequence else {
            if received.nextDue < .distantFuture { reader.alarm.wake(at: received.nextDue) }
            return releaseWaiting(all: true)
        }
        write(
            Move(entries: entries.filter { $0.sequence <= last }, followers: followers.filter { $0.sequence <= last })
        )
    }

    private func write(_ move: Move) {
        state = .writing
        received.setMoving(true, move.entries)
        filler.remove(move.followers)
        var rows: [(sequence: UInt64, row: PullQueue.Row)] = []
        for entry in move.entries {
            guard let content = entry.event?.content(in: queue) else { continue }
            let receipt = (time: entry.receivedAt, hiddenUntil: entry.hiddenUntil)
            rows.append((entry.sequence, PullQueue.Row(key: entry.key, content: content, receipt: receipt)))
        }
        for event in move.followers {
            locks.hold(event.group)
            let row = PullQueue.Row(
                key: MessageKey(event.delivery.ref),
                content: event.content(in: queue),
                receipt: nil
            )
            rows.append((event.sequence, row))
        }
        let position: QueueSend.Row = reader.position.row(.queued, after: move.refs)
        let version: Int = reader.position.window.progress.version
        queue.add(rows.sorted { $0.sequence < $1.sequence }.map { $0.row }, position: position) { [self] result in
            guard case .failure(let error) = result else { return end(move, isWritten: true) }
            if reader.host.isServing { reader.host.router.notice(.storeFailed(error)) }
            verify(move, version: version)
        }
    }

    /// A failed write may have taken effect.
    private func verify(_ move: Move, version: Int) {
        guard reader.host.isServing else { return }
        reader.position.readBack(version) { [self] result in
            if case .success(let stored) = result { return end(move, isWritten: stored != nil) }
            _ = reader.host.clock.schedule(after: Self.rest, for: .account(reader.account)) { [weak self] in
                self?.verify(move, version: version)
            }
        }
    }

    private func end(_ move: Move, isWritten: Bool) {
        for event in move.followers { locks.release(event.group, mayHaveRows: isWritten) }
        if isWritten {
            reader.finish(move.refs)
            received.remove(move.entries, areRows: true)
            filler.noteDelivered(move.followers)
            reader.position.save(within: PumpHost.saveDelay)
        } else {
            received.setMoving(false, move.entries)
            if !move.followers.isEmpty { filler.drop(with: move.followers) }
        }
        endWrite(isSuccess: isWritten)
    }

    /// Removes the rows of events that the present run has yet to read.
    func replaceRows() {
        assert(isReady && reader.isInPresentRun, "one write at a time")
        state = .writing
        let progress: Progress = reader.progress
        let source: UInt64 = MessageNaming(reader.record, epoch: progress.position.epoch).source
        queue.removeRows(where: { $0.source == source && !progress.contains($0.sequence) }) { [self] result in
            guard case .success = result else { return endWrite(isSuccess: false) }
            if reader.position.window.progress.run == progress.run {
                reader.position.window.progress.hasReplacedRows = true
                reader.position.save(within: PumpHost.saveDelay)
            }
            endWrite(isSuccess: true)
        }
    }

    private func endWrite(isSuccess: Bool) {
        state = isSuccess ? .idle : .resting(until: now + Self.rest)
        guard reader.host.isServing else { return }
        reader.alarm.poke()
        releaseWaiting(all: !isSuccess || !received.hasEvents)
        queue.wakeConsumers()
    }

    func releaseWaiting(all: Bool) {
        let actions: [() -> Void] = afterWrite + (all ? afterAll : [])
        let wasEmptying: Bool = all && isEmptying
        afterWrite = []
        if all { afterAll = [] }
        for action in actions { action() }
        if wasEmptying { queue.wakeConsumers() }
    }
}
