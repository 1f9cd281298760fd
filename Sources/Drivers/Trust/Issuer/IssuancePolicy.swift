import EventModel
import SansIO

/// What a machine asks for when it enrolls. The caller has checked that its token or credential gives it these names.
struct Application {
    var role: AuthorityKind
    var cell: String
    var node: String
    var peer: CertificateRequest
    /// Nil if it needs no certificate for listeners.
    var api: CertificateRequest?
    var hosts: [String] = []
    /// See ``Enrollee/ownNames``.
    var ownNames: [String] = []

    var id: String { Enrollee.id(role, cell: cell, node: node) }
}

/// The refusal of a machine that is revoked.
struct RevokedEnrollee: Error, CustomStringConvertible {
    let record: Enrollee

    var description: String {
        record.role == .edge
            ? "the key of \(record.node) is revoked; enroll the edge with a new token"
            : "\(record.node) is revoked; it must join again with new keys and a new token"
    }
}

/// Decides which certificates a node or an edge gets, at one moment.
///
/// A request chooses no name. The URI, the hosts and an edge's accounts are those of the record for its key, or of a certificate that
/// the CA has issued for that key. A node's accounts are those of its cell.
struct IssuancePolicy {
    let signer: Signer
    let revocations: AuthorityRevocations
    let trust: any TrustStorePort
    let grace: Duration
    /// When the issuer has read its registry. It knows all certificates that were issued later.
    let loaded: Timestamp
    let now: Timestamp

    /// How long a certificate outlives the end of its coverage. Connections and gossip move to the next one meanwhile.
    static let overlap: Duration = .seconds(90)

    /// Returns the identity of the applicant, if it can be enrolled.
    func check(_ application: Application, known: Enrollee?) throws -> NodeIdentity {
        precondition(application.role == signer.kind, "each role has its own CA")
        let keys: [String] = [application.peer.keyID] + [application.api?.keyID].compactMap { $0 }
        guard Set(keys).count == keys.count else { throw JoinFailure("the node needs two different keys") }
        guard !keys.contains(where: revocations.lists), known?.revoked == nil || known?.peer.key != keys[0] else {
            throw JoinFailure(
                signer.kind == .edge
                    ? "the key of \(application.node) is revoked; enroll the edge with a new token"
                    : "the keys of \(application.node) are revoked; delete them, and join with a new token"
            )
        }
        if let known, known.peer.key == keys[0], revocations.bars(known.peer, of: known.identity) {
            throw RevokedEnrollee(record: known)
        }
        if application.api != nil { try signer.check(hosts: application.hosts) }
        return try signer.identity(cell: application.cell, node: application.node)
    }

    /// A record with another key must be revoked before. `names` are those of a node's cell, and nil for an edge.
    func enroll(_ application: Application, known: Enrollee?, names: [String]?) throws -> Enrollee {
        let identity: NodeIdentity = try check(application, known: known)
        var former: Enrollee? = known?.revoked == nil ? known : nil
        guard former == nil || former?.peer.key == application.peer.keyID else {
            throw JoinFailure("\(application.node) is enrolled already")
        }
        if let names {
            former = try former.map { try noteExcess($0, over: names) }
        } else if let former {
            guard former.ownNames == application.ownNames else {
                throw JoinFailure("\(former.node) is enrolled with other accounts; revoke it first")
            }
            if now < signer.due(former.peer, now: now) { return former }
        }
        let start: Timestamp = start(of: identity, after: former)
        guard start <= now + .seconds(2) else {
            throw JoinFailure(
                "the name was revoked while the clock was ahead; correct the clock, or choose another name"
            )
        }
        var record: Enrollee =
            former
            ?? Enrollee(role: signer.kind, identity: identity, peer: IssuedCertificate(key: application.peer.keyID))
        record.ownNames = application.ownNames
        try issue(&record, to: application.peer, names: names, start: start)
        guard let api = application.api else { return record }
        record.hosts = application.hosts
        record.api = issued(try signer.api(identity.node, api, hosts: record.hosts, now: now))
        return record
    }

