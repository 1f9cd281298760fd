import EventModel
import SansIO

/// Signatures, certificates and encryption for the membership protocol.
///
/// The protocol itself contains no cryptography. An implementation belongs to one shard and answers immediately. Its
/// opinion about a certificate may change between two calls; the caller then calls
/// ``SWIMInstance/changedTrust(now:using:)``. Verified chains are stored by fingerprint, so that a chain is verified
/// once and not with each signature. The protocol lets the implementation learn only a few certificates for each
/// member, and releases them with ``forget(_:)``.
public protocol MembershipCrypto: AnyObject {
    /// The certificate that this node presents now. ``chain(of:)`` returns its chain.
    var ownCertificate: CertificateFingerprint { get }

    /// The maximum number of bytes that ``seal(_:)`` adds to a message: key id, nonce and tag.
    var sealOverheadBytes: Int { get }

    /// The first 16 bytes of the SHA-256 digest of `bytes`.
    func digest(_ bytes: ArraySlice<UInt8>) -> Digest128

    /// Signs with the private key of one of this node's own certificates.
    ///
    /// After a renewal, the keys of the previous certificates, at least the last three, stay available if possible:
    /// each endorses its successor, and signs datagrams until every member knows about the renewal.
    ///
    /// - Parameters:
    ///   - message: the bytes to sign.
    ///   - certificate: ``ownCertificate`` or an earlier one.
    /// - Returns: at most 80 bytes, or nil if the key is not available any more.
    func sign(_ message: ArraySlice<UInt8>, as certificate: CertificateFingerprint) -> [UInt8]?

    /// Whether `signature` is the signature of `message` by the key of a known certificate; false for an unknown
    /// certificate.
    ///
    /// The result does not depend on revocation or expiry; ``certificate(_:)`` reports those.
    func verify(
        _ signature: ArraySlice<UInt8>,
        of message: ArraySlice<UInt8>,
        by certificate: CertificateFingerprint
    ) -> Bool

    /// The content of a known certificate, and whether it is trusted now; nil if it is not known.
    func certificate(_ fingerprint: CertificateFingerprint) -> CertificateFacts?

    /// Verifies a chain that another node sent, and stores it.
    ///
    /// - Parameter chain: the bytes that ``chain(of:)`` returned on the other node.
    /// - Returns: the facts of its leaf certificate; nil if the chain does not verify, or if the leaf is not the
    ///   certificate of a node.
    func learn(_ chain: ArraySlice<UInt8>) -> CertificateFacts?

    /// The bytes of a known chain, leaf certificate first, as they are sent to other nodes: at most
    /// ``MembershipLimits/chainBytes``.
    func chain(of fingerprint: CertificateFingerprint) -> [UInt8]?

    /// Removes a learned certificate that no member uses any more.
    func forget(_ fingerprint: CertificateFingerprint)

    /// Encrypts a message in place with the primary key of the ring (AEAD).
    func seal(_ message: inout [UInt8])

    /// Decrypts a datagram in place with the accepted key of the ring that it names.
    ///
    /// - Returns: false if the key is unknown or the tag is wrong; the bytes are then undefined.
    func open(_ datagram: inout [UInt8]) -> Bool

    /// The number of the key that a datagram names, if the ring does not have it. Anybody can write any number.
    func unknownKey(of datagram: [UInt8]) -> UInt32?
}

extension MembershipCrypto {
    /// An implementation without numbered keys knows none.
    public func unknownKey(of datagram: [UInt8]) -> UInt32? { nil }
}

/// The content of a node's verified certificate.
public struct CertificateFacts: Equatable, Sendable {
    /// Whether a certificate is trusted.
    public enum Standing: Equatable, Sendable {
        /// It chains to a trusted root and is not revoked. The caller checks its validity period.
        case trusted
        /// It, or a certificate of its chain, is on a revocation list.
        case revoked
        /// It does not chain to a root that is trusted now.
        case untrusted
    }

    /// Identifies the certificate.
    public var fingerprint: CertificateFingerprint
    /// The digest of its public key, which a renewal with the same key does not change.
    public var publicKey: Digest128
    /// The node that it belongs to.
    public var identity: NodeIdentity
    /// The accounts that the node may host and speak for.
    public var scope: AccountScope
    /// The beginning of its validity.
    public var notBefore: Timestamp
    /// The end of its validity: the earliest in its chain.
    public var notAfter: Timestamp
    /// Whether it is trusted now.
    public var standing: Standing

    /// Creates facts.
    public init(
        fingerprint: CertificateFingerprint,
        publicKey: Digest128,
        identity: NodeIdentity,
        scope: AccountScope,
        notBefore: Timestamp,
        notAfter: Timestamp,
        standing: Standing = .trusted
    ) {
        self.fingerprint = fingerprint
        self.publicKey = publicKey
        self.identity = identity
        self.scope = scope
        self.notBefore = notBefore
        self.notAfter = notAfter
        self.standing = standing
    }
}
