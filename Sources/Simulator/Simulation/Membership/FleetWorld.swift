import Cluster
import EventModel
import Membership
import SansIO

/// Cells in gossip, each with an equal part of the edges, for measuring what a large fleet costs a node.
public final class FleetWorld {
    /// Counts the bytes of the full-state syncs that a node serves.
    private final class SyncMeter: HTTPRequestHandler {
        let driver: MembershipDriver
        let count: (Int) -> Void

        init(_ driver: MembershipDriver, count: @escaping (Int) -> Void) { (self.driver, self.count) = (driver, count) }

        func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
            let counting = SimulatedReply { [count] response in
                count(request.body.count + response.body.count)
                reply.send(response)
            }
            if !driver.answerSync(request, counting) { reply.send(HTTPResponse(status: 404)) }
        }
    }

    private let world: World
    private let authority: SimulatedAuthority
    private let ring: SimulatedKeyRing
    private var cells: [Machine] = []
    private var edges: [Machine] = []
    private var syncBytes: Int = 0

    /// Starts the cells, and then all edges at once.
    public init(cells cellCount: Int, edges edgeCount: Int, seed: UInt64) {
        world = World(seed: seed)
        authority = SimulatedAuthority(world: world, trustDomain: MembershipWorkload.trustDomain)
        ring = SimulatedKeyRing(world: world)
        for _ in 0..<cellCount { cells.append(addMachine(dialling: nil)) }
        for cell in cells { cell.start() }
        world.run(for: .seconds(10))
        for index in 0..<edgeCount { edges.append(addMachine(dialling: cells[index % cellCount].endpoint)) }
        for edge in edges { edge.start() }
    }

    deinit { world.end() }

    private func addMachine(dialling relay: NodeEndpoint?) -> Machine {
        let (index, domain) = (world.machines.count, authority.trustDomain)
        let accounts = [AccountID(number: 100_000_000_000 + UInt64(index))].compactMap(\.self)
        let identity = CertificateIdentity(
            uris: ["spiffe://\(domain)/cell/n\(index)/node/n\(index)"],
            dnsNames: accounts.map { "\($0).account.\(domain)" }
        )
        let machine = world.addMachine(
            name: "n\(index)",
            endpoint: NodeEndpoint(host: "10.0.\(index / 256).\(index % 256)", port: 7946),
            certificate: world.network.certificates.issue(identity)
        )
        machine.boot = { [unowned self] machine in
            let crypto = SimulatedCrypto(machine: machine, authority: authority, ring: ring)
            let node: (any SimulatedNode)?
            if let relay {
                node = EdgeNode(
                    machine: machine,
                    accounts: accounts,
                    dials: [relay],
                    crypto: crypto,
                    trustDomain: domain
                )
            } else {
                node = MembershipNode(
                    machine: machine,
                    accounts: accounts,
                    seeds: cells.prefix(3).filter { $0 !== machine }.map(\.endpoint),
                    configuration: .lan,
                    crypto: crypto,
                    trustDomain: domain
                )
            }
            guard let node else { preconditionFailure("\(machine.name) has no certificate of a node") }
            return node
        }
        return machine
    }

    /// Runs until all cells agree and have a route to every account. Returns the seconds that took; nil after ten minutes.
    public func converge() -> Int? {
        (1...600).first { _ in
            world.run(for: .seconds(1))
            let drivers = cells.compactMap(\.membership?.driver)
            return drivers.allSatisfy {
                $0.directory.accountCount == world.machines.count && $0.edgeFingerprint == drivers[0].edgeFingerprint
            }
        }
    }

    /// Restarts one cell, so that its edges must dial and be announced again, as after a failover.
    public func restartCell() {
        cells[0].crash()
        cells[0].start()
    }

    /// Runs while edges restart, each once an hour.
    ///
    /// - Returns: the bytes of gossip that a node sends, and the signatures that it makes or verifies, per second.
    public func run(seconds: Int) -> (bytes: Double, signatures: Double) {
        for cell in cells {
            cell.requestHandler = cell.membership.map { SyncMeter($0.driver) { [weak self] in self?.syncBytes += $0 } }
        }
        var generator = world.generator(for: "restarts at \(world.time)")
        for _ in 0..<edges.count * seconds / 3_600 {
            let edge = edges[generator.below(edges.count)]
            world.after(.milliseconds(generator.below(seconds * 1_000))) {
                edge.crash()
                edge.start()
            }
        }
        let before = totals
        world.run(for: .seconds(seconds))
        let divisor = Double(seconds * cells.count)
        return (Double(totals.bytes - before.bytes) / divisor, Double(totals.signatures - before.signatures) / divisor)
    }

    private var totals: (bytes: Int, signatures: Int) {
        let signatures = cells.compactMap(\.membership?.crypto.signatureOperations).reduce(0, +)
        return (Int(world.network.statistics.sentBytes) + syncBytes, signatures)
    }
}