    /// The record of the machine that has made a request, with the certificates that it shows if they are news. A cell has no record
    /// of its first node, and may have none or an earlier one after a restore. `adopt` gets a node's names that are news too.
    func recognize(_ proof: RenewalProof, known: Enrollee?, adopt: ([String]) -> Void) throws -> Enrollee {
        let node: NodeIdentity = try signer.identity(cell: proof.cell, node: proof.node)
        let leaf: Certificate? = proof.peer.leaf(of: signer).flatMap { $0.identity.uris == [node.uri] ? $0 : nil }
        let isKnown: Bool = known?.peer.key == proof.peer.key
        var record: Enrollee = try known.flatMap { isKnown ? $0 : nil } ?? stranger(node, leaf, proof, known: known)
        guard record.revoked == nil, !revocations.bars(record.peer, of: record.identity) else {
            throw RevokedEnrollee(record: record)
        }
        let shown: IssuedCertificate? = leaf.map { IssuedCertificate($0, authority: proof.peer.authority) }
        let isNews: Bool = !isKnown || shown.map { $0.start > record.peer.start } == true
        if let shown, (shown.start, shown.end) > (record.peer.start, record.peer.end), shown.start <= now.milliseconds {
            record.note(shown, issued: Timestamp(milliseconds: shown.start) + signer.backdating)
        }
        guard now <= Timestamp(milliseconds: max(record.peer.end, shown?.end ?? 0)) + grace else {
            let end: String = CivilTime(Timestamp(milliseconds: record.peer.end)).iso8601
            let advice: String = record.role == .edge ? "revoke the edge, and enroll it with a new token" : "join again"
            throw JoinFailure("the certificate expired at \(end), longer ago than enrollment.graceDays; \(advice)")
        }
        guard let leaf else { return record }
        if record.role == .edge {
            // The accounts of a key only become fewer.
            let covered: Set<AccountID> = Set(leaf.identity.dnsNames.compactMap(Enrollee.account(in:)))
            record.release { !covered.contains($0) }
        } else if isNews, record.endings.isEmpty, revocations.cutoff(of: node.uri).map({ $0 < leaf.notBefore }) ?? true
        {
            adopt(leaf.identity.dnsNames)
        }
        if let api = proof.api { try adoptListeners(api, subject: leaf.subject, &record) }
        return record
    }

    /// The record for a key that the registry does not have under this name.
    private func stranger(_ node: NodeIdentity, _ leaf: Certificate?, _ proof: RenewalProof, known: Enrollee?) throws
        -> Enrollee
    {
        guard let leaf else {
            throw JoinFailure(
                signer.kind == .edge
                    ? "this cell has not enrolled the edge; `busbar edge invite` prints a token"
                    : "the node CA has not issued the certificate of \(node.node)"
            )
        }
        let record: Enrollee = implied(by: leaf, node, authority: proof.peer.authority)
        // Only a machine that has replaced a revoked one may have another key than the record.
        guard let known, !revocations.bars(record.peer, of: node),
            record.peer.start <= known.peer.start || known.revoked == nil && !revocations.bars(known.peer, of: node)
        else { return record }
        throw JoinFailure("another machine is enrolled as \(node.node)")
    }

    /// The record that a certificate of this CA implies.
    func implied(by leaf: Certificate, _ node: NodeIdentity, authority: String = "") -> Enrollee {
        let shown: IssuedCertificate = IssuedCertificate(leaf, authority: authority)
        var record: Enrollee = Enrollee(role: signer.kind, identity: node, peer: shown)
        record.note(shown, issued: leaf.notBefore + signer.backdating)
        guard signer.kind == .edge else { return record }
        // A record has plain names, because the next CA may have other ranges.
        record.ownNames = leaf.identity.dnsNames.map { name in
            Enrollee.account(in: name).map { "\($0).account.\(signer.trustDomain)" } ?? name
        }
        return record
    }

    private func adoptListeners(_ api: RenewalProof.Part, subject: String, _ record: inout Enrollee) throws {
        guard let leaf = api.leaf(of: signer), leaf.identity.uris.isEmpty, leaf.subject == subject,
            !revocations.lists(key: api.key), leaf.notBefore <= now, now <= leaf.notAfter + grace
        else { return }
        if let known = record.api {
            // A change of the hosts that is yet to be issued has emptied `authority`.
            guard known.key == api.key, known.end < leaf.notAfter.milliseconds, !known.authority.isEmpty else { return }
            if Set(leaf.hosts) != Set(try signer.leaf(known).hosts) {
                // Only a restore lets the registry miss a later certificate, and so a change of the hosts.
                guard known.start < leaf.notBefore.milliseconds else { return }
                record.hosts = leaf.ipAddresses + leaf.identity.dnsNames
            }
        } else {
            // A certificate lists its addresses last, and a record has the node's own address first.
            record.hosts = leaf.ipAddresses + leaf.identity.dnsNames
        }
        record.api = IssuedCertificate(leaf, authority: api.authority)
    }

