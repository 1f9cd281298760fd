import EventModel
import SansIO

/// What each account uses of a node, and its quotas. It belongs to one shard.
public final class AccountLedger {
    let node: NodeUsage
    private var usages: [AccountID: AccountUsage] = [:]
    private var quotas: [AccountID: [Quota: Int]] = [:]

    /// Creates a ledger without quotas.
    public init(clock: any ClockPort) { node = NodeUsage(clock: clock) }

    /// What the node has for all accounts together.
    public var capacity: NodeCapacity {
        get { node.capacity }
        set { node.capacity = newValue }
    }

    /// The memory that the accounts have reserved.
    public var memory: MemoryLedger { node.memory }

    /// Whether the node hosts more than one account. One that is alone then leaves room for the others.
    public var hasSeveralAccounts: Bool {
        get { node.hasSeveralAccounts }
        set { node.hasSeveralAccounts = newValue }
    }

    /// The number of this cell's accounts. Each has a reserve on the disk.
    package var hostedAccounts: Int {
        get { node.hostedAccounts }
        set { node.hostedAccounts = newValue }
    }

    /// The number of accounts in the other cells on this machine. They have reserves on the same disk.
    package var neighbouringAccounts: Int {
        get { node.neighbouringAccounts }
        set { node.neighbouringAccounts = newValue }
    }

    /// Bytes of the kept letters of all accounts.
    package var keptBytes: Int { node.keptBytes }

    /// Bytes that the disk still takes, at most a second old; nil when unknown.
    package var freeBytes: Int? { node.freeBytes }

    /// Whether several accounts were active lately.
    public var isShared: Bool { node.isShared }

    /// Is told of each refusal.
    public var onExcess: (QuotaExcess) -> Void {
        get { node.onExcess }
        set { node.onExcess = newValue }
    }

    /// Is asked before an account or a subscriber is refused storage. It returns true if it has begun to free what is missing.
    package var makeRoom: (StorageShortage) -> Bool {
        get { node.makeRoom }
        set { node.makeRoom = newValue }
    }

    /// The usage of an account. The object stays the same, so that its users need to look it up only once.
    public subscript(account: AccountID) -> AccountUsage {
        if let usage = usages[account] { return usage }
        let usage = AccountUsage(account, on: node)
        usage.apply(quotas[account] ?? [:])
        usages[account] = usage
        return usage
    }

    /// Replaces the quotas of all accounts. They apply at once; accounts that are above them keep what they have.
    public func apply(_ quotas: [AccountID: [Quota: Int]]) {
        self.quotas = quotas
        for (account, usage) in usages { usage.apply(quotas[account] ?? [:]) }
    }

    /// The accounts that have used something, in order.
    public var accounts: [AccountUsage] { usages.values.sorted { $0.account < $1.account } }

    /// The accounts that a quota has refused something, in the order of the first refusals.
    public var refused: [AccountUsage] { node.refused.map { self[$0] } }
}
