import EventModel
import Membership
import SansIO

/// Nodes that find each other, each in a cell of its own. Most have two accounts, and every fifth has more than a claim
/// can contain.
public final class MembershipWorkload: Workload {
    /// The number of accounts of every fifth node.
    public static let manyAccounts = 150
    /// The trust domain of every node.
    public static let trustDomain = "example.com"

    /// The number of machines, the first ones, that are in every node's configuration.
    private static let seedCount = 3

    /// The settings of the protocol, read at each start of a process.
    public var configuration: MembershipConfiguration
    /// Called for every event of every process.
    public var onEvent: (Machine, MembershipEvent) -> Void = { _, _ in }
    /// Changes each process before it starts; tests use it to add bugs.
    public var adjust: (MembershipNode) -> Void = { _ in }
    /// The number of additional edges; the first nodes announce them.
    public var edges = 0
    /// How many machines stay down during a calm, so that all other nodes must notice it.
    public var absentees = 1
    /// The key ring of each machine, by index.
    public private(set) var rings: [SimulatedKeyRing] = []

    private var world: World?
    private var authority: SimulatedAuthority?
    private var generator = SeededGenerator(seed: 0)
    private var absent: [Machine] = []
    private var edgeIndices: Set<Int> = []
    private var liars: Set<Int> = []
    /// The key that encrypts, and whether it is being replaced.
    private var key: UInt8 = 1
    private var isRotating = false

    /// Creates a workload.
    public init(configuration: MembershipConfiguration = .lan) {
        self.configuration = configuration
    }

    /// Adds machines and starts them within a second.
    public func prepare(_ world: World, nodes count: Int) {
        self.world = world
        authority = SimulatedAuthority(world: world, trustDomain: Self.trustDomain)
        generator = world.generator(for: "membership")
        for _ in 0..<count {
            let machine = add(to: world)
            machine.hasFixedAddress = machine.index < Self.seedCount
            world.after(.milliseconds(generator.below(1000))) { machine.start() }
        }
        for _ in 0..<edges {
            let machine = add(to: world, isEdge: true)
            world.after(.milliseconds(generator.below(1000))) { machine.start() }
        }
    }

    /// Adds one machine without starting it.
    ///
    /// - Parameters:
    ///   - world: the world of ``prepare(_:nodes:)``.
    ///   - name: the name of the node and of its cell; by default a new one.
    ///   - isEdge: whether it is an edge.
    /// - Returns: the machine.
    @discardableResult
    public func add(to world: World, name: String? = nil, isEdge: Bool = false) -> Machine {
        let index = world.machines.count
        let name = name ?? "n\(index)"
        let count = index % 5 == 4 ? Self.manyAccounts : 2
        let accounts = (0..<count).map { "\(100_000_000_000 + index * 1000 + $0)" }
        let machine = world.addMachine(
            name: name,
            endpoint: NodeEndpoint(host: "10.\(index / 65_536).\(index / 256 % 256).\(index % 256)", port: 7946),
            certificate: world.network.certificates.issue(
                CertificateIdentity(
                    uris: ["spiffe://\(Self.trustDomain)/cell/\(name)/node/\(name)"],
                    dnsNames: accounts.map { "\($0).account.\(Self.trustDomain)" }
                )
            )
        )
        rings.append(SimulatedKeyRing(world: world))
        machine.boot = { [unowned self, unowned world] machine in
            let accounts = accounts.compactMap { AccountID($0) }
            return isEdge
                ? edge(on: machine, in: world, accounts: accounts) : node(on: machine, in: world, accounts: accounts)
        }
        if isEdge { edgeIndices.insert(index) }
        return machine
    }

    /// Whether a machine is an edge.
    public func isEdge(_ machine: Machine) -> Bool { edgeIndices.contains(machine.index) }