    /// The record with the new certificates that are due. `names` are those of a node's cell, and nil for an edge.
    func renew(_ known: Enrollee, _ proof: RenewalProof, names: [String]?) throws -> Enrollee {
        precondition(known.revoked == nil && known.peer.key == proof.peer.key, "only a recognized machine is renewed")
        var record: Enrollee = try names.map { try noteExcess(known, over: $0) } ?? known
        let start: Timestamp = start(of: known.identity, after: record)
        let isRevoked: Bool = revocations.cutoff(of: known.uri).map { record.peer.start <= $0.milliseconds } ?? false
        let isOutdated: Bool =
            isRevoked || record.endings.contains { record.peer.start <= $0.cutoff }
            || names.map { IssuedCertificate.digest($0) != record.peer.names } ?? false
        if isOutdated || signer.due(record.peer, now: now) <= now {
            guard start <= now + .seconds(60) else {
                throw JoinFailure("its certificates were revoked while the clock of the issuing cell was ahead")
            }
            // Otherwise the caller tries again in a moment.
            if start <= now, pause(before: start) == nil {
                try issue(&record, to: proof.peer.request, names: names, start: start)
            }
        }
        for (index, ending) in record.endings.enumerated()
        where !ending.isReplaced && ending.cutoff < known.peer.start && proof.peer.fingerprint == known.peer.fingerprint
        {
            record.endings[index] = Enrollee.Ending(cutoff: ending.cutoff, since: now.milliseconds, isReplaced: true)
        }
        if let api = proof.api, let latest = record.api, latest.key == api.key, signer.due(latest, now: now) <= now {
            record.api = issued(try signer.api(known.node, api.request, hosts: record.hosts, now: now))
        }
        return record
    }

    private func issue(_ record: inout Enrollee, to request: CertificateRequest, names: [String]?, start: Timestamp)
        throws
    {
        assert((names == nil) == (record.role == .edge), "only an edge has names of its own")
        let leaf: Certificate = try signer.peer(
            record.identity,
            request,
            names: names ?? record.ownNames,
            start: start,
            now: now
        )
        if record.role == .edge {
            try verify(leaf, of: record)
            if !record.peer.pem.isEmpty, record.peer.authority != signer.fingerprint,
                !signer.hasIssued(try signer.leaf(record.peer))
            {
                record.formerAuthorityUntil = record.peer.end
            }
        }
        record.note(issued(leaf), issued: now)
    }

    /// The operator chooses the name constraints of an edge CA.
    private func verify(_ leaf: Certificate, of record: Enrollee) throws {
        do throws(CertificateFault) {
            try trust.verify([leaf, signer.key.certificate], now: max(now, leaf.notBefore))
        } catch {
            guard error.code == .nameConstraint else {
                throw JoinFailure("nodes would refuse the certificate: \(error)")
            }
            let names: String = ([record.uri] + record.ownNames).joined(separator: ", ")
            throw JoinFailure("the name constraints of the edge CA do not permit all of \(names)")
        }
    }

    private func issued(_ leaf: Certificate) -> IssuedCertificate {
        IssuedCertificate(leaf, authority: signer.fingerprint)
    }

    /// A certificate begins after all cutoffs, and no earlier than the one before, so that one cutoff revokes all earlier ones.
    private func start(of node: NodeIdentity, after record: Enrollee?) -> Timestamp {
        let cutoffs: [Int64] =
            (record?.endings.map(\.cutoff) ?? []) + [revocations.cutoff(of: node.uri)?.milliseconds].compactMap { $0 }
        let former: [Int64] = [record?.peer.start].compactMap { $0 }.filter { $0 <= now.milliseconds + 60_000 }
        return (cutoffs.map { $0 + 1_000 } + former).map(Timestamp.init(milliseconds:)).reduce(
            signer.start(at: now),
            max
        )
    }

