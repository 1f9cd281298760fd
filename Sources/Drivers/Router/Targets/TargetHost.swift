import Accounting
import Delivery
import EventModel
import KeyManagement
import SansIO

/// What the router provides to every target kind. Anything else comes from the kind's own ``TargetKind/Backend``.
package protocol TargetHost: AnyObject {
    var clock: SteadyClock { get }
    /// Resolves addresses for policy checks.
    var resources: ResourceResolver { get }
    /// Decides whether a rule or a schedule may deliver.
    var authorizer: DeliveryAuthorizer { get }
    /// The keys that tenants manage.
    var keys: KeyCatalog { get }
    /// What each account uses.
    var ledger: AccountLedger { get }
    /// Reports to the operator's log.
    func notice(_ notice: RouterNotice)

    /// Whether this cell hosts an account.
    func hosts(_ account: AccountID) -> Bool

    /// A new budget for one background step of an account.
    func work(of account: AccountID) -> WorkBudget

    /// Whether a bus or queue of this cell has taken a delivery of an account before a move.
    func hasTaken(_ attempt: DeliveryAttempt, of account: AccountID, on arn: String) -> Bool

    var subscribers: SubscriberTargets { get }

    /// The trace header that the target of an attempt gets.
    func traceHeader(_ head: StoredEvent.Head, for attempt: DeliveryAttempt) -> String
}

extension RouterContext: TargetHost {
    package var authorizer: DeliveryAuthorizer { DeliveryAuthorizer(self) }

    package func work(of account: AccountID) -> WorkBudget { ledger[account].work.budget() }

    package func hosts(_ account: AccountID) -> Bool { catalog.state.accounts.contains(account) }
}
