import SansIO

/// The network between the machines of a world. The seed of the world determines all random events.
public final class Network {
    /// The conditions for all datagrams.
    public var conditions = LinkConditions.lan {
        didSet { prepared = Prepared(conditions) }
    }
    /// Counts of all datagrams.
    public internal(set) var statistics = NetworkStatistics()
    /// Called for every datagram when it is sent, before any random event: for an eavesdropper or a measurement.
    public typealias Observer = (_ sender: Machine, _ bytes: [UInt8], _ receiver: NodeEndpoint) -> Void

    /// Conditions in microseconds, ready for use.
    private struct Prepared {
        var conditions: LinkConditions
        var minimum: Int64
        var jitter: Double

        init(_ conditions: LinkConditions) {
            self.conditions = conditions
            minimum = conditions.delay.minimum.microseconds
            jitter = Double(conditions.delay.jitter.microseconds)
        }
    }

    /// Signs and revokes the certificates of the machines.
    public private(set) lazy var certificates = CertificateRegistry(world: world)

    unowned let world: World
    /// The slow lines, by the index of their machine.
    var lines: [Int: SimulatedLine] = [:]
    private var observers: [Observer] = []
    private var prepared = Prepared(.lan)
    private var addresses: [NodeEndpoint: Int] = [:]
    private var special: [Int: LinkConditions] = [:]
    /// The number of partitions that block datagrams from one machine (index) to another (key).
    private var blocks: [[Int: UInt8]] = []
    private var generator: SeededGenerator

    init(world: World) {
        self.world = world
        generator = world.generator(for: "network")
    }

    func joined(_ machine: Machine) {
        precondition(addresses[machine.endpoint] == nil, "\(machine.endpoint) is taken")
        addresses[machine.endpoint] = machine.index
        blocks.append([:])
    }

    func moved(_ machine: Machine, from old: NodeEndpoint, to new: NodeEndpoint) {
        precondition(addresses[new] == nil, "\(new) is taken")
        addresses[old] = nil
        addresses[new] = machine.index
    }

    func ended(_ machine: Machine) {
        for other in world.machines { other.links.ended(machine) }
    }

    /// Adds an observer; it cannot be removed.
    public func observe(_ observer: @escaping Observer) {
        observers.append(observer)
    }

    /// The machine at an address.
    public func machine(at endpoint: NodeEndpoint) -> Machine? {
        addresses[endpoint].map { world.machines[$0] }
    }

    /// Adds conditions to all datagrams from and to a machine; nil removes them.
    public func setConditions(_ conditions: LinkConditions?, of machine: Machine) {
        special[machine.index] = conditions
    }

    /// Blocks everything from each machine of `senders` to each machine of `receivers`, in this direction only. Blocks
    /// are counted: ``unblock(from:to:)`` removes one for the same machines.
    public func block(from senders: [Machine], to receivers: [Machine]) {
        change(senders, receivers) { $0 + 1 }
    }

    /// Removes one ``block(from:to:)``.
    public func unblock(from senders: [Machine], to receivers: [Machine]) {
        change(senders, receivers) { $0 - min(1, $0) }
    }

    /// Separates the machines into two sides that cannot reach each other.
    public func part(_ left: [Machine], _ right: [Machine]) {
        block(from: left, to: right)
        block(from: right, to: left)
    }

    /// Removes one ``part(_:_:)``.
    public func heal(_ left: [Machine], _ right: [Machine]) {
        unblock(from: left, to: right)
        unblock(from: right, to: left)
    }

    private func change(_ senders: [Machine], _ receivers: [Machine], _ next: (UInt8) -> UInt8) {
        for sender in senders {
            for receiver in receivers where receiver !== sender {
                let count = next(blocks[sender.index][receiver.index] ?? 0)
                blocks[sender.index][receiver.index] = count > 0 ? count : nil
            }
        }
    }

    /// Whether a partition blocks messages from one machine to another.
    public func isBlocked(from sender: Machine, to receiver: Machine) -> Bool {
        blocks[sender.index][receiver.index] != nil
    }

    /// Sends a datagram with `source` as its source address; it is the sender's own address unless the sender lies.
    public func send(_ bytes: [UInt8], from sender: Machine, as source: NodeEndpoint, to endpoint: NodeEndpoint) {
        statistics.sent += 1
        statistics.sentBytes += UInt64(bytes.count)
        for observe in observers { observe(sender, bytes, endpoint) }
        guard let receiver = addresses[endpoint] else {
            statistics.unaddressed += 1
            return
        }
        guard blocks[sender.index][receiver] == nil else {
            statistics.blocked += 1
            return
        }
        let link = special.isEmpty ? prepared : link(sender.index, receiver)
        guard !generator.chance(link.conditions.loss) else {
            statistics.lost += 1
            return
        }
        deliver(bytes, source, receiver, link)
        if generator.chance(link.conditions.duplication) {
            statistics.duplicated += 1
            deliver(bytes, source, receiver, link)
        }
    }

    /// Delivers a datagram from outside to a machine, with `source` as its source address. Conditions and partitions do
    /// not apply.
    public func inject(_ bytes: [UInt8], as source: NodeEndpoint, to receiver: Machine) {
        world.schedule(.datagram(machine: receiver.index, bytes, source: source), after: 0)
    }

    private func link(_ sender: Int, _ receiver: Int) -> Prepared {
        guard special[sender] != nil || special[receiver] != nil else { return prepared }
        var conditions = prepared.conditions
        if let more = special[sender] { conditions = conditions.and(more) }
        if let more = special[receiver] { conditions = conditions.and(more) }
        return Prepared(conditions)
    }

    private func deliver(_ bytes: [UInt8], _ source: NodeEndpoint, _ receiver: Int, _ link: Prepared) {
        var delay = link.minimum + Int64(generator.exponential(mean: link.jitter))
        if generator.chance(link.conditions.reordering) {
            statistics.reordered += 1
            delay += 2000 + Int64(generator.below(48_000))
        }
        world.schedule(.datagram(machine: receiver, bytes, source: source), after: delay)
    }

    /// The current delay of a message on a reliable connection: lost packets are sent again after 200 ms, and then
    /// after twice the previous time.
    func reliableDelay(from sender: Machine, to receiver: Machine) -> Int64 {
        let link = special.isEmpty ? prepared : link(sender.index, receiver.index)
        var delay = link.minimum + Int64(generator.exponential(mean: link.jitter))
        var wait: Int64 = 200_000
        while wait < 10_000_000, generator.chance(link.conditions.loss) {
            delay += wait
            wait *= 2
        }
        return delay
    }
}
