import AccountMigration
import Assembly
import Cluster
import Delivery
import EventModel
import MemoryNode
import PeerProtocol
import RetryControl
import Router
import SansIO
import ServiceKit

@testable import Simulation

/// An edge and three cells, with faults, an outage of the edge's link, and moves of all three accounts.
final class StormScene {
    private final class Keeper: IdentityKeeper {
        private unowned let scene: PeerScene
        private let index: Int

        init(_ scene: PeerScene, _ index: Int) { (self.scene, self.index) = (scene, index) }

        func check(_ account: AccountID, isLeaving: Bool, completion: @escaping (String?) -> Void) { completion(nil) }

        func read(_ account: AccountID, completion: @escaping MoveCompletion<[UInt8]>) { completion(.success([])) }

        func add(_ identities: [UInt8], of account: AccountID, completion: @escaping (String?) -> Void) {
            scene.host(scene.hosted[index].union([account]), on: index)
            completion(nil)
        }

        func withdraw(_ identities: [UInt8], of account: AccountID, completion: @escaping (String?) -> Void) {
            completion(nil)
        }

        func remove(_ account: AccountID, completion: @escaping (String?) -> Void) {
            scene.host(scene.hosted[index].subtracting([account]), on: index)
            completion(nil)
        }
    }

    private static let accounts = [DeviceTraffic.producer, DeviceTraffic.hub, DeviceTraffic.receiver]
    private static let edge = 3

    /// The moves and the starts of nodes, for the message of a failure.
    private(set) var history: [String] = []
    private(set) var moves = 0
    let scene: PeerScene
    private var generator: SeededGenerator
    private var hosts: [AccountID: Int] = [:]

    init(seed: UInt64, prepare: (PeerScene) -> Void = { _ in }) {
        scene = PeerScene(seed: seed)
        generator = scene.world.generator(for: "device order")
        scene.router.delivery.backoff = RetryBackoff(base: .seconds(1), cap: .seconds(10))
        scene.router.delivery.breaker = CircuitBreaker.Settings(openTimeCap: .seconds(10))
        // Small buffers make waiting events spill to the disk, and return in several batches.
        if generator.chance(0.5) { (scene.router.delivery.pendingPerTarget, scene.router.delivery.drainBatch) = (6, 4) }
        // An enrolled edge sends over its uplinks, and one with configured routes over connections of their own.
        scene.tellsAccounts = generator.chance(0.7)
        scene.adjust = { $1.terms = UplinkTerms() }
        scene.use { [unowned scene] index, environment in
            environment.identities = Keeper(scene, index)
            environment.cells = { [unowned scene] name in
                guard let cell = Int(name.dropFirst()), let identity = NodeIdentity(uri: PeerScene.uri(cell)) else {
                    return nil
                }
                return PeerNode(identity: identity, endpoint: scene.machines[cell].endpoint)
            }
        }
        scene.onBoot = { [unowned self] index, cell in
            cell.parts.moves.onHostingChange = { [unowned cell] in cell.registry.announce() }
            history.append("\(scene.world.elapsed): c\(index) starts")
        }
        prepare(scene)
        for accounts in [[DeviceTraffic.hub], [DeviceTraffic.receiver], []] {
            scene.renew(scene.addCell(Set(accounts)), for: Set(Self.accounts))
        }
        scene.addCell([DeviceTraffic.producer], uplinkTo: [0, 1, 2])
        for machine in scene.machines { machine.hasFixedAddress = true }
        if generator.chance(0.4) {
            let line = SimulatedLine.Shape(kilobitsPerSecond: 64, roundTrip: .milliseconds(800), loss: 0.03)
            scene.world.network.setLine(line, of: scene.machines[Self.edge])
        }
        scene.restartAll()
        history = []
    }

    /// The node that serves an account now.
    func locate(_ account: AccountID) -> (machine: Machine, node: AssembledNode)? {
        host(of: account).map { (scene.machines[$0], scene.cell($0).parts) }
    }

    /// Calls `begin` and `end` to start and stop the traffic.
    func run(seconds: Int, begin: () -> Void, end: () -> Void) {
        let injector = FaultInjector(world: scene.world, kinds: FaultKind.ofEveryWorkload + [.crash, .crash, .crash])
        (injector.meanInterval, injector.maximumDuration) = (.seconds(8), .seconds(30))
        let (edge, centre) = ([scene.machines[Self.edge]], Array(scene.machines[..<Self.edge]))
        let outage = generator.below(seconds / 3)
        spreadRoutes()
        begin()
        injector.begin()
        for second in 0..<seconds {
            if second == outage { scene.world.network.part(edge, centre) }
            if second == outage + seconds / 4 { scene.world.network.heal(edge, centre) }
            // No account can move to an edge, so the producer's stays there for most of the run.
            if generator.chance(0.08) { move(oneOf: Self.accounts.suffix(second > seconds * 2 / 3 ? 3 : 2)) }
            scene.run(.seconds(1))
        }
        injector.healAll()
        end()
        // A FIFO queue forgets its deduplication ids during so long an outage.
        if let machine = generator.pick(scene.machines), generator.chance(0.5) {
            machine.crash()
            scene.run(.seconds(400))
            machine.start()
        }
    }

    private func host(of account: AccountID) -> Int? {
        scene.machines.firstIndex { machine in
            guard let cell = machine.node as? ForwardingNode, cell.isReady else { return false }
            let state = cell.router.catalog.state
            return state.accounts.contains(account) && !state.paused.contains(account)
        }
    }

    /// Routes follow a move with a delay, as by gossip.
    private func spreadRoutes() {
        for account in Self.accounts {
            guard let host = host(of: account), let former = hosts.updateValue(host, forKey: account), former != host
            else { continue }
            moves += 1
            history.append("\(scene.world.elapsed): \(account) has moved from c\(former) to c\(host)")
            scene.claim([account], by: host)
        }
        scene.world.after(.milliseconds(1 + generator.below(3_000))) { [self] in spreadRoutes() }
    }

    private func move(oneOf accounts: [AccountID]) {
        guard let account = generator.pick(accounts), let host = host(of: account), scene.machines[host].isRunning,
            let cell = generator.pick((0..<Self.edge).filter { $0 != host })
        else { return }
        // It is refused while the account's last move has not ended.
        try? scene.cell(host).parts.moves.move(account, to: "c\(cell)")
    }
}
