import AWSWire
import EventModel
import Logging
import Membership
import NodeSettings
import Router
import SansIO
import StorePorts
import TLS

/// The leader's part of enrollment: it redeems tokens, renews certificates and revokes them. Belongs to the shard.
final class EnrollmentService {
    enum Outcome: String, CaseIterable {
        case enrolled, renewed, refused
    }

    let settings: NodeConfiguration.Enrollment
    let cluster: ClusterNode
    let store: any StorePort
    /// The signer, or why the CA cannot be used.
    private(set) var signer: Result<EdgeSigner, any Error> = .failure(JoinFailure("it is being loaded"))
    private(set) var registry: EdgeRegistry
    private(set) var outcomes: [Outcome: Int] = [:]
    var invitations: Invitations
    var audit: OperatorChanges?

    private let relay: RevocationRelay
    private let side: any SidePort
    /// A request takes milliseconds of the shard. Those without a client certificate cannot use up the budget of the others.
    private var budgets: [RateBudget] = Array(repeating: RateBudget(capacity: 10, window: .milliseconds(200)), count: 2)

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
    var now: Timestamp { cluster.router.clock.wall }

    /// Reads the CA again, and brings its revocation list up to date. Completes when the list is durable.
    func refresh(revoking serials: [EdgeSerial] = [], completion: @escaping ((any Error)?) -> Void = { _ in }) {
        let (settings, peers, domain, now) = (settings, cluster.certificates, cluster.configuration.trustDomain, now)
        let load = { @Sendable in try EdgeAuthority(settings, peers: peers, trustDomain: domain) }
        relay.update {
            try $0.sign(adding: serials, by: load().issuer, roots: peers.authorities, now: now)
        } completion: { [self] error in
            side.run {
                Result { try EdgeSigner(load(), settings, peers: peers) }
            } then: { [self] result in
                signer = result
                completion(error)
            }
        }
    }

    /// Only the list of this cell's CA counts: another CA must not revoke its edges.
    private func isListed(_ key: String) -> Bool {
        guard case .success(let signer) = signer else { return false }
        return relay.set.lists.contains { $0.issuerKey == signer.authorityKey && $0.keys.contains(key) }
    }

    /// Revokes all certificates of an edge, and ends its renewals.
    func revoke(_ name: String, _ record: EdgeRecord, completion: @escaping ((any Error)?) -> Void) {
        let serials = record.serials + EdgeSerial.possible(for: record.key, now: now, lifetime: settings.lifetime)
        refresh(revoking: isListed(record.key) ? [] : serials) { [self] error in
            guard error == nil, var latest = registry.records[name], latest.key == record.key else {
                return completion(error)
            }
            latest.revoked = latest.revoked ?? now.milliseconds
            cluster.log.notice("an edge is revoked", metadata: ["edge": "\(name)"])
            store.configure([registry.set(latest, as: name)]) { result in
                if case .failure(let error) = result { completion(error) } else { completion(nil) }
            }
        }
    }

    /// Notes revocations that only the list has, stores contacts, and forgets edges whose revocation is obsolete.
    func maintain(contacts: [String: EdgeContact]) {
        let now = now
        var changed: [(String, EdgeRecord?)] = []
        for (name, var record) in registry.records where changed.count < Self.batchSize {
            if record.revoked != nil, record.serials.allSatisfy({ $0.isObsolete(at: now) }) {
                changed.append((name, nil))
            } else if record.revoked == nil, isListed(record.key) {
                record.revoked = now.milliseconds
                changed.append((name, record))
            } else if let contact = contacts[record.uri], contact != record.contact,
                // Once an hour, and when the edge has fallen silent.
                contact.time - (record.contact?.time ?? 0) > 3_600_000 || now.milliseconds - contact.time > 60_000
            {
                record.contact = contact
                changed.append((name, record))
            }
        }
        guard !changed.isEmpty else { return }
        store.configure(changed.map { registry.set($1, as: $0) }) { [log = cluster.log] result in
            guard case .failure(let error) = result else { return }
            log.warning("the state of edges cannot be stored", metadata: ["error": "\(error)"])
        }
    }

    /// Whether an edge should send an ``EnrollmentRequest``.
    func hasCredentials(for node: NodeIdentity, _ report: EdgeReport) -> Bool {
        guard let record = registry.records[node.node], record.uri == node.uri else { return true }
        return record.revoked != nil || record.isDue(at: now, lifetime: settings.lifetime)
            || record.fingerprint != report.certificate || (try? signer.get())?.trust != report.trust
    }

