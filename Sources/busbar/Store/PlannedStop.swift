import Backups
import Foundation
import NodeSettings
import NodeSupport
import SansIO
import Synchronization

/// While it exists, it keeps the original of a planned switch stopped, and lets it serve again if a signal ends the command.
final class PlannedStop {
    private final class Flag: Sendable {
        let isSet: Atomic<Bool> = Atomic(false)
    }

    private let request: SwitchRequest
    private let hasEnded: Flag = Flag()
    private let interruption: Interruption

    init(_ request: SwitchRequest) {
        self.request = request
        interruption = Interruption {
            do { try request.cancel(now: .system) } catch {
                StandardStreams.say("warning: the original serves again only in two minutes, because \(error)")
            }
        }
    }

    deinit { hasEnded.isSet.store(true, ordering: .relaxed) }

    /// The promotion finds out by itself if the original has resumed meanwhile.
    func keepAsking() {
        Thread.detachNewThread { [request, hasEnded] in
            while true {
                Thread.sleep(forTimeInterval: 5)
                if hasEnded.isSet.load(ordering: .relaxed) { return }
                do { _ = try request.poll(now: .system) } catch { StandardStreams.say("warning: \(error)") }
            }
        }
    }
}
