import SansIO

/// Verifies certificate chains outside handshakes, with the authorities, revocation lists and policy that a
/// ``CertificateStore`` had when the verifier was made. Make a new one after a reload.
public struct ChainVerifier: Sendable {
    private let trust: TrustStore

    /// Creates a verifier with the store's present contents.
    ///
    /// - Throws: ``TLSError`` when out of memory.
    public init(_ store: CertificateStore) throws(TLSError) {
        trust = try store.makeTrust(store.material)
    }

    /// The contents of a verified chain.
    public struct Chain: Sendable {
        /// The verified certificate.
        public var leaf: X509Certificate
        /// Its names.
        public var identity: CertificateIdentity
        /// When the validity of the whole chain begins.
        public var notBefore: Timestamp
        /// When the validity of the whole chain ends.
        public var notAfter: Timestamp
    }

    /// Verifies a chain.
    ///
    /// - Parameters:
    ///   - chain: leaf first, then intermediates; at most 8 certificates.
    ///   - usage: the use that the leaf must allow.
    ///   - now: the time to verify for.
    ///   - ignoringValidity: accepts chains that are expired or not valid yet. The caller then checks the period in the result.
    ///   - ignoringListTimes: accepts revocation lists that are outdated or not valid yet. Only for a node's own chain, which
    ///     the other nodes verify by their clocks.
    /// - Returns: the contents of the chain.
    /// - Throws: ``TLSError``, whose code distinguishes revoked from untrusted certificates.
    public func verify(
        _ chain: [X509Certificate],
        usage: CertificateUsage,
        now: Timestamp,
        ignoringValidity: Bool = false,
        ignoringListTimes: Bool = false
    ) throws(TLSError) -> Chain {
        guard let leaf = chain.first, chain.count <= Int(TrustStore.maximumDepth) else {
            throw TLSError(.invalidChain, operation: "certificate verification", reason: "\(chain.count) certificates")
        }
        let others = chain.dropFirst().map(\.pointer)
        let verdict = trust.verify(
            leaf: leaf.pointer,
            intermediates: others,
            usage: usage,
            now: now,
            ignoringValidity: ignoringValidity,
            ignoringListTimes: ignoringListTimes
        )
        if case .refused(let error) = verdict { throw error }
        return Chain(
            leaf: leaf,
            identity: leaf.identity,
            notBefore: chain.map(\.notBefore).max() ?? leaf.notBefore,
            notAfter: chain.map(\.notAfter).min() ?? leaf.notAfter
        )
    }
}
