import EventModel
import SansIO

/// The row of a node, since format 4.
private struct NodeRow: JSONRecord {
    var cell: String
    var node: String
    var peer: IssuedCertificate
    var api: IssuedCertificate?
    var hosts: [String]
    var endings: [Enrollee.Ending]
    var revoked: Int64?
    var enrolled: Int64?
}

/// The row of an edge, since format 4.
private struct EdgeRow: JSONRecord {
    var uri: String
    var dnsNames: [String]
    var key: String
    var certificate: String
    var fingerprint: String
    var issued: Int64
    /// A row of format 4 may lack it, and it is then read from the certificate.
    var start: Int64?
    var expires: Int64
    var serials: [EdgeSerial]
    var formerAuthorityUntil: Int64?
    var authority: String?
    var anchors: String?
    var revoked: Int64?
    var contact: EdgeContact?
    var skew: Int64?
}

extension Enrollee {
    static func prefix(of role: AuthorityKind) -> String { role == .edge ? "edge/" : "enrolled-node/" }

    /// Nil for a malformed row.
    init?(nodeRow bytes: [UInt8], trustDomain: String) {
        guard let row = NodeRow(json: bytes),
            let identity = NodeIdentity(authority: trustDomain, cell: row.cell, node: row.node)
        else { return nil }
        self.init(role: .node, identity: identity, peer: row.peer, api: row.api, hosts: row.hosts)
        endings = row.endings
        revoked = row.revoked
        enrolled = row.enrolled
    }

    /// Nil for a malformed row.
    init?(edgeRow bytes: [UInt8], certificates: any CertificatePort) throws {
        guard let row = EdgeRow(json: bytes), let identity = NodeIdentity(uri: row.uri) else { return nil }
        let latest: IssuedCertificate = IssuedCertificate(
            key: row.key,
            pem: row.certificate,
            fingerprint: row.fingerprint,
            serial: row.serials.last,
            start: try row.start
                ?? certificates.certificates(in: row.certificate, name: row.uri)[0].notBefore.milliseconds,
            end: row.expires,
            authority: row.authority ?? ""
        )
        self.init(role: .edge, identity: identity, peer: latest, ownNames: row.dnsNames, revoked: row.revoked)
        issued = row.issued
        serials = row.serials
        formerAuthorityUntil = row.formerAuthorityUntil
        anchors = row.anchors
        contact = row.contact
        skew = row.skew
    }

    var row: [UInt8] {
        guard role == .edge else {
            return NodeRow(
                cell: cell,
                node: node,
                peer: peer,
                api: api,
                hosts: hosts,
                endings: endings,
                revoked: revoked,
                enrolled: enrolled
            )
            .jsonBytes
        }
        return EdgeRow(
            uri: uri,
            dnsNames: ownNames,
            key: peer.key,
            certificate: peer.pem,
            fingerprint: peer.fingerprint,
            issued: issued,
            start: peer.start,
            expires: peer.end,
            serials: serials,
            formerAuthorityUntil: formerAuthorityUntil,
            authority: peer.authority.isEmpty ? nil : peer.authority,
            anchors: anchors,
            revoked: revoked,
            contact: contact,
            skew: skew
        ).jsonBytes
    }
}
