import NodeCluster
import NodeSettings
import Router
import SansIO
import Transport

/// Finds the ``EdgeHealth`` of this edge, and runs its doctor for the cell that has enrolled it. Belongs to the shard.
package final class EdgeSelfCheck {
    /// Why the store refuses events.
    package var storeRefusal: () -> EdgeHealth.Resource? = { nil }
    /// Runs the doctor, and completes with the encoded result.
    package var examine: ((@escaping ([UInt8]) -> Void) -> Void)?

    private let cluster: ClusterNode
    private var isQueueFull: Bool = false
    private var isExamining: Bool = false

    init(_ cluster: ClusterNode) {
        self.cluster = cluster
    }

    var health: EdgeHealth { EdgeHealth(full: storeRefusal() ?? (isQueueFull ? .queue : nil)) }

    func tick() {
        cluster.router.countWaitingBytes { [self] _, permille in
            // A queue that hovers at its limit must not cause a report at each tick.
            isQueueFull = permille >= (isQueueFull ? 900 : 1_000)
        }
    }

    /// The caller has checked that `leader` belongs to the cell that has enrolled this edge.
    func sendDiagnosis(to leader: PeerAddress) {
        guard !isExamining, let examine else { return }
        isExamining = true
        examine { [self] body in
            cluster.links.exchange(body, path: EdgeExaminations.path, with: leader, timeout: .seconds(60)) {
                [self] _ in isExamining = false
            }
        }
    }
}
