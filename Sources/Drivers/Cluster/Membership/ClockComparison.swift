import EventModel
import Membership

/// Which clocks are wrong, as one node sees it.
///
/// The clocks of more than half of the nodes, if they agree with each other, are taken for right. One wrong node therefore
/// makes no other node doubt its own clock.
public struct ClockComparison: Equatable, Sendable {
    /// Clocks that differ by less agree with each other.
    public static let tolerance = Duration.seconds(10)

    /// How far each clock is ahead of the majority's; this node's own is among them. Without a majority, how far each is
    /// ahead of this node's.
    public let leads: [NodeIdentity: Duration]
    /// The clocks that differ from the majority. Without a majority, those that differ from this node's.
    public let wrong: Set<NodeIdentity>
    /// Whether more than half of the clocks agree with each other.
    public let hasMajority: Bool

    /// Compares clocks.
    ///
    /// - Parameters:
    ///   - own: this node.
    ///   - others: how far the clocks of other nodes are ahead of this node's.
    public init(own: NodeIdentity, others: [NodeIdentity: ClockSample]) {
        var samples = others
        samples[own] = ClockSample(lead: .zero)
        let sorted = samples.values.map(\.lead).sorted()
        let agreeing = Self.largestGroup(sorted)
        let hasMajority = agreeing.count * 2 > sorted.count
        let right = hasMajority ? agreeing[agreeing.startIndex + agreeing.count / 2] : .zero
        // This node's own distance is as uncertain as the samples that show it.
        let doubt = others.values.map(\.error).min() ?? .zero
        var wrong: Set<NodeIdentity> = []
        for (node, sample) in samples {
            let lead = sample.lead - right
            let certain = max(lead, .zero - lead) - (node == own ? doubt : sample.error)
            if certain >= Self.tolerance { wrong.insert(node) }
        }
        self.wrong = wrong
        self.hasMajority = hasMajority
        leads = samples.mapValues { $0.lead - right }
    }

    /// The most neighbours in an ordered list that agree with each other.
    private static func largestGroup(_ sorted: [Duration]) -> ArraySlice<Duration> {
        var best = sorted[0..<0]
        var first = 0
        for last in sorted.indices {
            while sorted[last] - sorted[first] >= tolerance { first += 1 }
            if last - first + 1 > best.count { best = sorted[first...last] }
        }
        return best
    }
}
