import EventModel
import SansIO
import ServiceKit
import StorePorts

/// Records role bindings, and deletes those that no target needs any more.
///
/// A binding is durable before its target exists, so a crash can only leave one too many. Reviews remove those.
package final class BindingKeeper {
    /// The calls that put a target with a binding.
    private struct Puts {
        var inFlight: Int = 0
        /// The value of ``endedPuts`` after the latest one.
        var lastEnd: UInt64 = 0
    }

    private static let reviewInterval: Duration = .seconds(3_600)

    private let context: RouterContext
    private let owners: BindingReview
    private var puts: [ResourceKey: Puts] = [:]
    private var endedPuts: UInt64 = 0
    /// The accounts whose next review has a timer.
    private var scheduled: Set<AccountID> = []
    private var table: ResourceTable<RoleBinding> { context.roleBindings.table }

    init(_ review: BindingReview) {
        context = review.context
        owners = review
        table.onAccountChange = { [weak self] in self?.scheduleReview(of: $0.account) }
        table.onChange = { [weak self] in self?.noteChange(of: $0) }
    }

    /// Records bindings atomically, and then runs `put`. No review deletes them until `put` calls its argument.
    package func bind(
        _ bindings: [RoleBinding],
        of account: AccountID,
        put: @escaping (_ end: @escaping () -> Void) -> Void,
        failure: @escaping (ResourceError) -> Void
    ) {
        let keys: Set<ResourceKey> = Set(bindings.map { table.key($0.name, of: account) })
        for key in keys { puts[key, default: Puts()].inFlight += 1 }
        record(bindings, of: account) { [self] result in
            switch result {
            case .success: put { [self] in endPut(of: keys) }
            case .failure(let error):
                endPut(of: keys)
                failure(error)
            }
        }
    }

    /// Deletes the bindings of a rule, whatever its owner says, and completes with their number.
    package func revoke(rule: String, of account: AccountID, completion: @escaping (Result<Int, ResourceError>) -> Void)
    {
        delete(of: account, { [context] in context.roleBindings.all(of: account, rule: rule) }, completion: completion)
    }

    /// Deletes the bindings that no target needs; with `rule`, only those of that rule. What fails is left to the next review.
    package func review(_ account: AccountID, rule: String? = nil) {
        guard context.isServing, !context.isPaused(account) else { return }
        let began: UInt64 = endedPuts
        var byOwner: [AccountID: [RoleBinding]] = [:]
        for binding in context.roleBindings.all(of: account, rule: rule) {
            guard let owner = BusAddress.rule(arn: binding.rule)?.bus.account else { continue }
            byOwner[owner, default: []].append(binding)
        }
        for owner in byOwner.keys.sorted() {
            owners.findUnneeded(byOwner[owner] ?? [], of: account, at: owner) { [weak self] unneeded in
                guard let self, context.isServing, !unneeded.isEmpty else { return }
                delete(of: account) { [self] in
                    unneeded.filter { !wasPut($0, of: account, since: began) }
                } completion: { [context] result in
                    guard case .failure(let error) = result, !context.isPaused(account) else { return }
                    let fields: [String: String] = ["account": account.description, "reason": "\(error)"]
                    context.warn("unused role bindings stay until the next review", fields)
                }
            }
        }
    }

    private func wasPut(_ binding: RoleBinding, of account: AccountID, since began: UInt64) -> Bool {
        puts[table.key(binding.name, of: account)].map { $0.inFlight > 0 || $0.lastEnd > began } ?? false
    }

    private func endPut(of keys: Set<ResourceKey>) {
        endedPuts += 1
        for key in keys {
            assert(puts[key, default: Puts()].inFlight > 0, "each put ends once")
            puts[key]?.inFlight -= 1
            puts[key]?.lastEnd = endedPuts
            noteChange(of: key)
        }
    }

    private func noteChange(of key: ResourceKey) {
        if table[key] != nil { return scheduleReview(of: key.account) }
        if puts[key]?.inFlight == 0 { puts[key] = nil }
    }

    private func scheduleReview(of account: AccountID) {
        guard scheduled.insert(account).inserted else { return }
        _ = context.clock.schedule(after: Self.reviewInterval, for: .account(account)) { [weak self] in
            guard let self else { return }
            scheduled.remove(account)
            guard context.isServing, !table.names(of: account).isEmpty else { return }
            scheduleReview(of: account)
            review(account)
        }
    }

    private func record(
        _ bindings: [RoleBinding],
        of account: AccountID,
        completion: @escaping (Result<Void, ResourceError>) -> Void
    ) {
        commit(of: account, completion: completion) { [table] () throws(ResourceError) in
            var added: Set<ResourceKey> = []
            var writes: [PreparedWrite] = []
            for binding in bindings {
                let key: ResourceKey = table.key(binding.name, of: account)
                if table[key] == nil, added.insert(key).inserted { writes.append(try table.prepare(binding, at: key)) }
            }
            guard table.names(of: account).count + added.count <= RoleBindings.perAccount else { throw .quotaExceeded }
            return writes
        }
    }

    private func delete(
        of account: AccountID,
        _ choose: @escaping () -> [RoleBinding],
        completion: @escaping (Result<Int, ResourceError>) -> Void
    ) {
        var count: Int = 0
        commit(of: account, completion: { completion($0.map { count }) }) { [table] () throws(ResourceError) in
            var writes: [PreparedWrite] = []
            for binding in choose() { writes.append(try table.prepare(nil, at: table.key(binding.name, of: account))) }
            count = writes.count
            return writes
        }
    }

    /// Prepares writes after all earlier changes of the account, and commits them in the same turn.
    private func commit(
        of account: AccountID,
        completion: @escaping (Result<Void, ResourceError>) -> Void,
        prepare: @escaping () throws(ResourceError) -> [PreparedWrite]
    ) {
        let storage: ResourceStorage = context.resourceStorage
        storage.changes.run(for: account.number) { end in
            let writes: [PreparedWrite]
            do throws(ResourceError) { writes = try prepare() } catch { return end { completion(.failure(error)) } }
            guard !writes.isEmpty else { return end { completion(.success(())) } }
            storage.commit(writes, of: account) { result in end { completion(result) } }
        }
    }
}
