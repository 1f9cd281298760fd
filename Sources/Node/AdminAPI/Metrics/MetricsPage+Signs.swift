import Cluster
import EventModel
import NodeCluster
import SansIO

extension MetricsPage {
    /// The most nodes with series of their own.
    private static let shownNodes = 100

    mutating func add(_ signs: ClusterSigns) {
        family("busbar_clock_ahead_milliseconds")
        for (node, lead) in signs.notableClocks.prefix(Self.shownNodes) {
            sample("busbar_clock_ahead_milliseconds", [("node", node.uri)], lead.milliseconds)
        }
        family("busbar_clock_wrong")
        for node in signs.clocks.wrong.sorted().prefix(Self.shownNodes) {
            sample("busbar_clock_wrong", [("node", node.uri)], 1)
        }
        let silent = signs.silentEdges
        single("busbar_uplinks_silent", silent.count)
        family("busbar_uplink_silent_seconds")
        for edge in silent.prefix(Self.shownNodes) {
            sample("busbar_uplink_silent_seconds", [("node", edge.node.uri)], edge.time.milliseconds / 1_000)
        }
        family("busbar_uplink_silent_waiting")
        for edge in silent.prefix(Self.shownNodes) {
            sample("busbar_uplink_silent_waiting", [("node", edge.node.uri)], edge.waitingEvents)
        }
        single(
            "busbar_membership_unknown_keys",
            signs.unknownKeyCount
        )
    }
}
