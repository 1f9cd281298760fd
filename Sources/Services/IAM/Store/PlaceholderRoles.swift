import Authorization
import EventModel
import Router
import SansIO
import ServiceKit
import StorePorts

/// Decides which role ARNs work although no such role exists.
///
/// An account without roles can use any. Before its first role is stored, a survey finds the ARNs that are in use, and only
/// those remain. Each of them ends when a role with that ARN gets its first policy or is deleted.
package final class PlaceholderRoles {
    private final class Survey {
        var arns: Set<String> = []
        /// Who waits for the result; nil once it is final.
        var waiting: [StoreCompletion<Void>]? = []
    }

    let table: ResourceTable<PlaceholderList>
    private unowned let router: EventRouter
    private var surveys: [AccountID: Survey] = [:]

    init(_ router: EventRouter) {
        self.router = router
        table = ResourceTable(router.credentialStorage, quota: 1)
    }

    func key(_ account: AccountID) -> ResourceKey { table.key("list", of: account) }

    /// The ARNs that an account may still use as placeholders; nil if it may use any.
    package func remaining(in account: AccountID) -> Set<String>? {
        // A row that cannot be decoded is an obstacle.
        if router.decider.directory.declaresRoles(account) || table.obstacle(toMoving: account) != nil { return [] }
        return table[key(account)]?.arns ?? surveys[account].flatMap { $0.waiting == nil ? $0.arns : nil }
    }

    func accepts(_ arn: String, in account: AccountID, hasRoles: Bool) -> Bool {
        if let remaining = remaining(in: account) { return remaining.contains(arn) }
        guard !hasRoles else { return false }
        // The survey may already have passed the resource that is getting this role.
        surveys[account]?.arns.insert(arn)
        return true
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
        guard let kept = table[key(account)]?.arns, let example = kept.min() else { return }
        router.warn(
            "an account has created its first role; its placeholder roles keep the rights of the account",
            ["account": "\(account)", "count": "\(kept.count)", "example": example]
        )
    }
}