    private func edge(on machine: Machine, in world: World, accounts: [AccountID]) -> any SimulatedNode {
        guard let authority else { preconditionFailure("the world is not prepared") }
        let edge = EdgeNode(
            machine: machine,
            accounts: accounts,
            dials: world.machines.prefix(Self.seedCount).filter { !isEdge($0) }.map(\.endpoint),
            crypto: SimulatedCrypto(machine: machine, authority: authority, ring: rings[machine.index]),
            trustDomain: Self.trustDomain
        )
        guard let edge else { preconditionFailure("\(machine.name) has no certificate of a node") }
        return edge
    }

    private func node(on machine: Machine, in world: World, accounts: [AccountID]) -> any SimulatedNode {
        guard let authority else { preconditionFailure("the world is not prepared") }
        let seeds = world.machines.prefix(Self.seedCount).map(\.endpoint).filter { $0 != machine.endpoint }
        let node = MembershipNode(
            machine: machine,
            accounts: accounts,
            seeds: seeds,
            configuration: configuration,
            crypto: SimulatedCrypto(machine: machine, authority: authority, ring: rings[machine.index]),
            trustDomain: Self.trustDomain
        )
        guard let node else { preconditionFailure("\(machine.name) has no certificate of a node") }
        node.onEvent = { [unowned self, unowned machine] event in onEvent(machine, event) }
        adjust(node)
        return node
    }

    /// Starts the machines that were down during the calm.
    public func begin() {
        for machine in absent { machine.start() }
        absent = []
    }

    /// Stops some processes, so that the calm shows whether the other nodes notice it.
    public func rest() {
        guard let world else { return }
        var candidates = world.machines.filter(\.isUp)
        // The seeds keep running: a node that starts without any of them finds no other node.
        candidates.removeAll { $0.index < Self.seedCount }
        // The other nodes must also notice that an edge is gone.
        if let edge = generator.pick(candidates.filter(isEdge)), generator.chance(0.5) {
            edge.crash()
            absent.append(edge)
        }
        candidates.removeAll(where: isEdge)
        for _ in 0..<min(absentees, candidates.count) {
            let machine = candidates.remove(at: generator.below(candidates.count))
            machine.crash()
            absent.append(machine)
        }
    }
}

/// The faults that only membership supports.
extension MembershipWorkload {
    /// Makes a member lie, or gives the key ring another key.
    public func fail(_ kind: FaultKind, lasting duration: Duration, by injector: FaultInjector) {
        switch kind {
        case .lie: lie(lasting: duration, by: injector)
        case .keys: rotateKeys(by: injector)
        default: break
        }
    }

    private func lie(lasting duration: Duration, by injector: FaultInjector) {
        guard let machine = injector.victims(atMost: 1).first, !liars.contains(machine.index),
            let liar = Liar(machine, self, seed: injector.generator.next())
        else { return }
        liars.insert(machine.index)
        liar.begin()
        injector.activate(lasting: duration) { [self] in
            liar.end()
            liars.remove(machine.index)
        }
    }

    /// Every machine first accepts the next key, then uses it, and then no longer accepts the former one. Each step
    /// reaches the machines one after the other within half a minute.
    private func rotateKeys(by injector: FaultInjector) {
        guard !isRotating, key < .max else { return }
        isRotating = true
        let former = key
        key += 1
        let next = key
        var isOver = false
        let rings = rings
        func step(_ number: Int, _ change: @escaping (SimulatedKeyRing) -> Void) {
            for ring in rings {
                let delay = Duration.seconds(60 * number) + .milliseconds(injector.generator.below(30_000))
                injector.world.after(delay) { if !isOver { change(ring) } }
            }
        }
        step(0) { $0.accepted = [former, next] }
        step(1) { $0.primary = next }
        step(2) { $0.accepted = [next] }
        injector.activate(lasting: .seconds(180)) { [self] in
            isOver = true
            isRotating = false
            for ring in rings {
                ring.primary = next
                ring.accepted = [next]
            }
        }
    }
}

extension Machine {
    /// The process on the machine, if it takes part in membership.
    public var membership: MembershipNode? { node as? MembershipNode }

    /// The process on the machine, if it is an edge.
    public var edge: EdgeNode? { node as? EdgeNode }
}
