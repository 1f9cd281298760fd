import Certificates
import Membership
import SansIO

/// Where a cell is, and where it may be after a promotion.
struct Whereabouts: Equatable, Sendable {
    /// The peer listeners of its members.
    var endpoints: [NodeEndpoint] = []
    /// The hosts of `offsite.standby`.
    var standby: [String] = []
}

/// The versions of the cell's own succession that other nodes have, and that are later than the present one. They refuse that then.
/// It happens when a cell has signed while its clock was behind, or was restored without a promotion.
struct LostVersions {
    private var versions: [CellSuccession.Version] = []
    private var replacement: Recurrence = Recurrence()

    private static let capacity: Int = 8
    /// A message proves nothing, and a copy of the store may be signing too.
    private static let interval: Duration = .seconds(300)

    mutating func note(_ version: CellSuccession.Version) {
        versions = (versions.filter { $0 != version } + [version]).suffix(Self.capacity)
    }

    /// The time that the next signature must pass; nil if none is due. One from the future waits until others would accept it.
    mutating func takeLatest(after own: CellSuccession?, now: Timestamp) -> Timestamp? {
        guard let own else { return nil }
        versions.removeAll { $0 <= own.version }
        let limit: Int64 = (now + CellSuccession.toleratedSkew).milliseconds
        guard let latest = versions.map(\.time).filter({ $0 < limit }).max(),
            replacement.isDue(every: Self.interval, now: now)
        else { return nil }
        return Timestamp(milliseconds: latest)
    }
}

extension SuccessionRows {
    /// Signs the own succession anew if it says something else, or if other nodes could no longer verify it.
    ///
    /// `listenerHosts` are those in the certificate of the API; nil keeps the names that were announced. `lost` is the time of
    /// one of the ``LostVersions``.
    mutating func announce(
        _ place: Whereabouts,
        listenerHosts: [String]?,
        after lost: Timestamp? = nil,
        in context: FactContext,
        now: Timestamp
    ) throws {
        guard successor == nil else { return }
        let addresses: [String] = place.endpoints.map(\.description)
        // An unpromoted copy of the store has none of these addresses, so it attracts no traffic.
        let hasMoved: Bool = confirmed.contains(where: addresses.contains)
        if hasMoved { confirmed = addresses }
        let names: [String] = (listenerHosts ?? announcedHosts).sorted().filter { name in
            !place.standby.contains(name) && !place.endpoints.contains { $0.host == name }
        }
        if let listenerHosts { self.names = listenerHosts.filter(names.contains) }
        // Members may have different ports, and a promoted cell has that of the member from which it is restored.
        let ports: [UInt16] = Set(place.endpoints.map(\.port)).sorted()
        let standby: [NodeEndpoint] = [place.standby, names].flatMap { hosts in
            ports.flatMap { port in hosts.map { NodeEndpoint(host: $0, port: port) } }
        }
        guard own != nil || hasMoved || !standby.isEmpty else { return }
        // Such a copy leaves the later versions to the original.
        let isCopy: Bool = incarnation == .first && !confirmed.isEmpty && !hasMoved
        let latest: Int64? = own.map { max($0.time, isCopy ? 0 : lost?.milliseconds ?? 0) }
        let next: Timestamp = latest.map { Timestamp(milliseconds: $0 + 1) } ?? now
        let isAhead: Bool = next > now + CellSuccession.toleratedSkew
        let wanted: CellSuccession = CellSuccession(
            cell: context.cell.description,
            incarnation: incarnation,
            time: isAhead ? now : max(now, next),
            addresses: incarnation > .first || hasMoved ? place.endpoints : [],
            standby: standby
        )
        if let own, !isAhead, own.time == latest, own.cell == wanted.cell, own.addresses == wanted.addresses,
            own.standby == wanted.standby,
            !Self.needsSignature(own, in: context, now: now)
        {
            return
        }
        own = try wanted.signed(by: context.trust)
        assert(incarnation == wanted.incarnation, "only a promotion changes the incarnation")
    }

    /// Whether others refuse it, and the node has another certificate by now.
    private static func needsSignature(_ own: CellSuccession, in context: FactContext, now: Timestamp) -> Bool {
        if let leaf = context.trust.ownChain.first, own.isSigned(with: leaf) { return false }
        return !own.isVerifiable(in: context, now: now)
    }
}

extension CellSuccession {
    /// Whether a node with this node's roots and lists would accept it.
    func isVerifiable(in context: FactContext, now: Timestamp) -> Bool {
        do {
            try verify(
                with: context.trust,
                certificates: context.certificates,
                trustDomain: context.trustDomain,
                now: now
            )
            return true
        } catch {
            return false
        }
    }
}
