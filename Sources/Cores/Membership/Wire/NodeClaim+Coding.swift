import EventModel
import SansIO

/// The bytes of a claim. They start with a tag, the version of the format, the trust domain and the fixed fields, so
/// that a claim that is not new can be dropped after reading those. The signature over everything before it comes last.
///
/// Extensions follow the endorsement (kind, 2 bytes of length, content); those of unknown kinds are skipped. The first
/// release of the format reads no extensions: of a node with a long list of accounts, it knows only those in the claim
/// itself.
extension NodeClaim {
    static let tag: UInt8 = 0xC1
    static let endorsementTag: UInt8 = 0xC4
    static let formatVersion: UInt8 = 1

    /// The fixed fields of a claim.
    struct Head: Equatable {
        var domain: UInt64
        var node: NodeKey
        var life: Life
        var incarnation: UInt64
        var epoch: UInt64
        var certificate: CertificateFingerprint
    }

    /// The positions of the parts of a signed claim.
    struct Layout {
        var head: Head
        var signed: Range<Int>
        var signature: Range<Int>
        var body: Range<Int>
    }

    /// The bytes that are signed.
    func unsigned(domain: UInt64) -> [UInt8] {
        var bytes: [UInt8] = []
        let accounts = description.accounts.prefix(MembershipLimits.accountsPerClaim)
        bytes.reserveCapacity(256 + accounts.count * AccountListName.accountBytes + MembershipLimits.signatureBytes)
        bytes.append(Self.tag)
        bytes.append(Self.formatVersion)
        bytes.appendInteger(domain)
        bytes.append(node.digest)
        bytes.append(life.rawValue)
        bytes.appendInteger(incarnation)
        bytes.appendInteger(epoch)
        bytes.append(certificate.digest)
        bytes.appendShort(identity.authority.utf8)
        bytes.appendShort(identity.cell.utf8)
        bytes.appendShort(identity.node.utf8)
        for endpoint in [description.gossip, description.peer] {
            bytes.appendShort(endpoint.host.utf8)
            bytes.appendInteger(endpoint.port)
        }
        bytes.append(description.role.rawValue)
        bytes.append(description.pressure)
        bytes.appendShort(description.version.utf8)
        bytes.appendInteger(UInt16(truncatingIfNeeded: accounts.count))
        for account in accounts { bytes.append(account) }
        bytes.append(UInt8(truncatingIfNeeded: description.sponsors.count))
        for sponsor in description.sponsors { bytes.append(sponsor.digest) }
        if let endorsement {
            bytes.append(1 as UInt8)
            bytes.append(endorsement.previous.digest)
            bytes.appendShort(endorsement.signature)
        } else {
            bytes.append(0 as UInt8)
        }
        if let accountList {
            bytes.append(AccountListName.extensionKind)
            bytes.appendInteger(UInt16(AccountListName.bytes))
            bytes.append(accountList)
        }
        return bytes
    }

    /// The bytes that a previous certificate signs to endorse the next one.
    static func endorsedBytes(
        domain: UInt64,
        node: NodeKey,
        previous: CertificateFingerprint,
        next: CertificateFingerprint
    ) -> [UInt8] {
        var bytes: [UInt8] = [endorsementTag, formatVersion]
        bytes.appendInteger(domain)
        bytes.append(node.digest)
        bytes.append(previous.digest)
        bytes.append(next.digest)
        return bytes
    }

