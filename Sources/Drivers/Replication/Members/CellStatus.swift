import Consensus
import SansIO

/// What a member of a cell tells of itself and the others.
package struct CellStatus: Sendable {
    package struct MemberStatus: Sendable {
        package var member: CellMember
        package var isActive: Bool
        /// The last entry that the member has on disk, as far as the asked member knows.
        package var lastIndex: UInt64?
        /// How long ago the asked member last heard of it; nil if it does not know, as standbys do not of each other.
        package var silence: Duration?
        /// The newest format of changes that the member's program reads, as far as the active member knows.
        package var format: UInt8?
        /// Whether it is refused, because it runs a version before 0.6.0.
        package var isOutdated: Bool = false
        /// Whether the member's disk has too little room, as far as the active member knows.
        package var isFull = false
        /// Whether its store is corrupt.
        package var isCorrupt: Bool = false
        /// Whether it is connected to the asked member, and not shutting down.
        package var isPresent: Bool = true
        /// Why it is unfit to lead; nil if it is unreachable, or its version does not tell.
        package var problems: [MemberProblem]?
        /// How far its wall clock is ahead of the time on which the members agree.
        package var clockLead: Duration?
        /// Whether its own configuration names it as the preferred leader.
        package var isPreferred: Bool = false
        /// Nil if it has caught up, is unreachable, or its version does not tell.
        package var catchUp: CatchUpProgress?
    }

    /// The name of the asked member.
    package var node: String
    package var role: CellRole
    /// Why the member takes no part yet, such as that it waits for others, or why it cannot become active; nil otherwise.
    package var obstacle: String?
    /// Whether the asked member is elected, and serves as soon as a quorum has its log.
    package var awaitsQuorum: Bool = false
    /// Why the asked member is unfit to lead, the worst first.
    package var problems: [MemberProblem] = []
    package var members: [MemberStatus] = []
    package var commitIndex: UInt64 = 0
    /// The last entry that the store of this member contains.
    package var appliedIndex: UInt64 = 0
    /// The first entry of the log.
    package var firstIndex: UInt64 = 0
    /// The time of the first changes in the log; nil while it is not known.
    package var logSince: Timestamp?
    /// How many times this member became active since its process began, and how often it saw another one take over.
    package var takeovers: UInt64 = 0
    package var changesOfActive: UInt64 = 0
    /// Since when this member is active, as the uptime in milliseconds; nil for a standby.
    package var activeSince: Int64?
    /// The checkpoints that this member gave to others.
    package var checkpoints = CheckpointCounters()

    /// How long a member has not answered, as far as the asked member knows. A new active member has heard of nobody before it became
    /// active.
    package func silence(of other: MemberStatus, now: Int64) -> Duration? {
        other.silence ?? activeSince.map { .milliseconds(max(0, now - $0)) }
    }
}

/// The checkpoints that a member gave to others since its process began.
package struct CheckpointCounters: Equatable, Sendable {
    package var made: UInt64
    package var failed: UInt64
    package var sentBytes: UInt64

    package init(made: UInt64 = 0, failed: UInt64 = 0, sentBytes: UInt64 = 0) {
        (self.made, self.failed, self.sentBytes) = (made, failed, sentBytes)
    }
}
