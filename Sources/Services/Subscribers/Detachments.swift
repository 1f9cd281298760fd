import BusFeeds
import EventModel
import RetainedModel
import Router
import SansIO
import ServiceKit
import StorePorts

/// Tells the owners of buses about subscribers that do not exist, until they have heard it, and deletes the positions of these.
final class Detachments {
    let table: ResourceTable<Detachment>
    /// Whether a subscriber is being created, or attempts of it are still ending.
    var isBusy: (SubscriberARN) -> Bool = { _ in false }
    private let host: PumpHost
    private var scheduled: Set<ResourceKey> = []

    init(_ host: PumpHost) {
        self.host = host
        table = ResourceTable(host.router.resourceStorage, quota: .max)
        table.onChange = { [weak self] in self?.schedule($0, after: .seconds(1)) }
        table.onAccountChange = { [weak self] in self?.schedule($0, after: .seconds(1)) }
    }

    /// Tells an owner at once. The row stays, and repeats it.
    func send(_ link: FeedLink, waitingAtMost patience: Duration, then: @escaping () -> Void) {
        var pending: (() -> Void)? = then
        let finish: () -> Void = {
            let action: (() -> Void)? = pending
            pending = nil
            action?()
        }
        let timer: TimerToken = host.clock.schedule(after: patience, for: .account(link.subscriber.account), finish)
        host.feed.perform(.detach, on: link) { [clock = host.clock] _ in
            if pending != nil { clock.cancel(timer) }
            finish()
        }
    }

    private func schedule(_ key: ResourceKey, after delay: Duration) {
        guard table[key] != nil, scheduled.insert(key).inserted else { return }
        _ = host.clock.schedule(after: delay, for: .account(key.account)) { [weak self] in
            self?.detach(key, next: min(delay * 2, .seconds(60)))
        }
    }

    private func detach(_ key: ResourceKey, next delay: Duration) {
        let again: () -> Void = { [self] in
            scheduled.remove(key)
            if host.isActive(key.account) { schedule(key, after: delay) }
        }
        guard let link = table[key]?.link, host.isActive(key.account), !isBusy(link.subscriber) else { return again() }
        host.feed.perform(.detach, on: link) { [self] result in
            if case .failure(let refusal) = result, ![.noBus, .unattached, .revoked].contains(refusal.code) {
                return again()
            }
            guard host.isActive(key.account) else { return again() }
            let keys: [String] = PositionRows.Kind.allCases.map { PositionRows.key(of: link.subscriber, kind: $0) }
            host.store.configure(keys.map { PositionRows.change(key: $0, to: nil) }) { [self] result in
                guard case .success = result else { return again() }
                table.delete(key, if: { _ in true }, completion: { _ in again() })
            }
        }
    }
}
