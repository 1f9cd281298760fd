import EventModel
import SansIO

/// Where a request to a cell can go: to one of its nodes that accept connections, or over an open uplink.
protocol PeerDestination {
    /// The node that receives the request.
    var node: NodeIdentity { get }
}

extension PeerNode: PeerDestination {
    var node: NodeIdentity { identity }
}

extension UplinkSession: PeerDestination {
    var node: NodeIdentity { peer }
}

/// What is known about the nodes of remote cells, and which one to ask next.
struct NodeTable {
    struct State {
        /// The load that the node reported last.
        var pressure: UInt8 = 0
        var reportedAt = Timestamp.zero
        /// Requests under way to the node.
        var inFlight = 0
        /// Consecutive failures.
        var failures = 0
        /// The node is avoided until then if there is another one.
        var coolUntil = Timestamp.zero
        /// The version of the protocol for requests to the node; nil for the newest one of this release.
        var version: UInt8?
        /// Whether the node said that it accepts compressed frames.
        var takesCompressed: Bool = false
        /// Whether anything was sent to the node since the last search for idle nodes.
        var isTouched = true

        mutating func began() {
            inFlight += 1
            isTouched = true
        }

        mutating func answered(_ pressure: UInt8, isServing: Bool, _ now: Timestamp) {
            self.pressure = pressure
            reportedAt = now
            // A node that takes long to start is asked less and less often, like one that does not answer.
            guard isServing else { return }
            failures = 0
            coolUntil = .zero
        }
    }

    private var states: [NodeIdentity: State] = [:]
    /// The number of nodes that are remembered; beyond it, idle ones are forgotten.
    private var limit = leastLimit
    private static let leastLimit = 4_096

    var isEmpty: Bool { states.isEmpty }

    func version(_ node: NodeIdentity) -> UInt8? { states[node]?.version }

    func takesCompressed(_ node: NodeIdentity) -> Bool { states[node]?.takesCompressed ?? false }

    /// Chooses a destination by two choices: of two random candidates, the one whose node is less busy. Nodes that
    /// failed recently are avoided if there are others.
    ///
    /// - Parameters:
    ///   - destinations: the candidates, in order.
    ///   - avoided: nodes that have just failed.
    ///   - now: the current time.
    ///   - life: how long a reported load counts.
    ///   - generator: chooses the two candidates.
    /// - Returns: a destination; nil if there is none, or only avoided ones.
    func choose<Destination: PeerDestination>(
        from destinations: [Destination],
        avoiding avoided: [NodeIdentity] = [],
        now: Timestamp,
        life: Duration,
        using generator: inout some RandomNumberGenerator
    ) -> Destination? {
        let candidates = avoided.isEmpty ? destinations : destinations.filter { !avoided.contains($0.node) }
        guard candidates.count > 1 else { return candidates.first }
        let well = candidates.filter { now >= (states[$0.node]?.coolUntil ?? .zero) }
        guard !well.isEmpty else {
            // All of them failed recently: the one whose time ends first is used.
            return candidates.min { left, right in
                (states[left.node]?.coolUntil ?? .zero) < (states[right.node]?.coolUntil ?? .zero)
            }
        }
        guard well.count > 1 else { return well[0] }
        let first = Int.random(in: 0..<well.count, using: &generator)
        var second = Int.random(in: 0..<(well.count - 1), using: &generator)
        if second >= first { second += 1 }
        let loads = [first, second].map { load(well[$0].node, now: now, life: life) }
        return loads[1] < loads[0] ? well[second] : well[first]
    }

    /// The reported load is compared first, then the number of this node's own requests under way.
    private func load(_ node: NodeIdentity, now: Timestamp, life: Duration) -> (Int, Int) {
        guard let state = states[node] else { return (0, 0) }
        let isFresh = now - state.reportedAt < life
        return (isFresh ? Int(state.pressure) >> 4 : 0, state.inFlight)
    }

    mutating func began(_ node: NodeIdentity) {
        if states.count >= limit, states[node] == nil {
            states = states.filter { $0.value.inFlight > 0 }
            limit = max(Self.leastLimit, 2 * states.count)
        }
        states[node, default: State()].began()
    }

    /// Forgets the nodes to which nothing was sent since the last call.
    mutating func forgetIdle(now: Timestamp) {
        states = states.filter { _, state in state.isTouched || state.inFlight > 0 || now < state.coolUntil }
        for node in states.keys { states[node]?.isTouched = false }
    }

    mutating func ended(_ node: NodeIdentity) {
        states[node]?.inFlight -= 1
    }

    mutating func answered(_ node: NodeIdentity, pressure: UInt8, isServing: Bool, now: Timestamp) {
        states[node]?.answered(pressure, isServing: isServing, now)
    }

    mutating func failed(_ node: NodeIdentity, now: Timestamp, coolDown: Duration) {
        let failures = states[node]?.failures ?? 0
        states[node]?.failures = failures + 1
        states[node]?.coolUntil = now + coolDown * (1 << min(failures, 5))
    }

    mutating func accepts(_ node: NodeIdentity, compressed: Bool) {
        states[node]?.takesCompressed = compressed
    }

    mutating func speaks(_ node: NodeIdentity, version: UInt8) {
        states[node]?.version = version
    }
}
