import AdminAPI
import NIOCore
import NodeSupport
import Replication
import RootKeys
import Synchronization

/// A member unwraps the store key while it stands by, so that a failover needs no key holder. Without the key, it is unfit to lead.
struct MemberRootKey: Sendable {
    let setup: CellSetup
    let driver: NIOLoopBound<CellDriver>

    private static let interval: Duration = .milliseconds(250)

    /// Follows the standby's store until the task is cancelled.
    func watch(_ standby: StandbyThread) async {
        async let monitoring: Void = setup.keys.monitor()
        var rounds = 0
        while (try? await Task.sleep(for: Self.interval)) != nil {
            await standby.refreshStoreKey()
            if rounds % 8 == 0 { await standby.refreshIncarnations(in: setup.certificates) }
            rounds += 1
            report()
        }
        await monitoring
    }

    /// Waits until a new leader has the key. Returns false if it hands over instead, or if the task is cancelled.
    func awaitKey() async -> Bool {
        do { _ = try await setup.keys.key() } catch { StoreKeyCache.announceWait(for: error, log: setup.log) }
        // After a cold start, the others need a moment to find out whether they have it.
        let patience = ContinuousClock.now + StoreKeyCache.retryInterval
        while report() != nil {
            if .now > patience, (try? await setup.cellLoop.submit { driver.value.abandonTakeover() }.get()) == true {
                return false
            }
            guard (try? await Task.sleep(for: Self.interval)) != nil else { return false }
        }
        return true
    }

    /// Returns why the member is unfit.
    @discardableResult
    private func report() -> String? {
        let status = setup.keys.status
        if let key = status.key { LastGoodConfiguration.storeKey.withLock { $0 = key } }
        let problem = status.key == nil ? status.failure?.description : nil
        setup.cellLoop.execute { driver.value.report(.rootKey, problem: problem) }
        return problem
    }
}
