import Certificates
import EventModel
import JSONRecords
import Membership
import SansIO

/// A cell's signed statement of its incarnation and of where it is. Any node can verify it, so any node may pass it on.
///
/// A promotion makes the first one of an incarnation. The leader signs it anew when its addresses change or its certificate ends. A
/// cell that was never promoted signs one for ``Incarnation/first``, which announces its names and standby addresses, and
/// its addresses only after an operator has changed one.
package struct CellSuccession: JSONRecord, Equatable, Sendable {
    /// `authority/cell`; only the name for a node without peers.
    package private(set) var cell: String
    package private(set) var incarnation: Incarnation
    /// When it was made, in milliseconds since 1970.
    package private(set) var time: Int64
    /// The peer listeners of the cell, as `host:port`.
    package private(set) var addresses: [String]
    /// Where the peer listener will be after the next promotion, as `host:port`.
    package private(set) var standby: [String]
    /// The signer's certificates as PEM text. Nil for a node without peers.
    private var chain: String?
    /// In Base64.
    private var signature: String?

    package static let maximumAddresses: Int = 16
    private static let maximumBytes: Int = 96 << 10
    /// As much as certificates are backdated.
    package static let toleratedSkew: Duration = .seconds(3_600)

    /// Creates one without a signature.
    package init(
        cell: String,
        incarnation: Incarnation,
        time: Timestamp,
        addresses: [NodeEndpoint] = [],
        standby: [NodeEndpoint] = []
    ) {
        (self.cell, self.incarnation, self.time) = (cell, incarnation, time.milliseconds)
        (self.addresses, self.standby) = (Self.texts(addresses), Self.texts(standby))
    }

    /// Nil if the bytes are malformed. It does not verify the signature.
    package init?(bytes: [UInt8]) { self.init(json: bytes) }

    package var bytes: [UInt8] { jsonBytes }

    /// Leaves out what nobody can dial.
    private static func texts(_ endpoints: [NodeEndpoint]) -> [String] {
        let usable = endpoints.filter { !["0.0.0.0", "::"].contains($0.host) }.map(\.description).filter(isAddress)
        return Array(usable.prefix(maximumAddresses))
    }

    private static func isAddress(_ text: String) -> Bool { text.utf8.count <= 300 && NodeEndpoint(text: text) != nil }

    /// The addresses, and then the standby addresses.
    package var endpoints: [NodeEndpoint] { (addresses + standby).compactMap(NodeEndpoint.init(text:)) }

    /// Nil for a node without peers.
    package var identity: CellIdentity? {
        let parts = cell.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
        return parts.count == 2 ? CellIdentity(authority: parts[0], cell: parts[1]) : nil
    }

    /// Whether the cell may have left the addresses at which others have known it.
    package var isRelocated: Bool { incarnation > .first || !addresses.isEmpty }

    /// Whether it was signed with this certificate. Nothing is verified.
    func isSigned(with leaf: Certificate) -> Bool { chain?.utf8.starts(with: leaf.pem.utf8) == true }

    /// No field contains a space or a line break. The first line keeps it apart from all else that the key signs.
    private var signedBytes: [UInt8] {
        let lists = [addresses, standby].map { $0.joined(separator: " ") }
        return Array((["busbar succession 1", cell, "\(incarnation)", "\(time)"] + lists).joined(separator: "\n").utf8)
    }

    /// The same for the cell in a node's certificate, with the signature of its key.
    package func signed(by trust: any TrustStorePort) throws -> CellSuccession {
        guard let node = trust.ownChain.first?.identity.uris.first.flatMap(NodeIdentity.init(uri:)) else {
            throw JoinFailure("the certificate of peers names no node")
        }
        var signed: CellSuccession = self
        signed.cell = CellIdentity(of: node).description
        let signature: NodeSignature = try trust.sign(signed.signedBytes)
        signed.chain = signature.chain.map(\.pem).joined()
        signed.signature = Base64.encode(signature.bytes)
        return signed
    }

    /// Throws unless a node of the cell itself has signed it, with a certificate that is valid now.
    ///
    /// An expired certificate does not count, because revocation lists drop it.
    package func verify(
        with trust: any TrustStorePort,
        certificates: any CertificatePort,
        trustDomain: String,
        now: Timestamp
    ) throws {
        let refusal = "the succession of \(cell.prefix(320).debugDescription)"
        guard bytes.count <= Self.maximumBytes, max(addresses.count, standby.count) <= Self.maximumAddresses,
            (addresses + standby).allSatisfy(Self.isAddress), incarnation.epoch > 0 || incarnation == .first, time >= 0
        else { throw JoinFailure("\(refusal) is malformed") }
        // With these bounds, there is always a later one.
        guard time <= (now + Self.toleratedSkew).milliseconds, incarnation.epoch <= UInt64(clamping: now.seconds) else {
            throw JoinFailure("\(refusal) is from the future; check the clocks")
        }
        let signer: [Certificate]
        do {
            signer = try certificates.certificates(in: chain ?? "", name: "a succession")
            try trust.verify(signer, now: now)
        } catch {
            throw JoinFailure("\(refusal) has no valid certificate: \(error)")
        }
        let encoded: [UInt8] = Array((signature ?? "").utf8)
        guard let node = NodeIdentity(signer[0].identity, trustDomain: trustDomain), CellIdentity(of: node) == identity,
            let decoded = Base64.decode(encoded.span), certificates.verifies(decoded, of: signedBytes, by: signer[0])
        else { throw JoinFailure("\(refusal) is not signed by a node of that cell") }
    }

    /// Orders the successions of one cell.
    package struct Version: Codable, Comparable, Sendable {
        var incarnation: Incarnation
        var time: Int64

        package static func < (left: Version, right: Version) -> Bool {
            (left.incarnation, left.time) < (right.incarnation, right.time)
        }
    }

    package var version: Version { Version(incarnation: incarnation, time: time) }
}
