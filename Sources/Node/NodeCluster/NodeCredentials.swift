import EventModel
import Logging
import Membership
import NodeSettings
import SansIO
import TLS
import Transport

/// Certificates, signatures and encryption for the membership protocol, with OpenSSL.
///
/// A chain from another node is verified once and stored by fingerprint, and verified again after each reload of certificates.
/// Belongs to the shard of the node.
package final class NodeCredentials: MembershipCrypto {
    struct Failure: Error, CustomStringConvertible {
        let description: String
    }

    private struct Known {
        var chain: [X509Certificate]
        var facts: CertificateFacts
        /// The number of the reload after which `facts.standing` was determined.
        var generation: Int
    }

    private struct Own {
        var fingerprint: CertificateFingerprint
        var signer: NodeSigner
        var hasSigned: Bool = false
    }

    let trustDomain: String
    /// Nil for an edge, which neither sends nor receives datagrams.
    let sealer: GossipSealer?
    private let store: CertificateStore
    private let clock: any ClockPort
    private var verifier: ChainVerifier
    private var generation = 0
    private var own: Own
    /// The certificates before the last renewals, newest last; the key of each endorses the next one.
    private var former: [Own] = []
    private static let formerKeys = 3
    private var known: [CertificateFingerprint: Known] = [:]

    /// Reads the certificate of a store.
    ///
    /// - Throws: ``Failure`` or ``TLSError`` if the certificate is not that of a node of the trust domain, or does not
    ///   verify.
    init(store: CertificateStore, sealer: GossipSealer?, trustDomain: String, clock: any ClockPort) throws {
        self.store = store
        self.sealer = sealer
        self.trustDomain = trustDomain
        self.clock = clock
        verifier = try ChainVerifier(store)
        let signer = try NodeSigner(store)
        own = Own(fingerprint: Self.fingerprint(signer.chain), signer: signer)
        guard let facts = keep(signer.chain) else {
            throw Failure(description: "the certificate is not that of a node of \(trustDomain)")
        }
        if facts.standing != .trusted {
            throw Failure(
                description: "this node's own certificate does not verify against its roots, or is revoked. "
                    + "If it is from the kit of a revoked node, start again with `busbar kit restore --alone --node NAME`"
            )
        }
    }

    /// Handles a store that has read its files again.
    ///
    /// - Throws: ``TLSError`` if the new certificate cannot be used; the current one stays in use.
    func reloaded() throws {
        verifier = try ChainVerifier(store)
        generation += 1
        let signer = try NodeSigner(store)
        let fingerprint = Self.fingerprint(signer.chain)
        guard fingerprint != own.fingerprint, keep(signer.chain) != nil else { return }
        former = former.filter { $0.fingerprint != fingerprint } + [own]
        own = Own(fingerprint: fingerprint, signer: signer)
        guard former.count > Self.formerKeys else { return }
        // Each new tenant brings a certificate. Those that gossip has skipped must not displace those that it still signs with.
        let dropped = former.remove(at: former.dropLast().firstIndex { !$0.hasSigned } ?? 0)
        known[dropped.fingerprint] = nil
    }

    /// Starts to use certificates that were read again.
    ///
    /// - Returns: whether the own certificate of the node has changed; nil if the new certificates cannot be used,
    ///   which is logged.
    func reloaded(_ log: Logger, unusable message: Logger.Message) -> Bool? {
        let before = ownCertificate
        do {
            try reloaded()
        } catch {
            log.error(message, metadata: ["error": "\(error)"])
            return nil
        }
        return ownCertificate != before
    }

    /// The content of the node's own certificate.
    var ownFacts: CertificateFacts? { certificate(own.fingerprint) }

    package var ownCertificate: CertificateFingerprint { own.fingerprint }

    package var sealOverheadBytes: Int { GossipSealer.overheadBytes }

    package func digest(_ bytes: ArraySlice<UInt8>) -> Digest128 { Self.digest(bytes) }

    private static func digest(_ bytes: some Sequence<UInt8>) -> Digest128 {
        let digest = OpenSSLDigest.sha256(Array(bytes))
        func half(_ range: Range<Int>) -> UInt64 { digest[range].reduce(0) { $0 << 8 | UInt64($1) } }
        return Digest128(high: half(0..<8), low: half(8..<16))
    }

    private static func fingerprint(_ chain: [X509Certificate]) -> CertificateFingerprint {
        CertificateFingerprint(digest(chain.first?.der ?? []))
    }

    package func sign(_ message: ArraySlice<UInt8>, as certificate: CertificateFingerprint) -> [UInt8]? {
        if certificate == own.fingerprint {
            own.hasSigned = true
            return try? own.signer.sign(message)
        }
        guard let index = former.firstIndex(where: { $0.fingerprint == certificate }) else { return nil }
        former[index].hasSigned = true
        return try? former[index].signer.sign(message)
    }

    package func verify(
        _ signature: ArraySlice<UInt8>,
        of message: ArraySlice<UInt8>,
        by certificate: CertificateFingerprint
    ) -> Bool {
        known[certificate]?.chain.first?.verifies(signature, of: message) ?? false
    }

    package func certificate(_ fingerprint: CertificateFingerprint) -> CertificateFacts? {
        guard var entry = known[fingerprint] else { return nil }
        if entry.generation != generation {
            entry.facts.standing = standing(of: entry.chain)
            entry.generation = generation
            known[fingerprint] = entry
        }
        return entry.facts
    }

    package func learn(_ chain: ArraySlice<UInt8>) -> CertificateFacts? {
        guard let certificates = ChainBytes.decode(chain) else { return nil }
        if let known = certificate(Self.fingerprint(certificates)) {
            return known.standing == .trusted ? known : nil
        }
        guard standing(of: certificates) == .trusted else { return nil }
        return keep(certificates)
    }

    package func chain(of fingerprint: CertificateFingerprint) -> [UInt8]? {
        known[fingerprint].map { ChainBytes.encode($0.chain) }
    }

    package func forget(_ fingerprint: CertificateFingerprint) {
        guard fingerprint != own.fingerprint else { return }
        former.removeAll { $0.fingerprint == fingerprint }
        known[fingerprint] = nil
    }

    package func seal(_ message: inout [UInt8]) { sealer?.seal(&message) }

    package func open(_ datagram: inout [UInt8]) -> Bool { sealer?.open(&datagram) ?? false }

    package func unknownKey(of datagram: [UInt8]) -> UInt32? { sealer?.unknownKey(of: datagram) }

    /// Stores a chain; nil if its leaf certificate is not that of a node of the trust domain.
    private func keep(_ chain: [X509Certificate]) -> CertificateFacts? {
        guard let leaf = chain.first else { return nil }
        let names = leaf.identity
        let nodes = names.uris.compactMap { NodeIdentity(uri: $0) }.filter { $0.isIn(trustDomain: trustDomain) }
        guard nodes.count == 1, let identity = nodes.first, names.uris.count == 1 else { return nil }
        let facts = CertificateFacts(
            fingerprint: Self.fingerprint(chain),
            publicKey: Self.digest(leaf.publicKeyDER),
            identity: identity,
            scope: AccountScope(names, trustDomain: trustDomain),
            notBefore: chain.map(\.notBefore).max() ?? leaf.notBefore,
            notAfter: chain.map(\.notAfter).min() ?? leaf.notAfter,
            standing: standing(of: chain)
        )
        known[facts.fingerprint] = Known(chain: chain, facts: facts, generation: generation)
        return facts
    }

    private func standing(of chain: [X509Certificate]) -> CertificateFacts.Standing {
        do {
            // The others judge this node's own chain by their clocks.
            let isOwn = Self.fingerprint(chain) == own.fingerprint
            _ = try verifier.verify(
                chain,
                usage: .client,
                now: clock.now,
                ignoringValidity: true,
                ignoringListTimes: isOwn
            )
            return .trusted
        } catch {
            return error.code == .certificateRevoked ? .revoked : .untrusted
        }
    }
}

/// The encoding of a certificate chain: each certificate in DER, after its length in two bytes.
enum ChainBytes {
    static func encode(_ chain: [X509Certificate]) -> [UInt8] {
        var bytes: [UInt8] = []
        for der in chain.map(\.der) where der.count <= Int(UInt16.max) {
            bytes.appendInteger(UInt16(der.count))
            bytes += der
        }
        return bytes
    }

    /// Decodes one to eight certificates; nil for anything else.
    static func decode(_ bytes: ArraySlice<UInt8>) -> [X509Certificate]? {
        guard bytes.count <= MembershipLimits.chainBytes else { return nil }
        var reader = ByteReader(Array(bytes))
        var chain: [X509Certificate] = []
        while reader.remaining > 0 {
            guard chain.count < 8, let count = reader.integer(UInt16.self), count > 0,
                let der = reader.range(Int(count)),
                let certificate = X509Certificate(der: Array(reader.bytes[der]))
            else { return nil }
            chain.append(certificate)
        }
        return chain.isEmpty ? nil : chain
    }
}
