/// Nodes whose claims are refused because they are too far ahead of this node's clock. Either their clocks are wrong,
/// or this node's own clock is.
struct ClockDoubts: Sendable {
    /// How long a node is remembered, in milliseconds.
    private static let memory: Int64 = 600_000
    /// The maximum number of nodes that are remembered.
    private static let limit = 64

    private var nodes: [(key: NodeKey, at: Int64)] = []
    /// Claims that are verified to find out which node they come from.
    var checks = Allowance()
    var alarms = Allowance()

    mutating func note(_ key: NodeKey, now: Int64) {
        nodes.removeAll { $0.key == key || now - $0.at > Self.memory }
        if nodes.count >= Self.limit { nodes.removeFirst() }
        nodes.append((key, now))
    }

    /// The number of nodes that were ahead recently.
    func count(now: Int64) -> Int { nodes.count { now - $0.at <= Self.memory } }
}
