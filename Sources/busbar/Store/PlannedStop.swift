import Backups
import Foundation
import NodeSettings
import NodeSupport
import SansIO
import Synchronization

/// Keeps the original of a planned switch stopped, until this machine is promoted or gives up.
final class PlannedStop {
    private final class Flag: Sendable {
        let isSet: Atomic<Bool> = Atomic(false)
    }

    private let request: SwitchRequest
    private let hasEnded: Flag = Flag()
    private let interruption: Interruption

    /// An idle leader looks at its bucket once a minute.
    private static let patience: Duration = .seconds(180)

    init(in repository: Repository, id: UInt64) throws {
        let request: SwitchRequest = SwitchRequest(repository, id: id, of: try repository.highestIncarnation())
        self.request = request
        interruption = Interruption { Self.cancel(request) }
    }

    deinit { hasEnded.isSet.store(true, ordering: .relaxed) }

    /// Returns when the bucket has all that the original has acknowledged.
    func awaitStop() throws {
        let deadline: ContinuousClock.Instant = .now + Self.patience
        while true {
            switch try request.poll(now: .system) {
            case .ready: return keepAsking()
            case .withdrawn: throw SwitchFailure.withdrawn
            case .waiting:
                guard .now < deadline else {
                    throw RecoveryFailure(
                        "the original has not answered within \(Self.patience.components.seconds) s. It must run this "
                            + "release, and reach its bucket. If it is gone, run the command without --planned"
                    )
                }
                Thread.sleep(forTimeInterval: 0.5)
            }
        }
    }

    /// Throws unless a copy has all that the original has acknowledged.
    func require(_ point: RecoveryPoint?) throws {
        guard let point, try request.isReached(by: point) else {
            throw RecoveryFailure("the copy lacks the last changes of the original; run the command again")
        }
    }

    /// Lets the original serve again, unless it is superseded already.
    func cancel() {
        hasEnded.isSet.store(true, ordering: .relaxed)
        Self.cancel(request)
    }

    private static func cancel(_ request: SwitchRequest) {
        do { try request.cancel(now: .system) } catch {
            StandardStreams.say("warning: the original serves again only in two minutes, because \(error)")
        }
    }

    /// The promotion finds out by itself if the original has resumed meanwhile.
    private func keepAsking() {
        Thread.detachNewThread { [request, hasEnded] in
            while true {
                Thread.sleep(forTimeInterval: 5)
                if hasEnded.isSet.load(ordering: .relaxed) { return }
                do { _ = try request.poll(now: .system) } catch { StandardStreams.say("warning: \(error)") }
            }
        }
    }
}
