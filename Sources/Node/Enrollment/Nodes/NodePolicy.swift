import EventModel
import NodeSettings
import SansIO
import TLS

/// What a node that has a token asks for. The caller has checked that the token gives it these names and hosts.
package struct NodeApplication: Sendable {
    package var cell: String
    package var node: String
    package var peer: SigningRequest
    /// Nil if the node needs no certificate for listeners.
    package var api: SigningRequest?
    package var hosts: [String]

    package init(cell: String, node: String, peer: SigningRequest, api: SigningRequest?, hosts: [String]) {
        (self.cell, self.node, self.peer, self.api, self.hosts) = (cell, node, peer, api, hosts)
    }
}

/// Decides which certificates a node gets, at one moment.
///
/// A request chooses no name. The URI and the hosts are those of the record for its key, or of a certificate that the CA has issued
/// for that key, and the accounts are those of its cell.
struct NodePolicy {
    let certifier: NodeCertifier
    let revocations: NodeRevocations
    let grace: Duration
    let now: Timestamp

    /// How long a certificate outlives the end of its coverage. Connections and gossip move to the next one meanwhile.
    static let overlap: Duration = .seconds(90)

    /// Returns the identity of the node, if it can be enrolled.
    func check(_ application: NodeApplication, known: NodeRecord?) throws -> NodeIdentity {
        let keys = [application.peer.keyID] + [application.api?.keyID].compactMap { $0 }
        guard Set(keys).count == keys.count else { throw JoinFailure("the node needs two different keys") }
        guard !keys.contains(where: revocations.lists), known?.revoked == nil || known?.peer.key != keys[0] else {
            throw JoinFailure("the keys of \(application.node) are revoked; delete them, and join with a new token")
        }
        if application.api != nil { try certifier.check(hosts: application.hosts) }
        return try certifier.identity(cell: application.cell, node: application.node)
    }

    /// A record with another key must be revoked before.
    func enroll(_ application: NodeApplication, known: NodeRecord?, names: [String]) throws -> NodeRecord {
        let node = try check(application, known: known)
        guard known == nil || known?.revoked != nil || known?.peer.key == application.peer.keyID else {
            throw JoinFailure("\(application.node) is enrolled already")
        }
        var former = known?.revoked == nil ? known : nil
        former = try former.map { try noteExcess($0, over: names) }
        let start = start(of: node, after: former)
        guard start <= now + .seconds(2) else {
            throw JoinFailure("the name was revoked while the clock was ahead; correct the clock, or choose another")
        }
        let leaf = try certifier.peer(node, application.peer, names: names, start: start, now: now)
        var record = NodeRecord(cell: node.cell, node: node.node, peer: issued(leaf), endings: former?.endings ?? [])
        guard let api = application.api else { return record }
        record.hosts = application.hosts
        record.api = issued(try certifier.api(node.node, api, hosts: record.hosts, now: now))
        return record
    }

    /// The record of the node that has made a request, with the certificates that it shows if they are news. A cell has no record
    /// of its first node, and may have none or an earlier one after a restore. `adopt` gets names that are news too.
    func recognize(_ proof: RenewalProof, known: NodeRecord?, adopt: ([String]) -> Void) throws -> NodeRecord {
        let node = try certifier.identity(cell: proof.request.cell, node: proof.request.node)
        let revoked = JoinFailure("\(node.node) is revoked; it must join again with new keys and a new token")
        let leaf = proof.peer.leaf(of: certifier).flatMap { $0.identity.uris == [node.uri] ? $0 : nil }
        let shown = leaf.map { NodeRecord.Certificate($0, authority: proof.peer.authority) }
        var record: NodeRecord
        if let known, known.peer.key == proof.peer.key {
            guard known.revoked == nil else { throw revoked }
            record = known
        } else {
            guard let shown else { throw JoinFailure("the node CA has not issued the certificate of \(node.node)") }
            // Only a node that has replaced a revoked one may have another key than the record.
            if let known,
                shown.start <= known.peer.start || known.revoked == nil && !revocations.bars(known.peer, of: node)
            {
                throw JoinFailure("another machine is enrolled as \(node.node)")
            }
            record = NodeRecord(cell: node.cell, node: node.node, peer: shown)
        }
        guard !revocations.bars(record.peer, of: node) else { throw revoked }
        let isNews = known?.peer.key != proof.peer.key || shown.map { $0.start > record.peer.start } == true
        if let shown, (shown.start, shown.end) > (record.peer.start, record.peer.end), shown.start <= now.milliseconds {
            record.peer = shown
        }
        guard now <= Timestamp(milliseconds: max(record.peer.end, shown?.end ?? 0)) + grace else {
            let end = CivilTime(Timestamp(milliseconds: record.peer.end)).iso8601
            throw JoinFailure("the certificate expired at \(end), longer ago than enrollment.graceDays; join again")
        }
        if let leaf, isNews, record.endings.isEmpty, revocations.cutoff(of: node).map({ $0 < leaf.notBefore }) ?? true {
            adopt(leaf.identity.dnsNames)
        }
        if let api = proof.api, let leaf { adoptListeners(api, subject: leaf.subject, &record) }
        return record
    }

    private func adoptListeners(_ api: RenewalProof.Part, subject: String, _ record: inout NodeRecord) {
        guard let leaf = api.leaf(of: certifier), leaf.identity.uris.isEmpty, leaf.subject == subject,
            !revocations.lists(key: api.key), leaf.notBefore <= now, now <= leaf.notAfter + grace
        else { return }
        if let known = record.api {
            guard known.key == api.key, known.end < leaf.notAfter.milliseconds,
                Set(leaf.hosts) == (try? Set(known.leaf().hosts))
            else { return }
        }
        (record.api, record.hosts) = (NodeRecord.Certificate(leaf, authority: api.authority), leaf.hosts)
    }

