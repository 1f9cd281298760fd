import SansIO

/// A node's signed statement that it holds an edge's uplink, or does not hold it any more.
package struct AttachmentStatement: Equatable {
    static let tag: UInt8 = 0xC3
    static let formatVersion: UInt8 = 1
    /// Tag, version, trust domain, edge, the edge's certificate, the sponsor's certificate, number, flags.
    static let signedBytes = 67

    var domain: UInt64
    var edge: NodeKey
    /// The certificate of the edge's claim to which the statement refers.
    var certificate: CertificateFingerprint
    var signer: CertificateFingerprint
    /// Orders a sponsor's statements about an edge: the time of its clock in milliseconds, raised where necessary.
    /// Below 2^63; no node accepts a number that is more than 12 hours ahead of its own clock.
    var number: UInt64
    var isAttached: Bool

    /// The bytes that are signed.
    package var unsigned: [UInt8] {
        var bytes: [UInt8] = [Self.tag, Self.formatVersion]
        bytes.reserveCapacity(Self.signedBytes + MembershipLimits.signatureBytes)
        bytes.appendInteger(domain)
        bytes.append(edge.digest)
        bytes.append(certificate.digest)
        bytes.append(signer.digest)
        bytes.appendInteger(number)
        bytes.append(isAttached ? 1 as UInt8 : 0)
        return bytes
    }

    package init(
        domain: UInt64,
        edge: NodeKey,
        certificate: CertificateFingerprint,
        signer: CertificateFingerprint,
        number: UInt64,
        isAttached: Bool
    ) {
        self.domain = domain
        self.edge = edge
        self.certificate = certificate
        self.signer = signer
        self.number = number
        self.isAttached = isAttached
    }

    /// Decodes a signed statement; the signature is everything after the fixed fields.
    init?(_ bytes: [UInt8], _ range: Range<Int>) {
        var reader = ByteReader(bytes, range)
        guard range.count > Self.signedBytes, range.count <= Self.signedBytes + MembershipLimits.signatureBytes,
            reader.byte() == Self.tag, reader.byte() == Self.formatVersion, let domain = reader.integer(UInt64.self),
            let edge = reader.digest(), let certificate = reader.digest(), let signer = reader.digest(),
            let number = reader.integer(UInt64.self), number <= UInt64(Int64.max), let flags = reader.byte(), flags <= 1
        else { return nil }
        self.init(
            domain: domain,
            edge: NodeKey(edge),
            certificate: CertificateFingerprint(certificate),
            signer: CertificateFingerprint(signer),
            number: number,
            isAttached: flags == 1
        )
    }
}
