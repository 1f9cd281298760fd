import Authorization
import EventModel
import Router
import SansIO
import ServiceKit
import StorePorts

/// Decides which role ARNs work although no such role exists.
///
/// An account without roles can use any. Before its first role is stored, a survey finds the ARNs that are in use, and only
/// those remain. Each of them ends when a role with that ARN gets its first policy or is deleted. A role of Busbar's commands
/// takes only its own name, and a declared role ends all placeholders for good.
package final class PlaceholderRoles {
    private final class Survey {
        var arns: Set<String> = []
        /// Who waits for the result; nil once it is complete.
        var waiting: [StoreCompletion<Void>]? = []
        /// Whether a change is closing the list with the result.
        var isFinal: Bool = false
    }

    /// With more roles of commands than this, the list closes.
    private static let maximumExcluded: Int = 1_000

    let table: ResourceTable<PlaceholderList>
    /// The index of an account's stored identities.
    var index: (AccountID) -> AccountIndex? = { _ in nil }
    private unowned let router: EventRouter
    private var surveys: [AccountID: Survey] = [:]
    /// The accounts that have had a declared role, until the store has their empty list.
    private var ending: Set<AccountID> = []

    init(_ router: EventRouter) {
        self.router = router
        table = ResourceTable(router.credentialStorage, quota: 1)
    }

    func key(_ account: AccountID) -> ResourceKey { table.key("list", of: account) }

    /// The ARNs that an account may still use as placeholders; nil if it may name new ones.
    package func remaining(in account: AccountID) -> Set<String>? {
        if hasNone(account) { return [] }
        if let survey = surveys[account], survey.isFinal, table[key(account)]?.isClosed != true {
            return inUse(by: survey, of: account)
        }
        return isOpen(account) ? nil : table[key(account)]?.arns ?? []
    }

    func accepts(_ arn: String, in account: AccountID) -> Bool {
        if let remaining = remaining(in: account) { return remaining.contains(arn) }
        guard isFree(arn, in: account) else { return false }
        // The survey may already have passed the resource that is getting this role.
        surveys[account]?.arns.insert(arn)
        return true
    }

    /// A row that cannot be decoded is an obstacle.
    private func hasNone(_ account: AccountID) -> Bool {
        router.decider.directory.declaresRoles(account) || ending.contains(account)
            || table.obstacle(toMoving: account) != nil
    }

    /// A leader of an earlier release stores a first role without closing the list.
    private func isOpen(_ account: AccountID) -> Bool {
        guard let list = table[key(account)] else { return index(account)?.names[.role]?.isEmpty != false }
        return !list.isClosed && index(account)?.referrers[.placeholderEnd] == nil
    }

    /// Whether no role has taken an ARN from a list that is not closed yet.
    private func isFree(_ arn: String, in account: AccountID) -> Bool {
        let list: PlaceholderList? = table[key(account)]
        guard list?.arns.contains(arn) != true, let name = PrincipalName(arn)?.name else { return true }
        return list?.excluded?.contains(name.lowercased()) != true && index(account)?.id(.role, named: name) == nil
    }

    private func inUse(by survey: Survey, of account: AccountID) -> Set<String> {
        survey.arns.filter { isFree($0, in: account) }
    }

    /// The list to store with a change of a role, in which the role's own ARN may still be. Nil if that needs a ``survey(_:completion:)``.
    func list(with role: IAMIdentity, isNew: Bool, in account: AccountID) -> PlaceholderList? {
        guard !hasNone(account) else { return PlaceholderList() }
        var list: PlaceholderList = table[key(account)] ?? PlaceholderList(excluded: [])
        guard let excluded = list.excluded else { return list }
        let staysOpen: Bool =
            !role.endsPlaceholders && isOpen(account) && (!isNew || excluded.count < Self.maximumExcluded)
        list.excluded = staysOpen ? excluded.union([role.name.lowercased()]) : nil
        guard isNew || !staysOpen else { return list }
        guard let survey = surveys[account], survey.waiting == nil else { return nil }
        survey.isFinal = survey.isFinal || !staysOpen
        list.arns = inUse(by: survey, of: account)
        return list
    }

    /// Finds the ARNs in use. The result holds for the changes that `completion` submits.
    func survey(_ account: AccountID, completion: @escaping StoreCompletion<Void>) {
        if let running = surveys[account] {
            running.waiting?.append(completion)
            return
        }
        let (survey, router) = (Survey(), router)
        survey.waiting = [completion]
        surveys[account] = survey
        router.decider.invalidate(account)
        router.visitRoles(of: account) { arn in
            if let name = PrincipalName(arn), name.account == account { survey.arns.insert(name.arn) }
        } completion: { [self] result in
            let waiting = survey.waiting ?? []
            if case .failure = result { surveys[account] = nil } else { survey.waiting = nil }
            for completion in waiting { completion(result) }
            guard case .success = result else { return }
            router.credentialStorage.changes.run(for: account.number) { [self] end in
                end { finishSurvey(of: account) }
            }
        }
    }

    private func finishSurvey(of account: AccountID) {
        surveys[account] = nil
        router.decider.invalidate(account)
        guard let list = table[key(account)], list.isClosed, let example = list.arns.min() else { return }
        router.warn(
            "an account has created its first role; its placeholder roles keep the rights of the account",
            ["account": "\(account)", "count": "\(list.arns.count)", "example": example]
        )
    }

    /// Ends all placeholders of an account that has, or has had, a declared role. Removing that role then grants nothing.
    func end(in account: AccountID) {
        guard table[key(account)] != PlaceholderList(), ending.insert(account).inserted else { return }
        router.decider.invalidate(account)
        if router.context.isServing { storeEnd(in: account) }
    }

    /// Stores the ends that were noted before the start.
    func start() {
        for account in ending.sorted() { storeEnd(in: account) }
    }

    private func storeEnd(in account: AccountID) {
        guard router.context.accounts[account] != .absent, table[key(account)] != PlaceholderList() else {
            ending.remove(account)
            return
        }
        table.put(key(account), usesReserve: true) { _ throws(ResourceError) in
            PlaceholderList()
        } completion: { [weak self] (result: Result<PlaceholderList, ResourceError>) in
            guard let self else { return }
            guard case .failure(let error) = result else {
                ending.remove(account)
                return
            }
            router.retrySaving("the end of an account's placeholder roles", of: account, after: error) { [weak self] in
                self?.storeEnd(in: account)
            }
        }
    }
}

extension EventRouter {
    /// Repeats the write of something that is in force already. A moving account accepts none, which is no fault.
    func retrySaving(_ what: String, of account: AccountID, after error: ResourceError, _ save: @escaping () -> Void) {
        if !credentialStorage.isPaused(account) {
            warn("\(what) is in force, but not stored yet", ["account": "\(account)", "reason": "\(error)"])
        }
        _ = clock.schedule(after: .seconds(5), for: .account(account)) { [context] in
            if context.isServing { save() }
        }
    }
}
