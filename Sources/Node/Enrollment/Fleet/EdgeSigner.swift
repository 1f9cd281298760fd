import EventModel
import NodeSettings
import SansIO
import TLS

/// Issues and renews the certificates of edges, with the CA and the trust that the node had when the signer was made.
package struct EdgeSigner: Sendable {
    package let authority: EdgeAuthority
    /// See ``EdgeSerial/keyID(_:)``.
    let authorityKey: String
    /// What an edge that is up to date has as ``EdgeReport/trust``.
    let trust: String
    /// Without the edge's own certificate.
    package let common: EdgeCredentials
    private let settings: NodeConfiguration.Enrollment
    private let verifier: ChainVerifier

    init(_ authority: EdgeAuthority, _ settings: NodeConfiguration.Enrollment, peers: CertificateStore) throws {
        let (own, roots, lists) = (authority.issuer.certificate, peers.authorities, peers.revocationLists)
        (self.authority, self.settings, verifier) = (authority, settings, try ChainVerifier(peers))
        authorityKey = EdgeSerial.keyID(own.publicKeyDER)
        trust = EdgeReport.digest(of: [own] + roots, lists: lists)
        common = EdgeCredentials(
            chain: own.pem,
            roots: roots.map(\.pem).joined(),
            revocationLists: lists.map(\.pem).joined()
        )
    }

    func credentials(for record: EdgeRecord) -> EdgeCredentials {
        EdgeCredentials(
            chain: record.certificate + common.chain,
            roots: common.roots,
            revocationLists: common.revocationLists
        )
    }

    /// The record of a new edge, with its first certificate.
    package func enroll(_ edge: EdgeInvitation, _ request: SigningRequest, now: Timestamp) throws -> EdgeRecord {
        let uri = authority.identity(of: edge.name)?.uri ?? ""
        let record = EdgeRecord(uri: uri, dnsNames: edge.dnsNames, key: EdgeSerial.keyID(request.publicKeyDER))
        return try issue(record, request, now: now)
    }

    /// The record that a certificate of this CA implies. A cell that was restored from a backup may have none, or an earlier one.
    func recover(_ known: EdgeRecord?, from leaf: X509Certificate) -> EdgeRecord? {
        guard leaf.notAfter.milliseconds > known?.expires ?? 0, let serial = EdgeSerial(leaf.serial),
            known?.serials.contains(serial) != true, let uri = leaf.identity.uris.first,
            leaf.isSigned(by: authority.issuer.certificate)
        else { return known }
        var record = known ?? EdgeRecord(uri: uri, dnsNames: leaf.identity.dnsNames, key: serial.key)
        record.note(leaf, issued: leaf.notBefore + backdating)
        return record
    }

    /// The record with a new certificate if one is due, and otherwise as it is.
    func renew(_ known: EdgeRecord, _ request: SigningRequest, now: Timestamp) throws -> EdgeRecord {
        let end = Timestamp(milliseconds: known.expires)
        guard now <= end + settings.grace else {
            throw JoinFailure(
                "the certificate expired at \(CivilTime(end).iso8601), longer ago than enrollment.graceDays; "
                    + "revoke the edge, and enroll it with a new token"
            )
        }
        var record = known
        if !hasIssuedLatest(of: known) {
            record.formerAuthorityUntil = known.expires
        } else if !known.isDue(at: now, lifetime: settings.lifetime) {
            return known
        }
        return try issue(record, request, now: now)
    }

    /// Whether all valid certificates of an edge are from this CA.
    package func canRevokeAll(of record: EdgeRecord, now: Timestamp) -> Bool {
        (hasIssuedLatest(of: record) ? record.formerAuthorityUntil ?? 0 : record.expires) < now.milliseconds
    }

    private func hasIssuedLatest(of record: EdgeRecord) -> Bool {
        (try? X509Certificate.parse(record.certificate, name: record.uri))?.first?.isSigned(
            by: authority.issuer.certificate
        ) == true
    }

    /// For edges whose clocks are behind.
    private var backdating: Duration { min(.seconds(3_600), settings.lifetime / 20) }

    private func issue(_ known: EdgeRecord, _ request: SigningRequest, now: Timestamp) throws -> EdgeRecord {
        let leaf = try authority.issuer.issue(
            to: request,
            commonName: NodeIdentity(uri: known.uri)?.node ?? "",
            names: known.names,
            serial: EdgeSerial(key: known.key, issued: now, lifetime: settings.lifetime).bytes,
            validity: (now + (.zero - backdating))...(now + settings.lifetime)
        )
        do throws(TLSError) {
            _ = try verifier.verify([leaf, authority.issuer.certificate], usage: .client, now: now)
        } catch {
            guard error.code == .nameConstraint else {
                throw JoinFailure("nodes would refuse the certificate: \(error)")
            }
            let names = ([known.uri] + known.dnsNames).joined(separator: ", ")
            throw JoinFailure("the name constraints of the edge CA do not permit all of \(names)")
        }
        var record = known
        record.note(leaf, issued: now)
        return record
    }
}
