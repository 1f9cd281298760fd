import Consensus
import NodeSettings
import SansIO

/// What a member of a cell tells of itself and the others.
struct CellStatus: Sendable {
    struct MemberStatus: Sendable {
        var member: CellMember
        var isActive: Bool
        /// The last entry that the member has on disk, as far as the asked member knows.
        var lastIndex: UInt64?
        /// How long ago the asked member last heard of it; nil if it does not know, as standbys do not of each other.
        var silence: Duration?
        /// The newest format of changes that the member's program reads, as far as the active member knows.
        var format: UInt8?
        /// Whether the member's disk has too little room, as far as the active member knows.
        var isFull = false
        /// Whether its store is corrupt.
        var isCorrupt: Bool = false
    }

    /// The name of the asked member.
    var node: String
    var role: CellRole
    /// Why the member takes no part yet, such as that it waits for others, or why it cannot become active; nil otherwise.
    var obstacle: String?
    var members: [MemberStatus] = []
    var commitIndex: UInt64 = 0
    /// The last entry that the store of this member contains.
    var appliedIndex: UInt64 = 0
    /// The first entry of the log.
    var firstIndex: UInt64 = 0
    /// The time of the first changes in the log; nil while it is not known.
    var logSince: Timestamp?
    /// How many times this member became active since its process began, and how often it saw another one take over.
    var takeovers: UInt64 = 0
    var changesOfActive: UInt64 = 0
    /// Since when this member is active, as the uptime in milliseconds; nil for a standby.
    var activeSince: Int64?
    /// The checkpoints that this member gave to others.
    var checkpoints = CheckpointCounters()

    /// How long a member has not answered, as far as the asked member knows. A new active member has heard of nobody before it became
    /// active.
    func silence(of other: MemberStatus, now: Int64) -> Duration? {
        other.silence ?? activeSince.map { .milliseconds(max(0, now - $0)) }
    }
}

/// What operators can ask of a member. Called on the shard; completions run there.
protocol CellControl: AnyObject {
    var status: CellStatus { get }
    /// Adds a node that waits to be added. Completes with nil, or with why it did not work. Only the active member can do it.
    func add(_ member: CellSettings.Member, completion: @escaping (String?) -> Void)
    /// Removes a member by its name.
    func remove(_ name: String, completion: @escaping (String?) -> Void)
    /// Makes another member active: the given one, or one that is up to date.
    func handOver(to name: String?, completion: @escaping (String?) -> Void)
}