    /// How long the enrollment of a name must wait; nil if it need not.
    func pause(beforeEnrolling node: NodeIdentity, known: Enrollee?) -> Duration? {
        pause(before: start(of: node, after: known?.revoked == nil ? known : nil))
    }

    /// The time until a certificate may have this start; see ``Signer/latestStart(at:)``. Nil also if the start follows a cutoff
    /// from a clock that was ahead, for which nobody could wait.
    private func pause(before start: Timestamp) -> Duration? {
        let lead: Duration = start - signer.latestStart(at: now)
        guard lead > .zero, lead <= Signer.longestLead else { return nil }
        return lead - .milliseconds(now.milliseconds % 1_000)
    }

    /// The record of a node with an ending, if its latest certificate covers anything beyond these names.
    func noteExcess(_ known: Enrollee, over names: [String]) throws -> Enrollee {
        let cutoff: Int64 = min(known.peer.start, (now.seconds + 2) * 1_000)
        guard IssuedCertificate.digest(names) != known.peer.names,
            !known.endings.contains(where: { cutoff <= $0.cutoff }),
            revocations.cutoff(of: known.uri).map({ $0.milliseconds < cutoff }) ?? true
        else { return known }
        let latest: CertificateIdentity = try signer.leaf(known.peer).identity
        let had: AccountScope = AccountScope(latest, trustDomain: signer.trustDomain)
        let has: AccountScope = AccountScope(
            CertificateIdentity(uris: [], dnsNames: names),
            trustDomain: signer.trustDomain
        )
        let gateway: String = Registry.gatewayName(in: signer.trustDomain)
        let keepsOrganizations: Bool =
            has.organizations.isEverything
            || !had.organizations.isEverything && Set(has.organizations.paths).isSuperset(of: had.organizations.paths)
        let keepsAccounts: Bool = has.isEverything || !had.isEverything && had.accounts.allSatisfy(has.covers)
        if keepsOrganizations, keepsAccounts, names.contains(gateway) || !latest.dnsNames.contains(gateway) {
            return known
        }
        var record: Enrollee = known
        record.endings.append(Enrollee.Ending(cutoff: cutoff, since: now.milliseconds))
        return record
    }

    /// The entry for the endings whose time has come.
    ///
    /// That of a member of the issuing cell waits for the member: with a revoked certificate it could not help to form the quorum
    /// that renews it. It has the key of the CA anyway.
    func dueEnding(of record: Enrollee, isIssuing: Bool) -> [EdgeSerial] {
        let due: [Enrollee.Ending] = record.endings.filter {
            ($0.isReplaced || !isIssuing) && Timestamp(milliseconds: $0.since) + Self.overlap <= now
        }
        guard let cutoff = due.map(\.cutoff).max() else { return [] }
        return AuthorityRevocations.entry(for: record.uri, cutoff: Timestamp(milliseconds: cutoff))
    }

    /// The entries that revoke all certificates of a name so far, also those that a restored cell does not know.
    func entries(revokingName node: NodeIdentity, _ record: Enrollee?) -> [EdgeSerial] {
        let latest: Timestamp = min(max(start(of: node, after: record), latestUnknownStart), now + .seconds(2))
        return revocations.entries(revoking: node, cutoff: latest)
    }

    /// The latest start of a certificate that the registry and the lists may lack after a restore.
    var latestUnknownStart: Timestamp { signer.latestStart(at: min(loaded, now)) }

    /// The entries for the certificates that a revoked key has got while a restored cell had forgotten the revocation. Earlier
    /// releases and other programs need them.
    func entries(escapedBy record: Enrollee) -> [EdgeSerial] {
        guard record.revoked != nil, revocations.lists(key: record.peer.key) else { return [] }
        return (record.serials + [record.peer, record.api].compactMap { $0?.serial })
            .filter { $0.end >= now.seconds && !revocations.lists(serial: $0) }
    }

    /// The entries that revoke the keys of a record, which earlier releases and other programs understand too.
    func entries(revokingKeysOf record: Enrollee) -> [EdgeSerial] {
        guard !revocations.lists(key: record.peer.key) else { return [] }
        let certificates: [IssuedCertificate] = [record.peer, record.api].compactMap { $0 }
        return record.serials + certificates.compactMap(\.serial)
            + certificates.flatMap { EdgeSerial.possible(for: $0.key, now: now, lifetime: signer.lifetime) }
    }
}
