import Cluster
import MemoryPorts
import Router
import StorePorts

/// Checks what the product promises about events between cells: no acknowledged event is lost, no event crosses to
/// another cell without a policy, no node accepts an event twice within its duplicate window, no other node accepts it
/// again unless the cell has several nodes or the account has moved, and the counts of every bus add up.
final class ForwardingChecker: Checker {
    let name = "forwarding"
    private unowned let workload: ForwardingWorkload
    private var reported = 0

    init(_ workload: ForwardingWorkload) {
        self.workload = workload
    }

    var fingerprint: UInt64 {
        let record = workload.record
        let repeated = record.forgotten + record.repeatedAtAnotherNode
        return UInt64(record.acknowledged) << 32 | UInt64(record.received) << 8 | UInt64(repeated & 0xFF)
    }

    var figures: [String: Int] {
        let record = workload.record
        return [
            "acknowledged": record.acknowledged, "came out": record.received, "dead letters": record.letters,
            "kept letters": record.keptLetters, "policy changes": workload.policyChanges,
            "puts refused": record.refused,
            "repeats beyond the window": record.forgotten,
            "repeats at another node": record.repeatedAtAnotherNode, "taken in by another cell": record.takenIn,
            "account moves": workload.accountMoves, "lies of relays": workload.lies,
            "bytes shared by running nodes": workload.plan.sites.indices.reduce(0) {
                $0 + Int(workload.serving($1)?.forwarder.statistics.sharedBytes ?? 0)
            },
        ]
    }

    /// Messages that must not have arrived, and queues that a node considers longer than they are.
    func violations(at world: World) -> [String] {
        let wrong = workload.record.wrong
        defer { reported = wrong.count }
        return wrong[reported...] + workload.plan.sites.indices.flatMap(miscounts)
    }

    /// Every delivery that a node counts as waiting must be in its store. The store may contain more: deliveries that
    /// are being moved to the queues of the node.
    private func miscounts(of index: Int) -> [String] {
        guard let router = workload.serving(index)?.router else { return [] }
        var held: [BusAddress: UInt64] = [:]
        for (target, size) in workload.machines[index].store.held(leaving: true) {
            guard let bus = router.catalog.state.revision(target)?.bus else { continue }
            held[bus, default: 0] += size.bytes
        }
        let counted = router.waitingBytes.byBus.sorted { $0.key.arn < $1.key.arn }
        return counted.filter { $0.value > held[$0.key, default: 0] }.map { bus, bytes in
            let name = workload.machines[index].name
            return "node \(name) counts \(bytes) bytes for \(bus.arn), its store holds \(held[bus, default: 0])"
        }
    }

    func violationsOnceSettled(at world: World) -> [String] {
        let record = workload.record
        var found = record.open.sorted().prefix(5).map { event in
            let routes = record.missing(of: event).map(\.rawValue).joined(separator: " and ")
            return "\(record.name(event)) was acknowledged and has not come out by way of \(routes)"
        }
        for index in workload.plan.sites.indices { found += imbalance(of: index) }
        return found
    }

    private func imbalance(of index: Int) -> [String] {
        let name = workload.machines[index].name
        guard let node = workload.node(index), node.isReady else { return ["node \(name) does not serve"] }
        var found: [String] = []
        var waiting: UInt64 = 0
        for (bus, book) in node.router.books.sorted(by: { $0.key.arn < $1.key.arn }) {
            if book.accepted != book.matched + book.unmatched {
                found.append(
                    "\(bus.arn): \(book.accepted) accepted, \(book.matched) + \(book.unmatched) matched or not"
                )
            }
            waiting += book.waiting
        }
        let store = workload.machines[index].store.statistics
        let held = store.unresolvedDeliveries + store.parkedDeliveries
        let own = node.router.windowRows
        if waiting + own != held {
            found.append("node \(name) counts \(waiting) waiting deliveries, its store \(held) - \(own)")
        }
        let statistics = node.router.statistics.peers
        let verdicts = statistics.verdicts.values.reduce(0, +)
        if verdicts != statistics.entries {
            found.append("node \(name): \(statistics.entries) entries arrived and \(verdicts) verdicts were sent")
        }
        return found
    }
}

extension Scenario {
    /// Cells that forward events to each other: a workload with its checker.
    ///
    /// - Parameters:
    ///   - world: the world to fill.
    ///   - cells: the number of cells, at least three.
    ///   - interval: the mean time between two bursts of events of a cell.
    ///   - isGossiping: whether the cells learn by gossip where accounts are hosted, and not from their configuration.
    ///   - hasTunnels: whether edges are reached through relays, which needs gossip.
    /// - Returns: the workload and the checker.
    public static func forwarding(
        in world: World,
        cells: Int,
        interval: Duration = .seconds(10),
        isGossiping: Bool = false,
        hasTunnels: Bool = false
    ) -> Scenario {
        let workload = ForwardingWorkload(
            world,
            cells: cells,
            interval: interval,
            isGossiping: isGossiping,
            hasTunnels: hasTunnels
        )
        return Scenario(workload: workload, checkers: [ForwardingChecker(workload), HealthChecker(workload)])
    }
}
