import AWSWire
import Cluster
import EventModel
import Logging
import Membership
import NodeCluster
import NodeSettings
import NodeSupport
import Router
import SansIO
import StorePorts
import TLS

/// The leader's part of enrollment: it redeems tokens, renews certificates and revokes them. Belongs to the shard.
package final class EnrollmentService {
    package typealias Outcome = NodeIssuer.Outcome

    package let settings: NodeConfiguration.Enrollment
    package let cluster: ClusterNode
    package let store: any StorePort
    /// The signer, or why the CA cannot be used.
    package private(set) var signer: Result<EdgeSigner, any Error> = .failure(JoinFailure("it is being loaded"))
    package private(set) var registry: EdgeRegistry
    package private(set) var outcomes: [Outcome: Int] = [:]
    package var invitations: Invitations
    var audit: AuditTrail?

    private let relay: RevocationRelay
    private let side: any SidePort
    /// A request takes milliseconds of the shard. Those without a client certificate cannot use up the budget of the others.
    private var budgets: [RateBudget] = Array(repeating: RateBudget(capacity: 10, window: .milliseconds(200)), count: 2)
    /// The names that this leader has revoked and not enrolled since. Repeating the command does not lengthen the list.
    private var revokedNames: Set<String> = []

    /// The most records that one step of ``maintain(contacts:)`` writes.
    private static let batchSize: Int = 100

    init(
        _ settings: NodeConfiguration.Enrollment,
        _ cluster: ClusterNode,
        _ relay: RevocationRelay,
        registry: EdgeRegistry,
        invitations: Invitations,
        store: any StorePort,
        side: any SidePort
    ) {
        (self.settings, self.cluster, self.relay, self.store, self.side) = (settings, cluster, relay, store, side)
        (self.registry, self.invitations) = (registry, invitations)
    }

    /// Certificates are verified by the wall clock.
    package var now: Timestamp { cluster.router.clock.wall }

    /// Reads the CA again, and brings its revocation list up to date. Completes when the list is durable.
    package func refresh(revoking serials: [EdgeSerial] = [], completion: @escaping ((any Error)?) -> Void = { _ in }) {
        let (settings, peers, domain, now) = (settings, cluster.certificates, cluster.configuration.trustDomain, now)
        relay.update {
            let issuer = try EdgeAuthority(settings, peers: peers, trustDomain: domain).issuer
            try $0.sign(adding: serials, by: issuer, now: now)
        } completion: { [self] error in
            loadSigner { completion(error) }
        }
    }

    /// Reads the CA again, and takes the node's present roots and lists.
    package func loadSigner(completion: @escaping () -> Void) {
        let (settings, peers, domain) = (settings, cluster.certificates, cluster.configuration.trustDomain)
        side.run {
            Result {
                try EdgeSigner(EdgeAuthority(settings, peers: peers, trustDomain: domain), settings, peers: peers)
            }
        } then: { [self] result in
            signer = result
            completion()
        }
    }

    /// Only the lists of this cell's CA count: another CA must not revoke its edges.
    private var ownLists: [EdgeRevocations] {
        guard case .success(let signer) = signer else { return [] }
        return relay.set.lists.filter { $0.issuerKey == signer.authorityKey }
    }

    /// Whether a list from before a restore has come back. Until ``refresh(revoking:completion:)`` signs the union, each node
    /// enforces only one of them.
    package var hasDivergedLists: Bool { ownLists.count > 1 }

    private func isListed(_ key: String) -> Bool { ownLists.contains { $0.keys.contains(key) } }

    package func cutoff(of uri: String) -> Timestamp? { ownLists.compactMap { $0.names.cutoff(for: uri) }.max() }

    private func serials(of record: EdgeRecord) -> [EdgeSerial] {
        isListed(record.key)
            ? [] : record.serials + EdgeSerial.possible(for: record.key, now: now, lifetime: settings.lifetime)
    }

    /// Revokes all certificates of a name, also those that a restored cell does not know, and ends their renewals.
    package func revoke(_ name: String, completion: @escaping ((any Error)?) -> Void) {
        loadSigner { [self] in
            do { revoke(name, try signer.get(), completion: completion) } catch { completion(error) }
        }
    }

    private func revoke(_ name: String, _ signer: EdgeSigner, completion: @escaping ((any Error)?) -> Void) {
        let record = registry.records[name]
        let isRepeated = revokedNames.contains(name) && cutoff(of: signer.uri(of: name)) != nil
        let entry = isRepeated ? nil : EdgeSerial(signer.revocation(of: name, now: now).serial)
        refresh(revoking: (record.map(serials) ?? []) + [entry].compactMap { $0 }) { [self] error in
            guard error == nil else { return completion(error) }
            // An edge with another key may have been adopted meanwhile.
            guard registry.records[name]?.key == record?.key else {
                return revoke(name, signer, completion: completion)
            }
            revokedNames.insert(name)
            cluster.log.notice("an edge is revoked", metadata: ["edge": "\(name)"])
            guard var latest = registry.records[name] else { return completion(nil) }
            latest.revoked = latest.revoked ?? now.milliseconds
            store.configure([registry.set(latest, as: name)]) { result in
                if case .failure(let error) = result { completion(error) } else { completion(nil) }
            }
        }
    }

    /// Notes revocations that only the list has and accounts that have moved, stores contacts, and forgets edges whose revocation
    /// is obsolete.
    func maintain(contacts: [String: EdgeContact]) {
        let now = now
        let connected = Dictionary(cluster.uplinks.nodes.map { ($0.node.uri, $0.accounts) }) { first, _ in first }
        let clocks = Dictionary(cluster.uplinks.clocks.map { ($0.key.uri, $0.value) }) { first, _ in first }
        var changed: [(String, EdgeRecord?)] = []
        for (name, var record) in registry.records where changed.count < Self.batchSize {
            if record.revoked != nil, record.serials.allSatisfy({ $0.isObsolete(at: now) }) {
                changed.append((name, nil))
            } else if record.revoked == nil, isListed(record.key) {
                record.revoked = now.milliseconds
                changed.append((name, record))
            } else if record.revoked == nil, let hosted = connected[record.uri],
                record.release(where: { !hosted.contains($0) && isHostedElsewhere($0) })
            {
                cluster.log.notice("an edge has given accounts away", metadata: ["edge": "\(name)"])
                changed.append((name, record))
            } else if record.observe(contacts[record.uri], clock: clocks[record.uri], now: now) {
                changed.append((name, record))
            }
        }
        if !changed.isEmpty { save(changed) }
    }

    private func save(_ changed: [(String, EdgeRecord?)]) {
        store.configure(changed.map { registry.set($1, as: $0) }) { [log = cluster.log] result in
            guard case .failure(let error) = result else { return }
            log.warning("the state of edges cannot be stored", metadata: ["error": "\(error)"])
        }
    }

    /// The record of an edge that reports its latest certificate and the present trust.
    private func upToDate(_ node: NodeIdentity, _ report: EdgeReport) -> (EdgeRecord, EdgeSigner)? {
        guard let record = registry.records[node.node], record.uri == node.uri, record.revoked == nil,
            case .success(let signer) = signer, record.fingerprint == report.certificate, signer.trust == report.trust
        else { return nil }
        return (record, signer)
    }

    /// Notes the trust that an edge reports.
    func take(_ report: EdgeReport, from node: NodeIdentity) {
        guard case (var record, let signer)? = upToDate(node, report), record.anchors != signer.anchors,
            record.authority == signer.authority.fingerprint
        else { return }
        record.anchors = signer.anchors
        save([(node.node, record)])
    }

    /// Whether an edge should send an ``EnrollmentRequest``.
    func hasCredentials(for node: NodeIdentity, _ report: EdgeReport) -> Bool {
        upToDate(node, report).map { $1.needsCertificate($0, now: now) } ?? true
    }

    /// Whether this cell hosts an account, or another one that is not among its edges.
    package func isHostedElsewhere(_ account: AccountID) -> Bool {
        guard case .success(let signer) = signer else { return false }
        return cluster.router.catalog.state.accounts.contains(account)
            || cluster.cell(hosting: account).map { $0.authority != signer.authority.host } == true
    }

    /// Checks that nobody else has the name or an account of an edge.
    package func checkRoom(for edge: EdgeInvitation, key: String?, _ signer: EdgeSigner) throws {
        try registry.checkRoom(for: edge.name, accounts: edge.accounts, key: key)
        for account in edge.accounts.compactMap({ AccountID($0) }) {
            let isLocal = cluster.router.catalog.state.accounts.contains(account)
            guard let cell = isLocal ? CellIdentity(of: cluster.identity) : cluster.cell(hosting: account) else {
                continue
            }
            // Routes to a revoked edge linger for a moment.
            if cell.authority == signer.authority.host, registry.records[cell.cell] != nil { continue }
            throw JoinFailure("cell \(cell.cell) hosts account \(account); an edge needs accounts of its own")
        }
    }

    /// Responds with ``SignedRoots``, which are no secret.
    func answerRoots(_ request: HTTPRequest, _ reply: any HTTPReply) {
        guard let signer = admit(request, reply) else { return }
        do {
            guard let body = SignedRoots.Request(untrustedJSON: request.body) else {
                throw JoinFailure("the request is malformed")
            }
            let roots = try SignedRoots(signer.common.roots, for: body, by: signer.authority.issuer)
            reply.send(HTTPResponse(status: 200, body: roots.jsonBytes))
        } catch {
            reply.send(AdminResponse.text(JoinRequest.refusedStatus, "\(error)"))
        }
    }

    /// Returns the signer for a request, or refuses it for now.
    private func admit(_ request: HTTPRequest, _ reply: any HTTPReply) -> EdgeSigner? {
        let uptime = UInt64(clamping: cluster.router.clock.uptime.milliseconds) * 1_000_000
        guard budgets[request.connection.clientIdentity == nil ? 0 : 1].spend(now: uptime) else {
            reply.send(AdminResponse.text(503, "too many edges are asking for certificates"))
            return nil
        }
        if case .success(let signer) = signer { return signer }
        reply.send(AdminResponse.text(503, "its edge CA cannot be used; run `busbar doctor` there"))
        return nil
    }

    /// Responds to an ``EnrollmentRequest``. A refusal does not spend the token.
    func answer(_ request: HTTPRequest, _ reply: any HTTPReply) {
        guard let signer = admit(request, reply) else { return }
        let body =
            request.body.count <= EnrollmentRequest.maximumBytes ? EnrollmentRequest(untrustedJSON: request.body) : nil
        let isRenewal = body?.certificate != nil
        var entry = AuditRecord(time: now, source: AuditRecord.nodeSource, name: isRenewal ? "RenewEdge" : "EnrollEdge")
        (entry.address, entry.parameters) = (request.connection.remoteAddress, [:])
        do {
            guard let body else { throw JoinFailure("the request is malformed") }
            let proof = try SigningRequest(pem: body.signingRequest)
            let (name, record, spent) =
                isRenewal
                ? try renew(body, proof, signer, &entry)
                : try redeem(body, proof, signer, &entry)
            let isNew = record.fingerprint != registry.records[name]?.fingerprint
            entry.parameters?["serial"] = record.serials.last.map { .string(Hexadecimal.text($0.bytes)) }
            entry.parameters?["accounts"] = .array(record.accounts.map(JSONValue.string))
            if !isRenewal {
                let accounts = record.accounts.compactMap { AccountID($0) }
                cluster.router.context.edgeRetentions.note(hours: body.retentionHours, of: accounts)
            }
            // Also if nothing is new, because the write for an earlier request may have failed.
            store.configure(spent + [registry.set(record, as: name)]) { [self, entry] result in
                if case .failure(let error) = result {
                    return reply.send(AdminResponse.text(503, "the certificate cannot be stored: \(error)"))
                }
                let send = { reply.send(HTTPResponse(status: 200, body: signer.credentials(for: record).jsonBytes)) }
                if isNew { outcomes[isRenewal ? .renewed : .enrolled, default: 0] += 1 }
                if let audit, isNew || !isRenewal { audit.keep(entry, completion: send) } else { send() }
            }
        } catch {
            outcomes[.refused, default: 0] += 1
            (entry.actor, entry.error) = (.unknown(accessKeyID: nil), (String(JoinRequest.refusedStatus), "\(error)"))
            audit?.keepAdminRefusal(entry)
            reply.send(AdminResponse.text(JoinRequest.refusedStatus, "\(error)"))
        }
    }

    private typealias Grant = (name: String, record: EdgeRecord, spent: [ConfigurationChange])

    private func redeem(
        _ body: EnrollmentRequest,
        _ proof: SigningRequest,
        _ signer: EdgeSigner,
        _ entry: inout AuditRecord
    )
        throws -> Grant
    {
        let text = body.token ?? ""
        let (token, key) = (try JoinToken(text: text), EdgeSerial.keyID(proof.publicKeyDER))
        guard let edge = token.edge else { throw JoinFailure("the token does not invite an edge") }
        entry.parameters = ["edge": .string(edge.name), "invitation": .string(token.id)]
        entry.parameters?["invitedBy"] = invitations[token.id]?.invitedBy.map(JSONValue.string)
        let join = JoinRequest(token: text, claim: key)
        _ = try invitations.check(join, from: edge.name, now: now)
        let known = try record(of: edge.name, key: key)
        try checkRoom(for: edge, key: key, signer)
        try signer.checkRelease(of: body, accounts: edge.accounts)
        guard known == nil || known?.dnsNames == edge.dnsNames else {
            throw JoinFailure("\(edge.name) is enrolled with other accounts; revoke it first")
        }
        if let known { try checkName(edge.name, known, signer) }
        let cutoff = cutoff(of: signer.uri(of: edge.name))
        var record =
            try known.map { try signer.renew($0, proof, now: now, cutoff: cutoff) }
            ?? signer.enroll(edge, proof, now: now, cutoff: cutoff)
        record.anchors = signer.anchors
        revokedNames.remove(edge.name)
        return (edge.name, record, try invitations.redeem(join, from: edge.name, at: "", now: now))
    }

    private func renew(
        _ body: EnrollmentRequest,
        _ proof: SigningRequest,
        _ signer: EdgeSigner,
        _ entry: inout AuditRecord
    ) throws
        -> Grant
    {
        let leaf = try X509Certificate.parse(body.certificate ?? "", name: "the certificate")[0]
        let unknown = JoinFailure("this cell has not enrolled the edge; `busbar edge invite` prints a token")
        guard leaf.publicKeyDER == proof.publicKeyDER,
            let node = NodeIdentity(leaf.identity, trustDomain: cluster.configuration.trustDomain)
        else { throw unknown }
        let (name, key) = (node.node, EdgeSerial.keyID(proof.publicKeyDER))
        entry.parameters = ["edge": .string(name)]
        guard var record = signer.recover(try record(of: name, key: key), from: leaf), record.key == key else {
            throw unknown
        }
        try checkName(name, record, signer)
        // An account that the edge still hosts stays: an interrupted move needs it to finish.
        let hosted = body.accounts?.compactMap { AccountID($0) } ?? cluster.uplinks.accounts(of: node)
        let isDue = hosted != nil && signer.needsCertificate(record, now: now)
        record.release { hosted?.contains($0) != true && (isDue || isHostedElsewhere($0)) }
        try registry.checkRoom(for: name, accounts: record.accounts, key: key)
        try signer.checkRelease(of: body, accounts: record.accounts)
        record = try signer.renew(record, proof, now: now, cutoff: cutoff(of: record.uri))
        if body.trust == signer.trust, record.fingerprint == leaf.fingerprint { record.anchors = signer.anchors }
        return (name, record, [])
    }

    /// Throws if the name was revoked after the edge got its certificate. Its key is then listed too, for earlier releases.
    private func checkName(_ name: String, _ record: EdgeRecord, _ signer: EdgeSigner) throws {
        guard let cutoff = cutoff(of: record.uri), let leaf = signer.latest(of: record), leaf.notBefore <= cutoff else {
            return
        }
        refresh(revoking: serials(of: record))
        throw Self.revoked(name)
    }

    private static func revoked(_ name: String) -> JoinFailure {
        JoinFailure("the key of \(name) is revoked; enroll the edge with a new token")
    }

    /// The record with this name and key. Throws if the key is revoked.
    private func record(of name: String, key: String) throws -> EdgeRecord? {
        let record = registry.records[name].flatMap { $0.key == key ? $0 : nil }
        guard record?.revoked == nil, !isListed(key) else { throw Self.revoked(name) }
        return record
    }
}
