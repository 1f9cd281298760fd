import Simulation
import TestSupport
import Testing

/// Runs that once found a bug, with its description. All of them must now be without violations.
enum KeptSeeds {
    struct Kept: Sendable, CustomStringConvertible {
        var seed: UInt64
        var nodes: Int
        var edges = 0
        var minutes: Int
        /// Each additional kind of fault changes a run, so a run keeps the kinds that existed when it was recorded.
        var faults = KeptSeeds.firstKinds
        var reason: String

        var options: SimulationOptions {
            var options = SimulationOptions(
                seed: seed,
                nodes: nodes,
                duration: .seconds(60 * minutes),
                faults: faults
            )
            options.edges = edges
            return options
        }

        var isLarge: Bool { (nodes + edges) * minutes > 140 }

        var description: String { "\(options.summary): \(reason)" }
    }

    /// A shortened run would not reach its bug, so large runs have tests of their own, which the default run reports as skipped.
    static let longOnly: ConditionTrait = .enabled(if: TestScale.isLong, "runs with deploy/test --long")

    /// The first kinds of faults, and the two that were added next.
    static let firstKinds: [FaultKind] = [
        .loss, .delay, .duplicate, .reorder, .partition, .oneWay, .pause, .starve, .slow, .crash, .leave, .skew, .disk,
        .move, .renew, .expire, .revoke, .forge,
    ]
    static let nextKinds = FaultKind.allCases.filter { firstKinds.contains($0) || $0 == .halfOpen || $0 == .mute }

    private static let edgeStayedAway =
        "an edge stayed away under its next certificate after the last was revoked or expired"

    private static let statementsLookedEqual = "a sync took two sponsors' statements with the same number for one"

    static let membership: [Kept] = [
        Kept(seed: 1, nodes: 8, minutes: 30, reason: "groups around different seeds stayed apart"),
        Kept(seed: 77, nodes: 7, minutes: 20, reason: "groups around different seeds stayed apart"),
        Kept(
            seed: 3,
            nodes: 8,
            minutes: 20,
            faults: [.renew, .expire, .revoke],
            reason: "a node with a new certificate stayed ejected"
        ),
        Kept(
            seed: 21,
            nodes: 8,
            minutes: 20,
            faults: [
                .loss, .delay, .duplicate, .reorder, .partition, .oneWay, .pause, .starve, .slow, .skew, .disk, .forge,
            ],
            reason: "none; many kinds of fault at once"
        ),
        Kept(
            seed: 403,
            nodes: 26,
            edges: 3,
            minutes: 17,
            faults: [.delay, .duplicate, .reorder, .oneWay, .leave, .move, .renew, .revoke, .forge],
            reason: edgeStayedAway
        ),
        Kept(seed: 436, nodes: 7, edges: 2, minutes: 59, faults: nextKinds, reason: edgeStayedAway),
        Kept(
            seed: 486,
            nodes: 10,
            edges: 3,
            minutes: 26,
            faults: [.delay, .starve, .slow, .move, .expire, .halfOpen],
            reason: edgeStayedAway
        ),
        Kept(
            seed: 3,
            nodes: 8,
            edges: 2,
            minutes: 31,
            faults: [.keys],
            reason: "a statement about an edge that a node had missed arrived only with a sync two minutes later"
        ),
        Kept(
            seed: 4,
            nodes: 8,
            edges: 2,
            minutes: 60,
            faults: [.leap],
            reason: "sponsors that had forgotten the claim of an edge did not announce the edge again"
        ),
        Kept(seed: 8, nodes: 8, edges: 2, minutes: 10, faults: [.leap], reason: statementsLookedEqual),
        Kept(seed: 20, nodes: 8, edges: 2, minutes: 20, faults: [.rush], reason: statementsLookedEqual),
        Kept(
            seed: 535,
            nodes: 3,
            edges: 3,
            minutes: 17,
            faults: [.delay, .starve, .slow, .leave, .move, .expire, .revoke, .mute, .leap, .roots],
            reason: "a statement made while the clock was ahead outranked those of the sponsor's next process"
        ),
        Kept(
            seed: 121,
            nodes: 7,
            edges: 5,
            minutes: 54,
            faults: FaultKind.allCases,
            reason:
                "a node that missed two renewals of an edge did not learn that a sponsor of the first claim had withdrawn"
        ),
        Kept(
            seed: 1137,
            nodes: 14,
            edges: 4,
            minutes: 15,
            faults: [
                .duplicate, .reorder, .pause, .slow, .move, .renew, .expire, .halfOpen, .mute, .forge, .leap,
            ],
            reason: "simulated machines that were mute lost what came over channels that stayed open"
        ),
    ]

    static let forwarding: [Kept] = [
        Kept(
            seed: 564,
            nodes: 3,
            minutes: 7,
            faults: [
                .loss, .delay, .duplicate, .partition, .oneWay, .crash, .move, .renew, .expire, .halfOpen, .mute,
            ],
            reason: "a crash after a retry within the cell took an event in twice"
        ),
        Kept(
            seed: 1086,
            nodes: 6,
            minutes: 11,
            faults: nextKinds,
            reason: "rows of ids were forgotten that stood in the store behind one made while the clock was ahead"
        ),
        Kept(
            seed: 267,
            nodes: 3,
            minutes: 53,
            faults: nextKinds,
            reason: "the checker did not count deliveries that a crash had brought back among those that waited"
        ),
        Kept(
            seed: 8644,
            nodes: 3,
            minutes: 48,
            faults: nextKinds,
            reason: "a process that had crashed while mute took its messages afterwards, on the next one's disk"
        ),
    ]
}
