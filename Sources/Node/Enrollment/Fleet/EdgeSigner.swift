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
    /// The same without the lists, which change often.
    let anchors: String
    /// Whether the node's own certificate has moved to a newer root than the one that has signed the CA.
    package let isUnderFormerRoot: Bool
    /// Without the edge's own certificate.
    package let common: EdgeCredentials
    private let settings: NodeConfiguration.Enrollment
    private let verifier: ChainVerifier

    init(_ authority: EdgeAuthority, _ settings: NodeConfiguration.Enrollment, peers: CertificateStore) throws {
        let (own, roots, lists) = (authority.issuer.certificate, peers.authorities, peers.revocationLists)
        (self.authority, self.settings, verifier) = (authority, settings, try ChainVerifier(peers))
        authorityKey = EdgeSerial.keyID(own.publicKeyDER)
        trust = EdgeReport.digest(of: [own] + roots, lists: lists)
        anchors = EdgeReport.digest(of: [own] + roots, lists: [])
        let nodeRoots = roots.filter { peers.ownChain.last?.isSigned(by: $0) == true }
        isUnderFormerRoot =
            !nodeRoots.contains(where: own.isSigned)
            && roots.contains { root in own.isSigned(by: root) && nodeRoots.contains { root.notBefore <= $0.notBefore }
            }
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

    /// Whether an edge has the present roots and CA; nil if it is revoked, or has not told yet.
    package func trust(of record: EdgeRecord) -> EdgeTrust? {
        guard record.revoked == nil else { return nil }
        return isUnderFormerRoot ? .outdated : record.anchors.map { $0 == anchors ? .current : .outdated }
    }

    /// A new certificate of the CA needs new ones below it, even with the same key: nodes notice a changed chain only by its leaf.
    func needsCertificate(_ record: EdgeRecord, now: Timestamp) -> Bool {
        record.authority != authority.fingerprint || record.isDue(at: now, lifetime: settings.lifetime)
    }

    /// Revokes all certificates that an edge of this name has got until now, with whatever key.
    func revocation(of name: String, now: Timestamp) -> NameRevocation {
        NameRevocation(uri: uri(of: name), cutoff: now + (.zero - backdating))
    }

    package func uri(of name: String) -> String { authority.identity(of: name)?.uri ?? "" }

    /// The record of a new edge, with its first certificate. That begins after `cutoff`, the last ``NameRevocation`` of the name.
    package func enroll(_ edge: EdgeInvitation, _ request: SigningRequest, now: Timestamp, cutoff: Timestamp? = nil)
        throws
        -> EdgeRecord
    {
        let key = EdgeSerial.keyID(request.publicKeyDER)
        let record = EdgeRecord(uri: uri(of: edge.name), dnsNames: edge.dnsNames, key: key)
        return try issue(record, request, now: now, cutoff: cutoff)
    }

    /// The record that a certificate of this CA implies. A cell that was restored from a backup may have none, or an earlier one.
    func recover(_ known: EdgeRecord?, from leaf: X509Certificate) -> EdgeRecord? {
        guard let serial = EdgeSerial(leaf.serial), let uri = leaf.identity.uris.first,
            leaf.isSigned(by: authority.issuer.certificate)
        else { return known }
        // A record has plain names, because the next CA may have other ranges.
        let names = leaf.identity.dnsNames.map { $0.replacing(#/^(\d{12})\.\d{1,11}(?=\.account\.)/#) { $0.1 } }
        let presented = EdgeRecord(uri: uri, dnsNames: names, key: serial.key)
        var record = known ?? presented
        // The accounts of a key only become fewer.
        let accounts = Set(presented.accounts)
        record.release { !accounts.contains($0.description) }
        if leaf.notAfter.milliseconds > record.expires, !record.serials.contains(serial) {
            record.note(leaf, issued: leaf.notBefore + backdating)
        }
        return record
    }

    /// The record with a new certificate if one is due, and otherwise as it is.
    func renew(_ known: EdgeRecord, _ request: SigningRequest, now: Timestamp, cutoff: Timestamp? = nil) throws
        -> EdgeRecord
    {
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
        } else if !needsCertificate(known, now: now) {
            return known
        }
        return try issue(record, request, now: now, cutoff: cutoff)
    }

    /// Refuses an edge of an earlier release that would not find its accounts in its certificate, and so could not start.
    func checkRelease(of request: EnrollmentRequest, accounts: [String]) throws {
        let ranged = accounts.first { AccountID($0).flatMap(authority.coverage.rangeName) != nil }
        guard let ranged, request.readsRanges != true else { return }
        throw JoinFailure(
            "upgrade the edge: its release cannot use account \(ranged), which is in a range of the edge CA"
        )
    }

    /// Whether all valid certificates of an edge are from this CA.
    package func canRevokeAll(of record: EdgeRecord, now: Timestamp) -> Bool {
        (hasIssuedLatest(of: record) ? record.formerAuthorityUntil ?? 0 : record.expires) < now.milliseconds
    }

    private func hasIssuedLatest(of record: EdgeRecord) -> Bool { latest(of: record) != nil }

    /// The latest certificate of an edge, if it is from this CA.
    func latest(of record: EdgeRecord) -> X509Certificate? {
        let leaf = (try? X509Certificate.parse(record.certificate, name: record.uri))?.first
        return leaf?.isSigned(by: authority.issuer.certificate) == true ? leaf : nil
    }

    /// For edges whose clocks are behind.
    private var backdating: Duration { min(.seconds(3_600), settings.lifetime / 20) }

    private func issue(_ known: EdgeRecord, _ request: SigningRequest, now: Timestamp, cutoff: Timestamp?) throws
        -> EdgeRecord
    {
        let start = max(now + (.zero - backdating), cutoff.map { $0 + .seconds(1) } ?? .zero)
        guard start <= now + .seconds(1) else {
            throw JoinFailure(
                "the name was revoked while the clock was ahead; correct the clock, or choose another name"
            )
        }
        var names = known.names
        names.dnsNames = names.dnsNames.map {
            AccountID($0.prefix { $0 != "." }).flatMap(authority.coverage.rangeName) ?? $0
        }
        let leaf = try authority.issuer.issue(
            to: request,
            commonName: NodeIdentity(uri: known.uri)?.node ?? "",
            names: names,
            serial: EdgeSerial(key: known.key, issued: now, lifetime: settings.lifetime).bytes,
            validity: start...(now + settings.lifetime)
        )
        do throws(TLSError) {
            _ = try verifier.verify([leaf, authority.issuer.certificate], usage: .client, now: max(now, start))
        } catch {
            guard error.code == .nameConstraint else {
                throw JoinFailure("nodes would refuse the certificate: \(error)")
            }
            let names = ([known.uri] + known.dnsNames).joined(separator: ", ")
            throw JoinFailure("the name constraints of the edge CA do not permit all of \(names)")
        }
        var record = known
        record.note(leaf, issued: now)
        record.authority = authority.fingerprint
        return record
    }
}

/// Whether an edge has the present roots and edge CA of the cell that has enrolled it.
package enum EdgeTrust: String, Codable, Sendable {
    case current, outdated
}