    /// The record with the new certificates that are due. `names` are those of its cell; nil keeps those that it has.
    func renew(_ known: NodeRecord, _ proof: RenewalProof, names: [String]?) throws -> NodeRecord {
        let node = try certifier.identity(cell: known.cell, node: known.node)
        var record = try names.map { try noteExcess(known, over: $0) } ?? known
        let start = start(of: node, after: record)
        let isRevoked = revocations.cutoff(of: node).map { record.peer.start <= $0.milliseconds } ?? false
        let isOutdated =
            isRevoked || record.endings.contains { record.peer.start <= $0.cutoff }
            || names.map { NodeRecord.Certificate.digest($0) != record.peer.names } ?? false
        if isOutdated || record.peer.due(certifier, now: now) <= now {
            guard start <= now + .seconds(60) else {
                throw JoinFailure("its certificates were revoked while the clock of the issuing cell was ahead")
            }
            // Otherwise the caller tries again in a moment.
            if start <= now {
                let names = try names ?? record.peer.leaf().identity.dnsNames
                record.peer = issued(try certifier.peer(node, proof.peer.request, names: names, start: start, now: now))
            }
        }
        for (index, ending) in record.endings.enumerated()
        where !ending.isReplaced && ending.cutoff < known.peer.start && proof.peer.fingerprint == known.peer.fingerprint
        {
            record.endings[index] = NodeRecord.Ending(cutoff: ending.cutoff, since: now.milliseconds, isReplaced: true)
        }
        if let api = proof.api, let latest = record.api, latest.key == api.key, latest.due(certifier, now: now) <= now {
            record.api = issued(try certifier.api(node.node, api.request, hosts: record.hosts, now: now))
        }
        return record
    }

    private func issued(_ leaf: X509Certificate) -> NodeRecord.Certificate {
        NodeRecord.Certificate(leaf, authority: certifier.fingerprint)
    }

    /// A certificate begins after all cutoffs, and no earlier than the one before, so that one cutoff revokes all earlier ones.
    private func start(of node: NodeIdentity, after record: NodeRecord?) -> Timestamp {
        let cutoffs =
            (record?.endings.map(\.cutoff) ?? []) + [revocations.cutoff(of: node)?.milliseconds].compactMap { $0 }
        let former = [record?.peer.start].compactMap { $0 }.filter { $0 <= now.milliseconds + 60_000 }
        return (cutoffs.map { $0 + 1_000 } + former).map(Timestamp.init(milliseconds:)).reduce(
            certifier.start(at: now),
            max
        )
    }

    /// The record with an ending, if its latest certificate covers anything beyond these names.
    func noteExcess(_ known: NodeRecord, over names: [String]) throws -> NodeRecord {
        let node = try certifier.identity(cell: known.cell, node: known.node)
        let cutoff = min(known.peer.start, (now.seconds + 2) * 1_000)
        guard NodeRecord.Certificate.digest(names) != known.peer.names,
            !known.endings.contains(where: { cutoff <= $0.cutoff }),
            revocations.cutoff(of: node).map({ $0.milliseconds < cutoff }) ?? true
        else { return known }
        let had = AccountScope(try known.peer.leaf().identity, trustDomain: certifier.trustDomain)
        let has = AccountScope(CertificateIdentity(uris: [], dnsNames: names), trustDomain: certifier.trustDomain)
        let keepsOrganizations =
            has.organizations.isEverything
            || !had.organizations.isEverything && Set(has.organizations.paths).isSuperset(of: had.organizations.paths)
        if keepsOrganizations, has.isEverything || !had.isEverything && had.accounts.allSatisfy(has.covers) {
            return known
        }
        var record = known
        record.endings.append(NodeRecord.Ending(cutoff: cutoff, since: now.milliseconds))
        return record
    }

    /// The entry for the endings whose time has come.
    ///
    /// That of a member of the issuing cell waits for the member: with a revoked certificate it could not help to form the quorum
    /// that renews it. It has the key of the CA anyway.
    func dueEnding(of record: NodeRecord, isIssuing: Bool) -> EdgeSerial? {
        let due = record.endings.filter {
            ($0.isReplaced || !isIssuing) && Timestamp(milliseconds: $0.since) + Self.overlap <= now
        }
        guard let cutoff = due.map(\.cutoff).max(),
            let node = try? certifier.identity(cell: record.cell, node: record.node)
        else { return nil }
        return EdgeSerial(NameRevocation(uri: node.uri, cutoff: Timestamp(milliseconds: cutoff)).serial)
    }

    /// The entries that revoke all certificates of a node, also those that a restored cell does not know, and end its renewals.
    func entries(revoking node: NodeIdentity, _ record: NodeRecord?) -> [EdgeSerial] {
        if let record, revocations.lists(key: record.peer.key) { return [] }
        let certificates = [record?.peer, record?.api].compactMap { $0 }
        let latest = record.map { min(Timestamp(milliseconds: $0.peer.start), now + .seconds(2)) }
        return NodeRevocations.entries(revoking: node, cutoff: max(certifier.start(at: now), latest ?? .zero))
            + certificates.compactMap(\.serial)
            + certificates.flatMap { EdgeSerial.possible(for: $0.key, now: now, lifetime: certifier.lifetime) }
    }
}
