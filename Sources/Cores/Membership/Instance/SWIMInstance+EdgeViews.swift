import EventModel
import SansIO

/// An edge as a node sees it.
public struct EdgeView: Equatable, Sendable {
    /// Who it is.
    public var identity: NodeIdentity
    /// The accounts that it hosts and its certificate covers, in order.
    public var accounts: [AccountID]
    /// The present nodes that hold its uplinks, in order; empty while no uplink is open.
    public var sponsors: [NodeIdentity]
    /// The version of its software.
    public var version: String
    /// The certificate that signs its claim.
    public var certificate: CertificateFingerprint
    /// The end of this certificate's validity.
    public var notAfter: Timestamp

    /// Whether a present node holds an uplink of the edge.
    public var isAttached: Bool { !sponsors.isEmpty }
}

/// The result when an edge opens its uplink to this node.
public enum EdgeOutcome: Equatable, Sendable {
    /// This node announces to the others that it holds the uplink.
    case attached(NodeKey)
    /// The claim of the edge is accepted but names other nodes, so the uplink is not announced. A claim has room for
    /// ``MembershipLimits/sponsors`` nodes.
    case unnamed(NodeKey)
    /// The claim is not accepted, or not yet.
    case refused

    /// The edge; nil if its claim was refused.
    public var edge: NodeKey? {
        switch self {
        case .attached(let edge), .unnamed(let edge): edge
        case .refused: nil
        }
    }
}

extension SWIMInstance {
    /// All known edges that are not members, by identity. An edge whose certificate is not valid has no sponsors.
    public var edgeViews: [EdgeView] {
        edges.all.indices.compactMap { place in
            let edge = edges.all[place]
            guard slots[edge.claim.node] == nil else { return nil }
            let held = edge.isEntitled && edge.claim.life == .alive ? standing(place) : []
            return EdgeView(
                identity: edge.claim.identity,
                accounts: edge.hosting.accounts,
                sponsors: held.compactMap { slots[$0.sponsor].map { records[$0].identity } }.sorted(),
                version: edge.claim.description.version,
                certificate: edge.facts.fingerprint,
                notAfter: edge.facts.notAfter
            )
        }.sorted { $0.identity < $1.identity }
    }

    /// Whether an edge with an uplink to this node must be presented again: it is not known, or its claim names this
    /// node and this node has not announced the uplink.
    public func lacksEdge(_ edge: NodeKey) -> Bool {
        guard slots[edge] == nil else { return false }
        guard let place = edges.place(edge) else { return true }
        let own = records[0].key
        return edges.all[place].claim.description.sponsors.contains(own)
            && edges.attachment(place, sponsor: own)?.isAttached != true
    }

    /// Whether some bytes are a claim of an edge under the certificate that this node knows for the edge.
    public func holdsEdge(_ claim: [UInt8]) -> Bool {
        guard let head = NodeClaim.layout(claim, 0..<claim.count)?.head, let place = edges.place(head.node) else {
            return false
        }
        return edges.all[place].claim.certificate == head.certificate
    }

    /// Whether a claim that an edge presented is the one that this node knows.
    public func isHeld(_ claim: [UInt8]) -> Bool {
        guard let layout = NodeClaim.layout(claim, 0..<claim.count), let place = edges.place(layout.head.node) else {
            return false
        }
        return Self.saysTheSame(claim, layout, as: edges.all[place].signed)
    }

    /// The signed claim that this node knows for a node instead of the one that the node presented, with the chain of
    /// its certificate; nil if the presented claim is the known one, or newer.
    public func claimHeld(insteadOf claim: [UInt8]) -> (claim: [UInt8], chain: [UInt8])? {
        guard let layout = NodeClaim.layout(claim, 0..<claim.count) else { return nil }
        let head = layout.head
        let held: (claim: NodeClaim, signed: [UInt8])
        if let slot = slots[head.node] {
            held = (records[slot].claim, records[slot].signed)
        } else if let place = edges.place(head.node) {
            held = (edges.all[place].claim, edges.all[place].signed)
        } else {
            return nil
        }
        guard held.claim.incarnation >= head.incarnation, !Self.saysTheSame(claim, layout, as: held.signed),
            let chain = crypto.chain(of: held.claim.certificate)
        else { return nil }
        return (held.signed, chain)
    }

    /// Receives a claim to this edge's name that a node at the other end of an uplink knows instead of the edge's own
    /// claim. The edge raises its incarnation above it if the certificate of that claim is valid for the name, and if
    /// other nodes accept an incarnation that far ahead. A claim under a certificate with another key counts only up to
    /// ten minutes ahead, because other nodes accept no more from it either (`SWIMInstance+Names.swift`): a claim
    /// further ahead could only drive the edge away from its clock.
    ///
    /// - Parameters:
    ///   - claim: the signed claim.
    ///   - chain: the chain of its certificate.
    ///   - now: the wall clock's time.
    ///   - generator: the source of randomness.
    /// - Returns: what to do.
    public mutating func heardHeldClaim(
        _ claim: [UInt8],
        chain: [UInt8],
        now: Timestamp,
        using generator: inout some RandomNumberGenerator
    ) -> [MembershipAction] {
        advance(to: now)
        guard let head = NodeClaim.layout(claim, 0..<claim.count)?.head, head.node == records[0].key,
            head.incarnation >= records[0].claim.incarnation,
            head.incarnation <= incarnation(ahead: IncarnationLead.answered)
        else { return takeActions() }
        let isNew = crypto.certificate(head.certificate) == nil
        if isNew { learnChain(chain, of: head.certificate) }
        if crypto.certificate(head.certificate)?.publicKey == records[0].facts.publicKey
            || head.incarnation <= incarnation(ahead: IncarnationLead.ofSuccessor)
        {
            heardClaim(claim, 0..<claim.count, from: nil, sender: nil, &generator)
        }
        if isNew { forgetIfUnused(head.certificate) }
        return takeActions()
    }

    /// Learns the chain that came with a claim. A chain of another certificate is not kept.
    mutating func learnChain(_ chain: [UInt8], of certificate: CertificateFingerprint) {
        guard let facts = crypto.learn(chain[...]), facts.fingerprint != certificate else { return }
        forgetIfUnused(facts.fingerprint)
    }

    /// Whether some bytes say that they are the claim of a node; the signature is not checked.
    public func isClaim(_ claim: [UInt8], of node: NodeIdentity) -> Bool {
        NodeClaim.layout(claim, 0..<claim.count)?.head.node == key(of: node)
    }
}
