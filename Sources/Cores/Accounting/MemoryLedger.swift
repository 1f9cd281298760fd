import EventModel
import SansIO

/// What memory is reserved for. Each use has a limit of its own, so that work which holds one kind can always get the next.
public enum MemoryUse: Int, CaseIterable, Sendable {
    /// Buses, rules, queues, pipes and all other resources, with what is compiled from them.
    case resources
    /// Messages that pipes and mappings hold, and the responses of enrichments.
    case messages
    /// The input of targets, from its rendering until the call ends.
    case rendered
    /// Explanations and other large responses.
    case responses

    /// The name in metrics and views.
    public var name: String { "\(self)" }
}

/// The memory that accounts have reserved on a node. It belongs to one shard, and so do its reservations.
public final class MemoryLedger {
    /// What may be reserved.
    public var limits: MemoryLimits = MemoryLimits() {
        didSet { wakeWaiting() }
    }
    /// Whether the process is near its limit (``MemoryBrake``). An account then gets one reservation of each use at a time.
    public internal(set) var isShort: Bool = false {
        didSet { wakeWaiting() }
    }

    /// The resources by their keys in the store.
    var records: [String: (owner: AccountMemory, bytes: Int)] = [:]
    var totals: [Int] = MemoryUse.allCases.map { _ in 0 }
    /// The accounts with work that waits, in the order of their turns.
    var waiting: [AccountMemory] = []
    private var accounts: [AccountID: AccountMemory] = [:]
    private let clock: any ClockPort
    private var isWakeScheduled: Bool = false

    /// Creates an empty ledger with the limits of a large node.
    public init(clock: any ClockPort) { self.clock = clock }

    /// The part of an account. The object stays the same.
    public subscript(account: AccountID) -> AccountMemory {
        if let memory = accounts[account] { return memory }
        let memory = AccountMemory(account, in: self)
        accounts[account] = memory
        return memory
    }

    /// The bytes of all accounts and uses.
    public var bytes: Int { totals.reduce(0, +) }

    /// The bytes of all accounts for one use.
    public func bytes(for use: MemoryUse) -> Int { totals[use.rawValue] }

    /// How many steps of background work wait for memory.
    public var waitingCount: Int { waiting.reduce(0) { $0 + $1.waitingCount } }

    /// Waiting work resumes in a turn of its own, because memory is released in the middle of other work.
    func wakeWaiting() {
        guard !waiting.isEmpty, !isWakeScheduled else { return }
        isWakeScheduled = true
        clock.afterReading { [weak self] in self?.resumeNext() }
    }

    private func resumeNext() {
        isWakeScheduled = false
        guard let index = waiting.firstIndex(where: { $0.resumableUse != nil }) else { return }
        waiting.remove(at: index).resumeNext()
        wakeWaiting()
    }
}

/// The limits of a ``MemoryLedger``, in bytes.
public struct MemoryLimits: Equatable, Sendable {
    /// The resources of one account.
    public var accountResources: Int = 256 << 20
    /// The resources of all accounts.
    public var resources: Int = .max
    /// The messages of all accounts.
    public var messages: Int = 256 << 20
    /// The rendered input of all accounts.
    public var rendered: Int = 256 << 20
    /// The responses of all accounts.
    public var responses: Int = 128 << 20

    /// Creates the limits of a large node.
    public init() {}

    /// The limit for all accounts together.
    public subscript(use: MemoryUse) -> Int {
        switch use {
        case .resources: resources
        case .messages: messages
        case .rendered: rendered
        case .responses: responses
        }
    }
}