    /// Checks that nobody else has the name or an account of an edge.
    func checkRoom(for edge: EdgeInvitation, key: String?, _ signer: EdgeSigner) throws {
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

    /// Responds to an ``EnrollmentRequest``. A refusal does not spend the token.
    func answer(_ request: HTTPRequest, _ reply: any HTTPReply) {
        let uptime = UInt64(clamping: cluster.router.clock.uptime.milliseconds) * 1_000_000
        guard budgets[request.connection.clientIdentity == nil ? 0 : 1].spend(now: uptime) else {
            return reply.send(AdminResponse.text(503, "too many edges are asking for certificates"))
        }
        guard case .success(let signer) = signer else {
            return reply.send(AdminResponse.text(503, "its edge CA cannot be used; run `busbar doctor` there"))
        }
        let body = request.body.count <= EnrollmentRequest.maximumBytes ? EnrollmentRequest(json: request.body) : nil
        let isRenewal = body?.certificate != nil
        var entry = AuditRecord(time: now, source: AuditRecord.nodeSource, name: isRenewal ? "RenewEdge" : "EnrollEdge")
        (entry.address, entry.parameters) = (request.connection.remoteAddress, [:])
        do {
            guard let body else { throw JoinFailure("the request is malformed") }
            let proof = try SigningRequest(pem: body.signingRequest)
            let (name, record, spent) =
                isRenewal
                ? try renew(body.certificate ?? "", proof, signer, &entry)
                : try redeem(body.token ?? "", proof, signer, &entry)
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
                if let audit, isNew || !isRenewal { audit.trail.keep(entry, completion: send) } else { send() }
            }
        } catch {
            outcomes[.refused, default: 0] += 1
            (entry.actor, entry.error) = (.unknown(accessKeyID: nil), (String(JoinRequest.refusedStatus), "\(error)"))
            audit?.trail.keepAdminRefusal(entry)
            reply.send(AdminResponse.text(JoinRequest.refusedStatus, "\(error)"))
        }
    }

    private typealias Grant = (name: String, record: EdgeRecord, spent: [ConfigurationChange])

    private func redeem(_ text: String, _ proof: SigningRequest, _ signer: EdgeSigner, _ entry: inout AuditRecord)
        throws -> Grant
    {
        let (token, key) = (try JoinToken(text: text), EdgeSerial.keyID(proof.publicKeyDER))
        guard let edge = token.edge else { throw JoinFailure("the token does not invite an edge") }
        entry.parameters = ["edge": .string(edge.name), "invitation": .string(token.id)]
        entry.parameters?["invitedBy"] = invitations[token.id]?.invitedBy.map(JSONValue.string)
        let join = JoinRequest(token: text, claim: key)
        _ = try invitations.check(join, from: edge.name, now: now)
        let known = try record(of: edge.name, key: key)
        try checkRoom(for: edge, key: key, signer)
        guard known == nil || known?.dnsNames == edge.dnsNames else {
            throw JoinFailure("\(edge.name) is enrolled with other accounts; revoke it first")
        }
        let record = try known.map { try signer.renew($0, proof, now: now) } ?? signer.enroll(edge, proof, now: now)
        return (edge.name, record, try invitations.redeem(join, from: edge.name, at: "", now: now))
    }

    private func renew(_ pem: String, _ proof: SigningRequest, _ signer: EdgeSigner, _ entry: inout AuditRecord) throws
        -> Grant
    {
        let (leaf, publicKey) = (try X509Certificate.parse(pem, name: "the certificate")[0], proof.publicKeyDER)
        let unknown = JoinFailure("this cell has not enrolled the edge; `busbar edge invite` prints a token")
        guard leaf.publicKeyDER == publicKey,
            let name = NodeIdentity(leaf.identity, trustDomain: cluster.configuration.trustDomain)?.node
        else { throw unknown }
        entry.parameters = ["edge": .string(name)]
        let key = EdgeSerial.keyID(publicKey)
        guard let record = signer.recover(try record(of: name, key: key), from: leaf), record.key == key else {
            throw unknown
        }
        try registry.checkRoom(for: name, accounts: record.accounts, key: key)
        return (name, try signer.renew(record, proof, now: now), [])
    }

    /// The record with this name and key. Throws if the key is revoked.
    private func record(of name: String, key: String) throws -> EdgeRecord? {
        let record = registry.records[name].flatMap { $0.key == key ? $0 : nil }
        guard record?.revoked == nil, !isListed(key) else {
            throw JoinFailure("the key of \(name) is revoked; enroll the edge with a new token")
        }
        return record
    }
}
