import Accounting
import EventModel
import Health
import Router
import SansIO

/// What the buses of one or more accounts have done since the process started.
public struct Workload: Sendable, Equatable {
    /// Events taken in.
    public var accepted: UInt64 = 0
    /// Deliveries that reached their target.
    public var delivered: UInt64 = 0
    /// Attempts that failed.
    public var failed: UInt64 = 0
    /// Deliveries moved to a dead-letter queue.
    public var deadLettered: UInt64 = 0
    /// Deliveries that were given up without a dead-letter queue.
    public var lost: UInt64 = 0
    /// The part of `lost` that became kept letters.
    public var kept: UInt64 = 0
    /// Deliveries that wait.
    public var waiting: UInt64 = 0

    static func += (sum: inout Workload, other: Workload) {
        sum.accepted += other.accepted
        sum.delivered += other.delivered
        sum.failed += other.failed
        sum.deadLettered += other.deadLettered
        sum.lost += other.lost
        sum.kept += other.kept
        sum.waiting += other.waiting
    }
}

extension Workload {
    package init(_ book: BusBook) {
        accepted = book.accepted
        delivered = book.delivered
        failed = book.failedAttempts
        deadLettered = book.deadLettered
        lost = book.dropped + book.expired
        kept = book.kept
        waiting = book.backlog
    }
}

/// What one account does in this cell.
public struct AccountOverview: Sendable, Equatable {
    /// The account.
    public var account: AccountID
    /// The sum of its buses.
    public var work = Workload()
    /// When the oldest event was accepted that waits, by the wall clock. Of the account's targets, the ten worst count.
    public var oldest: Timestamp?
    package var cost: AccountCost = AccountCost()
}

/// A target that is not fine, or that deliveries wait for.
public struct TargetOverview: Sendable, Equatable {
    /// The account of the rule.
    public var account: AccountID
    /// The target's ARN.
    public var target: String
    /// The ARN of the rule, or of the group of schedules.
    public var rule: String
    /// Deliveries that wait or are under way.
    public var waiting: UInt64
    /// When the oldest event was accepted that waits, by the wall clock.
    public var oldest: Timestamp?
    /// Nil for a target that is fine, and only has a backlog.
    package var health: TargetStatus?

    /// Whether the last attempt failed, or none can be made.
    public var isFailing: Bool { health?.state == .failing }
}

/// What happens in this cell: its accounts, and the targets that need attention.
public struct Overview: Sendable, Equatable {
    /// The sum of all accounts.
    public var total = Workload()
    /// The accounts, those first for which most waits, and then those that have used the most time.
    public var accounts: [AccountOverview] = []
    /// Further accounts, which count in the total.
    public var otherAccounts = 0
    /// Targets, worst first.
    public var targets: [TargetOverview] = []
    /// Further targets that are not fine, or that deliveries wait for.
    public var otherTargets = 0
    /// The kept letters that the accounts have now.
    public var keptLetters: UInt64 = 0

    /// The most accounts.
    public static let mostAccounts = 100
    /// The most targets. The store is asked about each.
    public static let mostTargets = 50
    /// The most targets of an account that the store is asked about for the age of its oldest event.
    static let mostOfAccount = 10
}
