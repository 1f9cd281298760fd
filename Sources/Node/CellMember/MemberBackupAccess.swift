import AdminAPI
import Consensus
import NIOCore
import NodeSettings
import NodeSupport
import Offsite
import Replication
import SansIO
import Synchronization

/// A member checks that it could keep the offsite backup, so that a fault shows before a failover.
final class MemberBackupAccess: Sendable {
    private static let interval: Duration = .seconds(1)

    private let watch: Mutex<AccessWatch> = Mutex(AccessWatch())

    /// For `busbar doctor`.
    func findings(of node: String) -> [Finding] {
        guard let failure: BucketFailure = watch.withLock({ $0.failure }) else { return [] }
        let problem: String = "it cannot use the offsite backup: \(failure)"
        return [Finding(.warning, "offsiteAccess", node, problem, remedy: UnfitCause.backup.remedy)]
    }

    /// Checks when that is due and after each change of the settings, until the task is cancelled.
    func run(_ setup: CellSetup, _ driver: NIOLoopBound<CellDriver>, settings: () async -> BucketSettings?) async {
        var known: BucketSettings?
        repeat {
            let present: BucketSettings? = await settings()
            if present != known { watch.withLock { $0 = AccessWatch() } }
            known = present
            if let present, watch.withLock({ $0.isDue(at: .system) }) {
                let failure: BucketFailure? = await Self.check(present)
                watch.withLock { $0.note(failure, at: .system) }
            }
            let isLeader: Bool = if case .active = setup.board.status.role { true } else { false }
            let problem: String? = watch.withLock { $0.problem(isLeader: isLeader, at: .system) }
            setup.cellLoop.execute { driver.value.report(.backup, problem: problem) }
            do { try await Task.sleep(for: Self.interval) } catch { return }
        } while true
    }

    private static func check(_ settings: BucketSettings) async -> BucketFailure? {
        await withCheckedContinuation { (continuation: CheckedContinuation<BucketFailure?, Never>) in
            settings.checkAccess { continuation.resume(returning: $0) }
        }
    }
}
