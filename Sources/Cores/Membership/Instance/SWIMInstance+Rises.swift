import SansIO

/// How far ahead of this node's clock an incarnation may be.
enum IncarnationLead {
    /// For claims of other nodes. If an incarnation further ahead were accepted by mistake, no honest claim to the same
    /// name could replace it for as long.
    static let believed = Duration.seconds(12 * 3600)
    /// For a node that takes over a name without an endorsement by the holder.
    static let ofSuccessor = Duration.seconds(600)
    /// For claims of an earlier process of this node under its current certificate: one hour more, so that the node
    /// answers every claim that other nodes accept while their clocks are up to an hour ahead.
    static let answered = Duration.seconds(13 * 3600)
}

/// The history of this node's own incarnations. The node needs it to continue after its clock was ahead.
struct OwnRises: Sendable {
    /// Incarnations that were followed by one more than an hour higher; the latest last.
    private var lasts: [UInt64] = []
    private static let limit = 8
    private static let leap: UInt64 = 3_600_000

    /// The highest incarnation from a time when the clock was ahead. Other nodes refuse it now, but will accept it
    /// later.
    private(set) var abandoned: UInt64?

    /// Records that one incarnation followed another.
    mutating func note(_ last: UInt64, before next: UInt64) {
        guard next > last, next - last > Self.leap else { return }
        if lasts.count >= Self.limit { lasts.removeFirst() }
        lasts.append(last)
    }

    /// The highest recorded incarnation up to a limit.
    func last(upTo limit: UInt64) -> UInt64? { lasts.filter { $0 <= limit }.max() }

    func hasAbandoned(_ incarnation: UInt64) -> Bool { abandoned.map { incarnation <= $0 } ?? false }

    mutating func abandon(_ incarnation: UInt64) { abandoned = max(abandoned ?? 0, incarnation) }

    mutating func forgetAbandoned() { abandoned = nil }
}

extension SWIMInstance {
    func incarnation(ahead lead: Duration) -> UInt64 {
        UInt64(max(clock.wall.milliseconds, 0)) + UInt64(lead.milliseconds)
    }

    /// Handles a clock that was set back. If it was so far ahead that no other node accepted this node's statements,
    /// the node continues from the last incarnation that the others may have accepted, and spreads it: otherwise it
    /// could not answer a suspicion. Nodes that accepted more report it, as after a restart.
    mutating func clockWasSetBack(by step: Duration) {
        let limit = incarnation(ahead: IncarnationLead.believed)
        let isLarge = step >= .seconds(60)
        if isLarge { forget(aheadOf: limit) }
        let former = records[0].claim
        guard former.incarnation > limit else {
            let said = isLarge ? forgetStatements(aheadOf: limit) : []
            if !said.isEmpty { repeatAttachments(andOf: said) }
            return
        }
        counters.incarnationsAbandoned += 1
        rises.abandon(former.incarnation)
        let last = rises.last(upTo: limit) ?? 0
        let wall = UInt64(max(clock.wall.milliseconds, 0))
        records[0].claim.incarnation = last
        let beginsEpoch = former.epoch > limit
        if beginsEpoch {
            records[0].claim.epoch = max(last + 1, wall)
            nextDatagram = 1
        }
        let said = isLarge ? forgetStatements(aheadOf: limit) : []
        renewOwnClaim()
        if beginsEpoch || !said.isEmpty { repeatAttachments(andOf: said) }
        let lead = Int64(min(former.incarnation - wall, UInt64(Int64.max / 2)))
        emit(.alarm(.ownClockAhead(by: .milliseconds(lead))))
    }

    /// Forgets what this node accepted from nodes whose clocks were ahead together with its own. It would not accept
    /// those claims now, and they would block all later ones; the node learns about their subjects again.
    private mutating func forget(aheadOf limit: UInt64) {
        for slot in records.indices.dropFirst()
        where slots[records[slot].key] == slot && records[slot].claim.incarnation > limit {
            forget(slot)
        }
        forgetEdges(aheadOf: limit)
    }

    /// Raises the incarnation above what this node claimed while its clock was ahead, as soon as other nodes would
    /// accept those claims. Otherwise anyone who has kept them could use them against this node.
    mutating func riseAboveAbandoned() {
        guard let abandoned = rises.abandoned, abandoned <= incarnation(ahead: IncarnationLead.believed) else { return }
        rises.forgetAbandoned()
        guard records[0].claim.incarnation <= abandoned else { return }
        records[0].claim.incarnation = abandoned
        beginEpoch()
    }
}
