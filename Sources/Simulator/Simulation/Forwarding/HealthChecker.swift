import Assembly
import Delivery
import EventModel
import Health
import MemoryPorts
import Queues
import Router
import SansIO
import StorePorts

/// Checks that no target with a lasting failure or with letters is shown as fine. It knows failures from the log of each node and
/// from its store, and letters from the sizes of their queues.
final class HealthChecker: Checker {
    private struct Way: Hashable {
        let site: Int
        let rule: String
        let target: String
    }

    private struct Kept: Hashable {
        let site: Int
        let queue: QueueKey
    }

    /// The last failure that a node has logged.
    private struct Failure {
        /// The ``Machine/life`` in which it was logged.
        let life: Int
        var seconds: Int = 0
    }

    let name: String = "health"
    private unowned let workload: ForwardingWorkload
    private var failures: [Way: Failure] = [:]
    /// For how many undisturbed seconds a queue with letters has been missing from the records.
    private var unshownSeconds: [Kept: Int] = [:]
    private var shownFailures: Int = 0
    private var shownLetters: Int = 0

    /// Less than the time after which a target that works counts as recovered, whatever still waits.
    private static let watchedSeconds: Int = 600
    /// A count that a failing disk has interrupted is repeated after a minute.
    private static let patience: Int = 130

    init(_ workload: ForwardingWorkload) {
        self.workload = workload
        workload.onFailedAttempt = { [unowned self] site, rule, target in
            let life: Int = self.workload.machines[site].life
            failures[Way(site: site, rule: rule, target: target)] = Failure(life: life)
        }
    }

    var figures: [String: Int] {
        ["seconds of shown failures": shownFailures, "seconds of shown letters": shownLetters]
    }

    func violations(at world: World) -> [String] {
        (hiddenFailures() + workload.plan.sites.indices.flatMap(hiddenLetters)).sorted()
    }

    /// A target fails as long as its retry queue has had deliveries at every look since a failed attempt.
    private func hiddenFailures() -> [String] {
        var found: [String] = []
        for (way, failure) in failures {
            guard let node = workload.serving(way.site), workload.machines[way.site].life == failure.life,
                failure.seconds < Self.watchedSeconds, let revision = retriedRevision(of: way, on: node)
            else {
                failures[way] = nil
                continue
            }
            failures[way]?.seconds += 1
            if node.parts.health.status(of: TargetName(revision))?.condition.outage != nil {
                shownFailures += 1
            } else {
                found.append("\(workload.machines[way.site].name) shows \(way.rule) as fine, although its retries wait")
            }
        }
        return found
    }

    private func retriedRevision(of way: Way, on node: ForwardingNode) -> TargetRevision? {
        workload.machines[way.site].store.held(leaving: false).keys.sorted().lazy
            .filter(node.router.targets.delivery.hasRetries).compactMap(node.router.catalog.state.revision)
            .first {
                $0.ruleARN == way.rule && $0.target.arn == way.target && !node.router.context.isPaused($0.bus.account)
            }
    }

    private func hiddenLetters(at site: Int) -> [String] {
        let faults: MemoryStoreFaults = workload.machines[site].store.faults
        guard let node = workload.serving(site), !faults.isFailing, !faults.isStalled else { return [] }
        return keptQueues(of: node).compactMap { queue in
            let kept: Kept = Kept(site: site, queue: queue.key)
            guard queue.size.count > 0, shownCount(in: queue.key, on: node) == 0 else {
                unshownSeconds[kept] = nil
                if queue.size.count > 0 { shownLetters += 1 }
                return nil
            }
            unshownSeconds[kept, default: 0] += 1
            guard unshownSeconds[kept] == Self.patience else { return nil }
            return "\(workload.machines[site].name) shows none of the \(queue.size.count) letters in \(queue.key)"
        }
    }

    func violationsOnceSettled(at world: World) -> [String] {
        workload.plan.sites.indices.compactMap(workload.serving).flatMap { node in
            keptQueues(of: node).compactMap { queue in
                let shown: UInt64 = shownCount(in: queue.key, on: node)
                return shown == queue.size.count
                    ? nil : "\(queue.key) has \(queue.size.count) letters, and \(shown) are shown"
            }
        }
    }

    private func keptQueues(of node: ForwardingNode) -> [KeptQueue] {
        node.router.queues.accountsWithKeptQueues.filter { !node.router.context.isPaused($0) }
            .flatMap(node.router.queues.wholeKeptQueues)
    }

    private func shownCount(in queue: QueueKey, on node: ForwardingNode) -> UInt64 {
        let statuses: [TargetStatus] = node.parts.health.names(of: queue.account).compactMap(node.parts.health.status)
        return statuses.flatMap { $0.condition.letters }.filter { $0.queue == queue.description }.reduce(0) {
            $0 + $1.count
        }
    }
}
