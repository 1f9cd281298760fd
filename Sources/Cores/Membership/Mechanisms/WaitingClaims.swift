import SansIO

/// A certificate chain that arrives in parts, in any order.
struct ChainAssembly: Sendable {
    /// The size of a part: with its header, signature and encryption, it fits into a datagram of 1,400 bytes.
    static let partBytes = 1100

    private var total = 0
    private var parts: [[UInt8]?] = []

    /// Adds a part. Returns the whole chain when it is complete.
    mutating func add(_ bytes: ArraySlice<UInt8>, offset: Int, total: Int) -> [UInt8]? {
        guard total > 0, total <= MembershipLimits.chainBytes, offset % Self.partBytes == 0, offset < total,
            bytes.count == min(Self.partBytes, total - offset)
        else { return nil }
        if total != self.total {
            self.total = total
            parts = Array(repeating: nil, count: (total + Self.partBytes - 1) / Self.partBytes)
        }
        parts[offset / Self.partBytes] = Array(bytes)
        guard parts.allSatisfy({ $0 != nil }) else { return nil }
        return parts.flatMap { $0 ?? [] }
    }
}

/// Claims whose certificate is not known yet, by certificate, oldest first.
///
/// A claim under an unknown certificate cannot be verified, so it is counted against the node that passed it on. Each
/// node may use at most a quarter of the places. If all places are used, one of the nodes with the most gives up its
/// oldest one.
struct WaitingClaims: Sendable {
    /// The node that passed a claim on, which is asked for the certificate; nil if this node kept the claim itself.
    struct Sender: Equatable, Sendable {
        var node: NodeKey?
        var endpoint: NodeEndpoint
    }

    private struct Entry: Sendable {
        var fingerprint: CertificateFingerprint
        var claims: [[UInt8]]
        /// The place counts against the first sender.
        var senders: [Sender]
        var attempts = 1
        var refusals = 0
        var assembly = ChainAssembly()

        var owner: NodeKey? { senders[0].node }
    }

    /// The result of adding a claim.
    enum Outcome {
        /// The certificate was not requested before.
        case new
        /// The certificate is requested already.
        case known
        /// The sender has used up its places.
        case refused
    }

    /// How often a chain is requested before its claims are dropped. Gossip or a sync brings them again.
    private static let attempts = 6
    /// Claims kept for one certificate: the newest of its node, and one more.
    private static let claimsPerCertificate = 2
    /// Senders that are asked in turn for one certificate, so that one that lies or cannot be reached does not delay
    /// it.
    private static let sendersPerCertificate = 4

    private var entries: [Entry] = []
    var isScheduled = false

    var isEmpty: Bool { entries.isEmpty }
    var count: Int { entries.count }

    func contains(_ fingerprint: CertificateFingerprint) -> Bool {
        entries.contains { $0.fingerprint == fingerprint }
    }

    mutating func add(
        _ claim: [UInt8],
        for fingerprint: CertificateFingerprint,
        from sender: Sender,
        limit: Int
    ) -> Outcome {
        if let index = entries.firstIndex(where: { $0.fingerprint == fingerprint }) {
            if entries[index].senders.count < Self.sendersPerCertificate, !entries[index].senders.contains(sender) {
                entries[index].senders.append(sender)
            }
            guard !entries[index].claims.contains(claim) else { return .known }
            if entries[index].claims.count >= Self.claimsPerCertificate { entries[index].claims.removeFirst() }
            entries[index].claims.append(claim)
            return .known
        }
        guard entries.count(where: { $0.owner == sender.node }) < max(1, limit / 4) else { return .refused }
        if entries.count >= limit { evictOne() }
        entries.append(Entry(fingerprint: fingerprint, claims: [claim], senders: [sender]))
        return .new
    }

    /// Removes the oldest certificate of the sender that has the most.
    private mutating func evictOne() {
        var counts: [NodeKey?: Int] = [:]
        for entry in entries { counts[entry.owner, default: 0] += 1 }
        let most = counts.values.max() ?? 0
        guard let index = entries.firstIndex(where: { counts[$0.owner] == most }) else { return }
        entries.remove(at: index)
    }

    mutating func received(
        _ bytes: ArraySlice<UInt8>,
        of fingerprint: CertificateFingerprint,
        offset: Int,
        total: Int
    ) -> [UInt8]? {
        guard let index = entries.firstIndex(where: { $0.fingerprint == fingerprint }) else { return nil }
        return entries[index].assembly.add(bytes, offset: offset, total: total)
    }

    /// Starts to assemble a chain again after its parts did not form a valid one; gives up after the third time.
    mutating func restart(_ fingerprint: CertificateFingerprint) {
        guard let index = entries.firstIndex(where: { $0.fingerprint == fingerprint }) else { return }
        entries[index].assembly = ChainAssembly()
        entries[index].refusals += 1
        if entries[index].refusals >= 3 { entries.remove(at: index) }
    }

    /// Removes and returns the claims of a certificate.
    mutating func take(_ fingerprint: CertificateFingerprint) -> [[UInt8]] {
        guard let index = entries.firstIndex(where: { $0.fingerprint == fingerprint }) else { return [] }
        return entries.remove(at: index).claims
    }

    /// The certificates to request again, with the senders to ask. Certificates that were requested often enough are
    /// dropped.
    mutating func retry() -> [(CertificateFingerprint, NodeEndpoint)] {
        entries.removeAll { $0.attempts >= Self.attempts }
        for index in entries.indices { entries[index].attempts += 1 }
        return entries.map { ($0.fingerprint, $0.senders[($0.attempts - 1) % $0.senders.count].endpoint) }
    }
}
