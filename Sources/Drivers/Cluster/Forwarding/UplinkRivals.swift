import EventModel
import SansIO

/// Several running machines with the certificate of one edge.
public struct EdgeClones: Equatable, Sendable {
    /// The edge.
    public var node: NodeIdentity
    /// The address of the machine that receives the edge's events; nil while its return is awaited.
    public var kept: String?
    /// The addresses of the others.
    public var others: [String]
}

/// Holds the uplinks that other processes open in the name of an edge that has one already.
///
/// The edge has restarted if the uplink in use does not answer a ping, and is cloned if it does. A clone's uplink stays open, so
/// that it can send its own events and does not dial again and again, but it receives no events.
final class UplinkRivals {
    private final class Rival {
        let session: UplinkSession
        var isClone: Bool
        /// The first ping since the rival's greeting. Bytes that arrive unasked may be from a process that has ended since.
        var probe: (session: UplinkSession, number: UInt64)?

        init(_ session: UplinkSession, isClone: Bool) { (self.session, self.isClone) = (session, isClone) }
    }

    private unowned let registry: UplinkRegistry
    private let clock: any ClockPort
    private var rivals: [NodeIdentity: [Rival]] = [:]
    /// The timers after which a clone takes the place of an uplink that has ended.
    private var reservations: [NodeIdentity: TimerToken] = [:]

    private static let probeTime: Duration = .seconds(6)
    /// Long enough for a restart or a new address.
    private static let reservation: Duration = .seconds(30)
    private static let maximumRivals: Int = 16

    init(_ registry: UplinkRegistry, clock: any ClockPort) { (self.registry, self.clock) = (registry, clock) }

    var clones: [EdgeClones] {
        rivals.sorted { $0.key < $1.key }.compactMap { node, rivals in
            let others = rivals.filter(\.isClone).map(\.session.address)
            return others.isEmpty
                ? nil : EdgeClones(node: node, kept: registry.session(of: node)?.address, others: others)
        }
    }

    var sessions: [UplinkSession] { rivals.sorted { $0.key < $1.key }.flatMap(\.value).map(\.session) }

    /// Takes a session after its first greeting, unless it may replace the one in use at once.
    func holds(_ session: UplinkSession) -> Bool {
        let node = session.peer
        let former = session.process.flatMap { new in rivals[node]?.first { $0.session.process?.id == new.id } }
        guard former != nil || registry.session(of: node).map({ $0.process?.id != session.process?.id }) == true else {
            return false
        }
        let rival = Rival(session, isClone: former?.isClone ?? false)
        former?.session.close()
        guard rivals[node, default: []].count < Self.maximumRivals else {
            session.close()
            return true
        }
        rivals[node, default: []].append(rival)
        examine(rival)
        return true
    }

    private func examine(_ rival: Rival) {
        guard isUndecided(rival) else { return }
        guard let used = registry.session(of: rival.session.peer) else { return promote(rival) }
        if rival.probe?.session !== used { rival.probe = (used, used.pings + 1) }
        _ = clock.schedule(after: Self.probeTime, for: .node) { [weak self, weak rival, weak used] in
            guard let self, let rival, isUndecided(rival) else { return }
            // An uplink that still moves bytes is slow, not dead.
            let isDead = registry.session(of: rival.session.peer) === used && used?.silentFor != nil
            if isDead { promote(rival) } else { examine(rival) }
        }
        used.ping()
    }

    private func isUndecided(_ rival: Rival) -> Bool {
        !rival.isClone && rivals[rival.session.peer]?.contains { $0 === rival } == true
    }

    /// Handles a pong. The process that has run longer is kept, so that all cells, and the next leader, choose the same one.
    func answered(_ session: UplinkSession, ping number: UInt64) {
        let proven = (rivals[session.peer] ?? []).filter { rival in
            rival.probe.map { $0.session === session && $0.number <= number } ?? false
        }
        for rival in proven { (rival.isClone, rival.probe) = (true, nil) }
        guard registry.session(of: session.peer) === session, let own = session.process,
            let eldest = Self.eldest(proven),
            let other = eldest.session.process, other.started + 1_000 < own.started
        else { return }
        rivals[session.peer]?.append(Rival(session, isClone: true))
        promote(eldest, keepingFormer: true)
    }

    /// Handles the end of any session.
    func ended(_ session: UplinkSession, wasInUse: Bool) {
        let node = session.peer
        forget(session)
        guard wasInUse, rivals[node] != nil else { return }
        // Later, because the registry may be replacing the session.
        _ = clock.schedule(after: .zero, for: .node) { [weak self] in
            guard let self, registry.session(of: node) == nil else { return }
            if let restarted = rivals[node]?.last(where: { !$0.isClone }) { promote(restarted) }
        }
        if let timer = reservations[node] { clock.cancel(timer) }
        reservations[node] = clock.schedule(after: Self.reservation, for: .node) { [weak self] in
            guard let self else { return }
            reservations[node] = nil
            if registry.session(of: node) == nil, let heir = Self.eldest(rivals[node] ?? []) { promote(heir) }
        }
    }

    private static func eldest(_ rivals: [Rival]) -> Rival? {
        rivals.min { $0.session.process?.started ?? .max < $1.session.process?.started ?? .max }
    }

    private func promote(_ rival: Rival, keepingFormer: Bool = false) {
        forget(rival.session)
        registry.use(rival.session, keepingFormer: keepingFormer)
    }

    private func forget(_ session: UplinkSession) {
        rivals[session.peer]?.removeAll { $0.session === session }
        if rivals[session.peer]?.isEmpty == true { rivals[session.peer] = nil }
    }
}