    /// Reads the fixed fields; nil if the bytes are not a signed claim of this version.
    static func layout(_ bytes: [UInt8], _ range: Range<Int>) -> Layout? {
        guard range.count <= MembershipLimits.claimBytes, range.count > 1,
            let signatureCount = bytes[range].last.map(Int.init), signatureCount <= MembershipLimits.signatureBytes
        else { return nil }
        let signatureStart = range.upperBound - 1 - signatureCount
        guard signatureStart > range.lowerBound else { return nil }
        var reader = ByteReader(bytes, range.lowerBound..<signatureStart)
        guard reader.byte() == tag, reader.byte() == formatVersion,
            let domain = reader.integer(UInt64.self), let node = reader.digest(),
            let life = reader.byte().flatMap(Life.init(rawValue:)),
            let incarnation = reader.integer(UInt64.self), let epoch = reader.integer(UInt64.self),
            let certificate = reader.digest()
        else { return nil }
        return Layout(
            head: Head(
                domain: domain,
                node: NodeKey(node),
                life: life,
                incarnation: incarnation,
                epoch: epoch,
                certificate: CertificateFingerprint(certificate)
            ),
            signed: range.lowerBound..<signatureStart,
            signature: signatureStart..<(range.upperBound - 1),
            body: reader.position..<signatureStart
        )
    }

    /// Reads the rest of a claim; nil if it is malformed. Bytes after the known fields belong to later versions of the
    /// software: they are passed on but not read.
    init?(_ layout: Layout, in bytes: [UInt8]) {
        var reader = ByteReader(bytes, layout.body)
        guard let authority = reader.text(limit: 253), let cell = reader.text(limit: 64),
            let name = reader.text(limit: 64),
            let identity = NodeIdentity(authority: authority, cell: cell, node: name),
            let description = Self.description(&reader),
            let hasEndorsement = reader.byte(), hasEndorsement <= 1
        else { return nil }
        node = layout.head.node
        self.identity = identity
        life = layout.head.life
        incarnation = layout.head.incarnation
        epoch = layout.head.epoch
        certificate = layout.head.certificate
        self.description = description
        endorsement = nil
        accountList = nil
        if hasEndorsement == 1 {
            guard let previous = reader.digest(), let signature = reader.short(),
                signature.count <= MembershipLimits.signatureBytes
            else { return nil }
            endorsement = Endorsement(previous: CertificateFingerprint(previous), signature: Array(bytes[signature]))
        }
        readExtensions(&reader)
    }

    /// Reads the known extensions. Anything unreadable belongs to later versions.
    private mutating func readExtensions(_ reader: inout ByteReader) {
        while let kind = reader.byte(), let count = reader.integer(UInt16.self), let range = reader.range(Int(count)) {
            guard kind == AccountListName.extensionKind, accountList == nil else { continue }
            var content = ByteReader(reader.bytes, range)
            accountList = content.accountListName()
        }
    }

    private static func description(_ reader: inout ByteReader) -> NodeDescription? {
        guard let gossip = endpoint(&reader), let peer = endpoint(&reader),
            let role = reader.byte().flatMap(NodeDescription.Role.init(rawValue:)), let pressure = reader.byte(),
            let version = reader.text(limit: MembershipLimits.versionBytes),
            let accountCount = reader.integer(UInt16.self), accountCount <= MembershipLimits.accountsPerClaim
        else { return nil }
        var accounts: [AccountID] = []
        accounts.reserveCapacity(Int(accountCount))
        for _ in 0..<accountCount {
            guard let account = reader.account() else { return nil }
            if let last = accounts.last, last >= account { return nil }
            accounts.append(account)
        }
        guard let sponsorCount = reader.byte(), sponsorCount <= MembershipLimits.sponsors else { return nil }
        var sponsors: [NodeKey] = []
        for _ in 0..<sponsorCount {
            guard let sponsor = reader.digest() else { return nil }
            sponsors.append(NodeKey(sponsor))
        }
        var description = NodeDescription(gossip: gossip, peer: peer, role: role, pressure: pressure, version: version)
        description.accounts = accounts
        description.sponsors = sponsors
        return description
    }

    private static func endpoint(_ reader: inout ByteReader) -> NodeEndpoint? {
        guard let host = reader.text(limit: MembershipLimits.hostBytes), !host.isEmpty,
            let port = reader.integer(UInt16.self), port > 0
        else { return nil }
        return NodeEndpoint(host: host, port: port)
    }
}
