import EventModel
import SansIO

/// What a node has, for all accounts together.
public struct NodeCapacity {
    /// Bytes of events and messages that may be on their way to the disk.
    public var unwrittenBytes = 64 << 20
    /// Queues.
    public var queues = 100_000
    /// API calls without an answer.
    public var callsUnderWay = 20_000
    /// Connections.
    public var connections = 10_000
    /// Bytes that the disk still takes; nil when unknown. Asked once in a second, and after each further megabyte.
    public var freeBytes: () -> UInt64? = { nil }

    /// Creates the default capacity.
    public init() {}
}

/// What all accounts use together, and whether more than one is active.
final class NodeUsage {
    let clock: any ClockPort
    var capacity = NodeCapacity()
    var onExcess: (QuotaExcess) -> Void = { _ in }
    var makeRoom: (StorageShortage) -> Bool = { _ in false }
    var hasSeveralAccounts = false
    var unwrittenBytes = 0
    var keptBytes: Int = 0
    var exemptBytes: Int = 0
    /// The stored, kept and archived bytes of all accounts.
    var usedBytes: Int = 0
    var hostedAccounts: Int = 1 {
        didSet { knownReserve = 0 }
    }
    var neighbouringAccounts: Int = 0 {
        didSet { knownReserve = 0 }
    }
    /// The number of accounts that have a reserve on the disk.
    var accountsOnDisk: Int { max(1, hostedAccounts) + neighbouringAccounts }
    /// The reserve of each account at the latest look. An account with less needs no further one.
    private(set) var knownReserve: Int = 0
    var queues = 0
    var callsUnderWay = 0
    var connections = 0
    let precedence: Precedence
    let memory: MemoryLedger
    /// Until when some account counts as flooding, in milliseconds of uptime.
    var floodsUntil = Int64.min
    /// The accounts that a quota has refused something, in the order of the first refusals.
    var refused: [AccountID] = []
    /// The account that was active last, and when.
    private var latest: (account: AccountID, time: Timestamp)?
    /// When the account before it was active last.
    private var former: Timestamp?
    private var disk: (freeBytes: Int?, readAt: Timestamp, usedBytes: Int)?

    /// An account without a call or event of another cell for this time is not active.
    static let activeTime = Duration.seconds(600)
    /// The free space is read again once the accounts store so much more.
    private static let growthBetweenReadings: Int = 1 << 20
    /// How far a limit may be exceeded during an eviction, but at most by that limit.
    private static let maximumOverdraft: Int = 64 << 20

    init(clock: any ClockPort) {
        self.clock = clock
        precedence = Precedence(clock: clock)
        memory = MemoryLedger(clock: clock)
    }

    /// Notes that an account uses the node.
    func note(_ account: AccountID, now: Timestamp) {
        if let latest, latest.account != account { former = latest.time }
        // After the clock was set back, earlier times tell nothing.
        if let time = former, time > now { former = nil }
        latest = (account, now)
    }

    /// Whether several accounts were active lately.
    var isShared: Bool { latest.map { isShared(by: $0.account) } ?? false }

    /// Whether another account was active lately.
    func isShared(by account: AccountID) -> Bool {
        // An account that is alone needs no look at the clock.
        guard let latest, let other = latest.account == account ? former : latest.time else { return false }
        return clock.now - other < Self.activeTime
    }

    /// Bytes that the disk still takes, at most a second old.
    var freeBytes: Int? {
        let now = clock.now
        if let disk, disk.readAt <= now, now - disk.readAt < .seconds(1),
            usedBytes - disk.usedBytes < Self.growthBetweenReadings
        {
            return disk.freeBytes
        }
        // Sums of it must not overflow.
        let free = capacity.freeBytes().map { Int(min($0, 1 << 60)) }
        disk = (free, now, usedBytes)
        return free
    }

    /// Nil if the free space is unknown.
    var room: DiskRoom? {
        let room: DiskRoom? = freeBytes.map { DiskRoom(free: $0, used: usedBytes, accounts: accountsOnDisk) }
        knownReserve = room?.reserve ?? 0
        return room
    }

    /// Begins to evict what somebody lacks, and returns whether so many bytes may be stored meanwhile.
    func relieves(_ shortage: StorageShortage, storing more: Int) -> Bool {
        makeRoom(shortage) && shortage.bytes <= min(shortage.limit, Self.maximumOverdraft)
            && (!shortage.isOfDisk || more <= room?.unreserved ?? .max)
    }
}
