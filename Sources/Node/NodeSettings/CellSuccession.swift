import EventModel
import Foundation
import Membership
import SansIO
import TLS

/// A cell's signed statement of its incarnation and of where it is. Any node can verify it, so any node may pass it on.
///
/// A promotion makes the first one of an incarnation. The leader signs it anew when its addresses change or its certificate ends. A
/// cell that was never promoted signs one for ``Incarnation/first``, which only announces its standby addresses.
package struct CellSuccession: Codable, Equatable, Sendable {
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
    private var signature: Data?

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

    /// The succession for a promotion of this node, signed with its certificate for peers if it has one.
    package init(promoting node: NodeConfiguration, to incarnation: Incarnation, now: Timestamp) throws {
        let peers = node.cluster?.peers
        let own = NodeEndpoint(
            host: peers?.advertiseHost ?? peers?.listener?.host ?? "",
            port: UInt16(clamping: peers?.advertisePort ?? peers?.listener?.port ?? 0)
        )
        self.init(cell: node.cell, incarnation: incarnation, time: now, addresses: [own])
        guard let peers else { return }
        self = try signed(by: CertificateStore(files: peers.certificateFiles, policy: peers.certificatePolicy))
    }

    /// Nil if the bytes are malformed. It does not verify the signature.
    package init?(bytes: [UInt8]) {
        guard let value = try? JSONDecoder().decode(Self.self, from: Data(bytes)) else { return nil }
        self = value
    }

    package var bytes: [UInt8] {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        return (try? encoder.encode(self)).map { [UInt8]($0) } ?? []
    }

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

    /// The certificates of the signer, leaf first.
    package var signer: [X509Certificate] {
        chain.flatMap { try? X509Certificate.parse($0, name: "a succession") } ?? []
    }

    /// No field contains a space or a line break. The first line keeps it apart from all else that the key signs.
    private var signedBytes: [UInt8] {
        let lists = [addresses, standby].map { $0.joined(separator: " ") }
        return Array((["busbar succession 1", cell, "\(incarnation)", "\(time)"] + lists).joined(separator: "\n").utf8)
    }

    /// The same for the cell in a node's certificate, with the signature of its key.
    package func signed(by certificates: CertificateStore) throws -> CellSuccession {
        let signer = try NodeSigner(anyKeyOf: certificates)
        guard let node = signer.chain.first?.identity.uris.first.flatMap(NodeIdentity.init(uri:)) else {
            throw JoinFailure("the certificate of peers names no node")
        }
        var signed = self
        (signed.cell, signed.chain) = (CellIdentity(of: node).description, signer.chain.map(\.pem).joined())
        signed.signature = Data(try signer.sign(signed.signedBytes))
        return signed
    }

    /// Throws unless a node of the cell itself has signed it, with a certificate that is valid now.
    ///
    /// An expired certificate does not count, because revocation lists drop it.
    package func verify(with verifier: ChainVerifier, trustDomain: String, now: Timestamp) throws {
        let refusal = "the succession of \(cell.prefix(320).debugDescription)"
        guard bytes.count <= Self.maximumBytes, max(addresses.count, standby.count) <= Self.maximumAddresses,
            (addresses + standby).allSatisfy(Self.isAddress), incarnation.epoch > 0 || incarnation == .first, time >= 0
        else { throw JoinFailure("\(refusal) is malformed") }
        // With these bounds, there is always a later one.
        guard time <= (now + Self.toleratedSkew).milliseconds, incarnation.epoch <= UInt64(clamping: now.seconds) else {
            throw JoinFailure("\(refusal) is from the future; check the clocks")
        }
        let verified: ChainVerifier.Chain
        do {
            verified = try verifier.verify(signer, usage: .client, now: now)
        } catch {
            throw JoinFailure("\(refusal) has no valid certificate: \(error)")
        }
        guard let node = NodeIdentity(verified.identity, trustDomain: trustDomain), CellIdentity(of: node) == identity,
            let signature, verified.leaf.verifies(signature, withAnyKeyOf: signedBytes)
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
