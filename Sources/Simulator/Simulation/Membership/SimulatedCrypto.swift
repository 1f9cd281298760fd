import EventModel
import Membership
import SansIO

/// Signatures and encryption that cost almost nothing, and cannot be forged within a world: keyed 64-bit checksums,
/// padded to the sizes of real signatures, so that the traffic is realistic.
///
/// Only the machine that has a certificate's key can compute its signatures, and an outsider has no key of the ring.
/// Datagrams stay readable, but nothing in a world uses that.
public final class SimulatedCrypto: MembershipCrypto {
    /// A P-256 signature in DER has at most 72 bytes.
    public static let signatureBytes = 72
    /// The size of a leaf and an intermediate certificate on P-256, in DER.
    public static let chainBytes = 1300

    /// Key id, nonce and tag.
    public let sealOverheadBytes = 1 + 12 + 16

    /// Accepts every signature and every encrypted datagram; tests use it to add a bug.
    public var believesEverything = false

    /// Signatures made or verified, which take most of the CPU time of real gossip.
    private(set) var signatureOperations: Int = 0

    /// The number of keys of former certificates that are kept.
    private static let formerKeys = 3

    private unowned let machine: Machine
    private let authority: SimulatedAuthority
    private let ring: SimulatedKeyRing
    private var known: [CertificateFingerprint: SimulatedCertificate] = [:]
    private var own: [CertificateFingerprint] = []
    private var sealed: UInt64 = 0

    /// Creates the crypto of a machine's process.
    ///
    /// - Parameters:
    ///   - machine: the machine whose certificate, revocations and authorities are used.
    ///   - authority: knows every certificate of the world.
    ///   - ring: the key ring of this machine; changing the object replaces a reload.
    public init(machine: Machine, authority: SimulatedAuthority, ring: SimulatedKeyRing) {
        self.machine = machine
        self.authority = authority
        self.ring = ring
        reload()
    }

    /// Starts to use the machine's certificate if it is new; the keys of the previous ones are kept.
    public func reload() {
        let fingerprint = authority.enter(machine.certificate)
        known[fingerprint] = machine.certificate
        guard own.last != fingerprint else { return }
        own = Array(own.suffix(Self.formerKeys)) + [fingerprint]
    }

    /// The certificate that this node presents now.
    public var ownCertificate: CertificateFingerprint { own[own.count - 1] }

    /// Two checksums of the bytes.
    public func digest(_ bytes: ArraySlice<UInt8>) -> Digest128 {
        Digest128(
            high: KeyedSum.of(bytes, key: 0x5BF0_3635_1A2C_77D1),
            low: KeyedSum.of(bytes, key: 0xC2B2_AE3D_27D4_EB4F)
        )
    }

    /// Signs with the key of one of the machine's last certificates.
    public func sign(_ message: ArraySlice<UInt8>, as certificate: CertificateFingerprint) -> [UInt8]? {
        guard own.contains(certificate), let secret = authority.secret(of: certificate) else { return nil }
        signatureOperations += 1
        return KeyedSum.padded(KeyedSum.of(message, key: secret), to: Self.signatureBytes)
    }

    /// Computes the signature again.
    public func verify(
        _ signature: ArraySlice<UInt8>,
        of message: ArraySlice<UInt8>,
        by certificate: CertificateFingerprint
    ) -> Bool {
        signatureOperations += 1
        if believesEverything { return true }
        guard known[certificate] != nil, let secret = authority.secret(of: certificate),
            signature.count == Self.signatureBytes
        else { return false }
        return KeyedSum.read(signature) == KeyedSum.of(message, key: secret)
    }

    /// The content of a known certificate, and whether this machine trusts it now.
    public func certificate(_ fingerprint: CertificateFingerprint) -> CertificateFacts? {
        known[fingerprint].flatMap { facts($0, fingerprint) }
    }

    /// Accepts a chain from another node if the machine trusts its authority.
    public func learn(_ chain: ArraySlice<UInt8>) -> CertificateFacts? {
        guard chain.count == Self.chainBytes, let certificate = authority.certificate(serial: KeyedSum.read(chain)),
            chain.elementsEqual(KeyedSum.padded(certificate.serial, to: Self.chainBytes)),
            machine.trustedAuthorities.contains(certificate.authority)
        else { return nil }
        let fingerprint = authority.enter(certificate)
        guard let facts = facts(certificate, fingerprint) else { return nil }
        known[fingerprint] = certificate
        return facts
    }

    /// The bytes of a known chain.
    public func chain(of fingerprint: CertificateFingerprint) -> [UInt8]? {
        known[fingerprint].map { KeyedSum.padded($0.serial, to: Self.chainBytes) }
    }

    /// Removes a learned certificate.
    public func forget(_ fingerprint: CertificateFingerprint) {
        if !own.contains(fingerprint) { known[fingerprint] = nil }
    }

    /// Appends key id, nonce and tag.
    public func seal(_ message: inout [UInt8]) {
        sealed += 1
        message.append(ring.primary)
        message.appendInteger(sealed)
        message.appendInteger(UInt32(machine.index))
        let tag = KeyedSum.of(message[...], key: ring.secret(ring.primary))
        message.appendInteger(tag)
        message.appendInteger(~tag)
    }

    /// Checks and removes what ``seal(_:)`` appends.
    public func open(_ datagram: inout [UInt8]) -> Bool {
        let count = datagram.count - sealOverheadBytes
        guard count >= 0, ring.accepted.contains(datagram[count]) else { return false }
        let tag = KeyedSum.of(datagram[..<(count + 13)], key: ring.secret(datagram[count]))
        guard believesEverything || KeyedSum.read(datagram[(count + 13)...]) == tag,
            believesEverything || KeyedSum.read(datagram[(count + 21)...]) == ~tag
        else {
            return false
        }
        datagram.removeLast(sealOverheadBytes)
        return true
    }

    private func facts(_ certificate: SimulatedCertificate, _ fingerprint: CertificateFingerprint) -> CertificateFacts?
    {
        guard let identity = certificate.identity.uris.lazy.compactMap({ NodeIdentity(uri: $0) }).first else {
            return nil
        }
        var standing = CertificateFacts.Standing.trusted
        if !machine.trustedAuthorities.contains(certificate.authority) { standing = .untrusted }
        if machine.revokedSerials.contains(certificate.serial) { standing = .revoked }
        return CertificateFacts(
            fingerprint: fingerprint,
            publicKey: Digest128(high: certificate.serial, low: certificate.authority),
            identity: identity,
            scope: AccountScope(certificate.identity, trustDomain: authority.trustDomain),
            notBefore: .zero,
            notAfter: authority.notAfter(certificate),
            standing: standing
        )
    }
}
