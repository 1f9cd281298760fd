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

extension SuccessionRows {
    /// Signs the own succession anew if it says something else, or if other nodes could no longer verify it.
    ///
    /// `listenerHosts` are those in the certificate of the API; nil keeps the names that were announced.
    mutating func announce(_ place: Whereabouts, listenerHosts: [String]?, in context: FactContext, now: Timestamp)
        throws
    {
        guard successor == nil else { return }
        let addresses: [String] = place.endpoints.map(\.description)
        // An unpromoted copy of the store has none of these addresses, so it attracts no traffic.
        let hasMoved: Bool = confirmed.contains(where: addresses.contains)
        if hasMoved { confirmed = addresses }
        let names: [String] = (listenerHosts ?? announcedHosts).sorted().filter { name in
            !place.standby.contains(name) && !place.endpoints.contains { $0.host == name }
        }
        // Members may have different ports, and a promoted cell has that of the member from which it is restored.
        let ports: [UInt16] = Set(place.endpoints.map(\.port)).sorted()
        let standby: [NodeEndpoint] = [place.standby, names].flatMap { hosts in
            ports.flatMap { port in hosts.map { NodeEndpoint(host: $0, port: port) } }
        }
        guard own != nil || hasMoved || !standby.isEmpty else { return }
        let next: Timestamp = own.map { Timestamp(milliseconds: $0.time + 1) } ?? now
        let isAhead: Bool = next > now + CellSuccession.toleratedSkew
        let wanted: CellSuccession = CellSuccession(
            cell: context.cell.description,
            incarnation: incarnation,
            time: isAhead ? now : max(now, next),
            addresses: incarnation > .first || hasMoved ? place.endpoints : [],
            standby: standby
        )
        if let own, !isAhead, own.cell == wanted.cell, own.addresses == wanted.addresses, own.standby == wanted.standby,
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
