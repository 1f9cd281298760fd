import EventModel
import Membership
import SansIO
import StorePorts

/// Recovery credentials: keys in the kits of a cell or an edge, with which a fresh machine enrolls in its place.
///
/// Each has a certificate for a URI that names no node, so it outlasts a restore of the issuer. An entry for that URI in the CA's list
/// revokes all of a holder's so far, so that outlasts a restore too, and no holder can list the key of another. When the holder
/// itself is revoked, further entries keep those keys from being certified again.
extension Issuer {
    struct Withdrawal {
        let entries: [EdgeSerial]
        let change: ConfigurationChange
    }

    /// With the longest grace period, a credential ends before the entry that revokes it becomes obsolete.
    private static let credentialLifetime: Duration = .seconds(365 * 86_400)
    private static let credentialRefresh: Duration = .seconds(30 * 86_400)

    func credentialURI(of cell: String, _ signer: Signer) -> String {
        "spiffe://\(signer.host)/cell/\(cell)/recovery"
    }

    /// The name of the entry that revokes one key with its holder, or without `key` all that were certified until then.
    func credentialMark(of cell: String, key: String = "revoked", _ signer: Signer) -> String {
        "\(credentialURI(of: cell, signer))#\(key)"
    }

    private func isRevoked(credential key: String, of cell: String, _ policy: IssuancePolicy) -> Bool {
        registry.credentials[Registry.holderID(policy.signer.kind, cell)]?.revoked?.contains(key) == true
            || policy.revocations.cutoff(of: credentialMark(of: cell, key: key, policy.signer)) != nil
    }

    /// The start of the next certificate of a holder.
    private func credentialStart(of cell: String, _ policy: IssuancePolicy) -> Timestamp {
        let cutoff: Timestamp? = policy.revocations.cutoff(of: credentialURI(of: cell, policy.signer))
        let holder: RecoveryHolder =
            registry.credentials[Registry.holderID(policy.signer.kind, cell)] ?? RecoveryHolder()
        // With the uses, no cutoff seems to precede an enrollment that it follows.
        let known: [Int64] = holder.credentials.map(\.start) + (holder.uses ?? []).map(\.time)
        return (known.map { Timestamp(milliseconds: $0) } + [cutoff.map { $0 + .seconds(1) } ?? .zero])
            .reduce(policy.signer.start(at: policy.now), max)
    }

    /// Ends all credentials of a holder here. The caller lists the entries, and then stores the change.
    func withdrawCredentials(of cell: String, _ policy: IssuancePolicy) -> Withdrawal {
        let id: String = Registry.holderID(policy.signer.kind, cell)
        // A holder without a row gets none.
        let remainder: RecoveryHolder? = registry.credentials[id].map { known in
            let keys: [String] = (known.revoked ?? []) + known.credentials.map(\.key)
            return RecoveryHolder(
                withdrawn: known.withdrawn,
                revoked: Array(keys.suffix(2 * CredentialSet.maximumCount)),
                uses: known.uses
            )
        }
        let keys: [String] = (remainder?.revoked ?? []).map { credentialMark(of: cell, key: $0, policy.signer) }
        let names: [String] =
            [credentialURI(of: cell, policy.signer), credentialMark(of: cell, policy.signer)]
            + keys.filter { policy.revocations.cutoff(of: $0) == nil }
        let cutoff: Timestamp = max(credentialStart(of: cell, policy), policy.latestUnknownStart)
        return Withdrawal(
            entries: names.flatMap { AuthorityRevocations.entry(for: $0, cutoff: cutoff) },
            change: registry.set(remainder, as: id)
        )
    }

    func withdrawCredentials(ofCell cell: String, if isNeeded: Bool, completion: @escaping ((any Error)?) -> Void) {
        guard isNeeded else { return completion(nil) }
        do {
            let withdrawal: Withdrawal = withdrawCredentials(of: cell, try policy(.node))
            refresh(.node, revoking: withdrawal.entries) { [self] error in
                if let error { return completion(error) }
                write([withdrawal.change], completion: completion)
            }
        } catch {
            completion(error)
        }
    }

    /// Makes a set the only credentials of an enrolled caller's cell, and completes with their certificates. That of a revoked
    /// key is empty.
    func register(
        _ set: CredentialSet,
        by caller: NodeIdentity,
        _ role: AuthorityKind,
        completion: @escaping (Result<[String], any Error>) -> Void
    ) throws {
        guard max(set.active.count, set.revoked.count, set.held?.count ?? 0) <= CredentialSet.maximumCount else {
            throw JoinFailure("a cell or an edge has at most \(CredentialSet.maximumCount) recovery credentials")
        }
        let policy: IssuancePolicy = try policy(role)
        let id: String = Registry.holderID(role, caller.cell)
        let active: [CertificateRequest] = try set.active.map { try ports.certificates.request(in: $0) }
        let revoked: [String] = try set.revoked.map { try ports.certificates.request(in: $0).keyID }
        var holder: RecoveryHolder = registry.credentials[id] ?? RecoveryHolder()
        guard !active.contains(where: { holder.withdrawn.contains($0.keyID) || revoked.contains($0.keyID) }) else {
            throw JoinFailure(
                "a kit of \(caller.cell) was replaced, and cannot be registered again; run `busbar kit replace`"
            )
        }
        try noteRevokedKeys(of: caller.cell, held: set.held ?? [], in: &holder, policy)
        let dropped: [String] = holder.credentials.map(\.key).filter { key in !active.contains { $0.keyID == key } }
        let withdrawn: [String] = revoked.filter { !holder.withdrawn.contains($0) }
        guard !dropped.isEmpty || !withdrawn.isEmpty else {
            return try certify(active, of: caller.cell, holder, policy, completion: completion)
        }
        guard withdrawals[id, default: RateBudget(capacity: 10, window: .seconds(3_600))].spend(now: uptimeNanoseconds)
        else {
            throw TrustRefusal.unavailable("\(caller.cell) has replaced too many kits; try again in a few minutes")
        }
        holder.credentials = []
        holder.successor = nil
        // Those of this request come last, so that repeating it withdraws nothing.
        holder.withdrawn = (holder.withdrawn.filter { !revoked.contains($0) } + revoked).suffix(
            2 * CredentialSet.maximumCount
        )
        let uri: String = credentialURI(of: caller.cell, policy.signer)
        refresh(role, revoking: AuthorityRevocations.entry(for: uri, cutoff: credentialStart(of: caller.cell, policy)))
        {
            [self, holder] error in
            do {
                if let error { throw TrustRefusal.unavailable("the revocation is not stored: \(error)") }
                guard self.role(of: caller) == role else { throw JoinFailure("\(caller.node) is revoked") }
                try certify(active, of: caller.cell, holder, self.policy(role), completion: completion)
            } catch {
                completion(.failure(error))
            }
        }
    }

    /// Adds the revoked keys that a restore has taken from the row. The holder can harm only itself with what it shows.
    private func noteRevokedKeys(
        of cell: String,
        held: [String],
        in holder: inout RecoveryHolder,
        _ policy: IssuancePolicy
    ) throws {
        guard let cutoff: Timestamp = policy.revocations.cutoff(of: credentialMark(of: cell, policy.signer)) else {
            return
        }
        let shown: [IssuedCertificate] = try held.map {
            IssuedCertificate(try ports.certificates.certificates(in: $0, name: "a credential")[0], authority: "")
        }
        for credential in holder.credentials + shown
        where credential.start <= cutoff.milliseconds && holder.revoked?.contains(credential.key) != true {
            holder.revoked = Array(((holder.revoked ?? []) + [credential.key]).suffix(2 * CredentialSet.maximumCount))
        }
    }

    private func certify(
        _ requests: [CertificateRequest],
        of cell: String,
        _ known: RecoveryHolder,
        _ policy: IssuancePolicy,
        completion: @escaping (Result<[String], any Error>) -> Void
    ) throws {
        let signer: Signer = policy.signer
        let start: Timestamp = credentialStart(of: cell, policy)
        var holder: RecoveryHolder = known
        let usable: [CertificateRequest] = requests.filter {
            known.revoked?.contains($0.keyID) != true && !isRevoked(credential: $0.keyID, of: cell, policy)
        }
        holder.credentials = try usable.map { request in
            if let latest = known.credentials.first(where: { $0.key == request.keyID }),
                latest.authority == signer.fingerprint,
                isInForce(latest, of: cell, policy),
                now < Timestamp(milliseconds: latest.start) + Self.credentialRefresh
            {
                return latest
            }
            let draft: LeafDraft = LeafDraft(
                commonName: "recovery",
                names: CertificateIdentity(uris: [credentialURI(of: cell, signer)], dnsNames: []),
                isForServersOnly: true,
                serial: EdgeSerial(key: request.keyID, issued: now, lifetime: Self.credentialLifetime).bytes,
                validity: start...(start + Self.credentialLifetime)
            )
            return IssuedCertificate(try signer.key.issue(draft, to: request), authority: signer.fingerprint)
        }
        let id: String = Registry.holderID(signer.kind, cell)
        let former: RecoveryHolder? = registry.credentials[id]
        let issued: [String] = requests.map { request in holder.credentials.first { $0.key == request.keyID }?.pem ?? ""
        }
        write([registry.set(holder == RecoveryHolder() ? nil : holder, as: id)]) { [self, holder] error in
            guard let error else { return completion(.success(issued)) }
            if registry.credentials[id] == holder { _ = registry.set(former, as: id) }
            completion(.failure(error))
        }
    }

    private func isInForce(_ credential: IssuedCertificate, of cell: String, _ policy: IssuancePolicy) -> Bool {
        let cutoff: Timestamp? = policy.revocations.cutoff(of: credentialURI(of: cell, policy.signer))
        return cutoff.map { $0.milliseconds < credential.start } ?? true
            && now <= Timestamp(milliseconds: credential.end) + settings.grace
    }

    /// The role of a node or an edge that this cell has enrolled and not revoked. Another CA may issue the same names.
    func role(of node: NodeIdentity) -> AuthorityKind? {
        AuthorityKind.allCases.first { role in
            registry[role, Enrollee.id(role, cell: node.cell, node: node.node)].map {
                $0.identity == node && $0.revoked == nil
            } == true
        }
    }

    /// Enrolls a fresh machine with the present attributes of its cell or edge. It revokes nobody: the original may still serve.
    func recover(_ body: RecoveryRequest, completion: @escaping (Result<NodeCredentialSet, any Error>) -> Void) throws {
        let order: RecoveryOrder = body.order
        let policy: IssuancePolicy = try policy(order.role)
        let identity: NodeIdentity = try policy.signer.identity(cell: order.cell, node: order.node)
        // A retirement revokes the credentials too, and no later kit would help.
        let cell: CellIdentity = CellIdentity(authority: trustDomain, cell: order.cell)
        if order.role == .node, relay.set.retirements(in: trustDomain).contains(cell) {
            throw JoinFailure("cell \(order.cell) was retired, and cannot be recovered")
        }
        let credential: IssuedCertificate = try authenticate(body, policy)
        var application: Application = Application(
            role: order.role,
            cell: order.cell,
            node: order.node,
            peer: try ports.certificates.request(in: body.peer)
        )
        let former: Certificate? = try order.formerCertificate.map {
            try ports.certificates.certificates(in: $0, name: "the former certificate")[0]
        }.flatMap { policy.signer.hasIssued($0) ? $0 : nil }
        if order.role == .edge {
            return try recover(edge: identity, application, former: former, credential: credential, policy, completion)
        }
        guard order.cell != own.cell else { throw JoinFailure("the issuing cell recovers with the CA in its kit") }
        if let known = registry.nodes[application.id], known.peer.key != application.peer.keyID {
            throw JoinFailure("cell \(order.cell) has had a node \(order.node); choose another name")
        }
        application.api = try body.api.map { try ports.certificates.request(in: $0) }
        application.hosts = try recoveredHosts(order)
        try check(application)
        if registry.records(of: order.cell).isEmpty, let former,
            let lost = NodeIdentity(former.identity, trustDomain: trustDomain), lost.cell == order.cell,
            policy.revocations.cutoff(of: lost.uri).map({ $0 < former.notBefore }) ?? true
        {
            adopt(former.identity.dnsNames, for: order.cell)
            // So that it can be revoked with the other lost nodes.
            save(policy.implied(by: former, lost)) { _ in }
        }
        let id: String = Registry.holderID(.node, order.cell)
        let noteUse: () -> [ConfigurationChange] = { [self, key = application.peer.keyID] in
            var holder: RecoveryHolder = registry.credentials[id] ?? RecoveryHolder()
            holder.noteUse(of: credential, by: key, policy)
            return [registry.set(holder, as: id)] + backdateEnrollments(in: order.cell, before: order.node)
        }
        enroll(application, spending: noteUse) { result in completion(result.map(policy.signer.credentials)) }
    }

    /// Makes the other nodes of a cell precede one that enrolls now, even if the clock was ahead when they enrolled.
    private func backdateEnrollments(in cell: String, before node: String) -> [ConfigurationChange] {
        let latest: Int64 = now.milliseconds - 1
        return registry.records(of: cell).filter { $0.node != node && $0.enrolled ?? 0 > latest }.map { known in
            var record: Enrollee = known
            record.enrolled = latest
            return registry.set(record)
        }
    }

    /// Returns the credential whose key has signed a request.
    private func authenticate(_ body: RecoveryRequest, _ policy: IssuancePolicy) throws -> IssuedCertificate {
        let cell: String = body.order.cell
        let holder: Certificate = try ports.certificates.certificates(in: body.holder, name: "the credential")[0]
        guard ports.certificates.verifies(Hexadecimal.bytes(body.signature) ?? [], of: body.message, by: holder) else {
            throw JoinFailure("the request was altered")
        }
        let known: RecoveryHolder? = registry.credentials[Registry.holderID(body.order.role, cell)]
        var candidates: [IssuedCertificate] = known?.credentials ?? []
        if let text = body.order.credential {
            let shown: Certificate = try ports.certificates.certificates(in: text, name: "the credential")[0]
            if policy.signer.hasIssued(shown), shown.identity.uris == [credentialURI(of: cell, policy.signer)] {
                candidates.append(IssuedCertificate(shown, authority: ""))
            }
        }
        guard known?.withdrawn.contains(holder.keyID) != true, !isRevoked(credential: holder.keyID, of: cell, policy),
            let credential = candidates.filter({ $0.key == holder.keyID && isInForce($0, of: cell, policy) }).max(by: {
                $0.start < $1.start
            })
        else {
            throw JoinFailure(
                "the kit's credential is revoked, has expired, or was never registered for \(cell); use its latest kit"
            )
        }
        return credential
    }

    /// The hosts that the machine names, and the names that the cell's nodes share.
    private func recoveredHosts(_ order: RecoveryOrder) throws -> [String] {
        let given: [String] = order.hosts.map(\.canonicalHost)
        guard !given.isEmpty, given.count <= 32, given.allSatisfy(\.isHost) else {
            throw JoinFailure("the node needs 1 to 32 host names or IP addresses")
        }
        let all: [Enrollee] = registry.records(of: order.cell).filter { $0.node != order.node && !$0.hosts.isEmpty }
        let live: [Enrollee] = all.filter { $0.revoked == nil }
        let context: TokenTable.Context = try context()
        try tokens.checkOwner(of: given, is: order.cell, context)
        // The operator may have revoked the lost nodes already.
        let lost: [Enrollee] = live.isEmpty ? all.sorted { $0.peer.start < $1.peer.start }.suffix(1) : live
        let shared: [String] = (lost.first?.hosts ?? []).filter { host in
            !host.isAddress && !given.contains(host) && lost.allSatisfy { $0.hosts.contains(host) }
        }
        if live.isEmpty { try tokens.checkOwner(of: shared, is: order.cell, context) }
        return given + shared
    }

    /// The registry keeps the edge's present key until the new one is first used; see ``beginSuccession(of:)``.
    private func recover(
        edge identity: NodeIdentity,
        _ given: Application,
        former: Certificate?,
        credential: IssuedCertificate,
        _ policy: IssuancePolicy,
        _ completion: @escaping (Result<NodeCredentialSet, any Error>) -> Void
    ) throws {
        var changes: [ConfigurationChange] = []
        if registry.edges[given.id] == nil, let former, former.identity.uris == [identity.uri] {
            let lost: Enrollee = policy.implied(by: former, identity)
            if !policy.revocations.bars(lost.peer, of: identity) {
                try checkRoom(forEdge: lost.id, accounts: lost.accounts, key: nil)
                changes.append(registry.set(lost))
            }
        }
        guard let known = registry.edges[given.id], known.revoked == nil,
            !policy.revocations.bars(known.peer, of: identity)
        else {
            throw JoinFailure("the edge \(given.node) is revoked or unknown; `busbar edge invite` prints a token")
        }
        if known.peer.key == given.peer.keyID { return completion(.success(policy.signer.credentials(for: known))) }
        var application: Application = given
        application.ownNames = known.ownNames
        let record: Enrollee = try policy.enroll(application, known: nil, names: nil)
        let id: String = Registry.holderID(.edge, given.id)
        var holder: RecoveryHolder = registry.credentials[id] ?? RecoveryHolder(credentials: [credential])
        holder.successor = record.peer.key
        holder.noteUse(of: credential, by: record.peer.key, policy)
        write(changes + [registry.set(holder, as: id)]) { [self] error in
            if let error { return completion(.failure(error)) }
            count(.enrolled, .edge)
            completion(.success(policy.signer.credentials(for: record)))
        }
    }

    /// If a recovered edge asks for the first time, puts it in the place of the former key. Returns whether that has begun.
    func beginSuccession(of proof: RenewalProof) throws -> Bool {
        let id: String = Registry.holderID(.edge, proof.id)
        guard registry.credentials[id]?.successor == proof.peer.key, let known = registry.edges[proof.id],
            known.revoked == nil, known.peer.key != proof.peer.key
        else { return false }
        let policy: IssuancePolicy = try policy(.edge)
        guard let leaf = proof.peer.leaf(of: policy.signer), leaf.identity.uris == [known.uri] else { return false }
        var next: Enrollee = policy.implied(by: leaf, known.identity)
        guard !policy.revocations.bars(next.peer, of: next.identity) else { return false }
        next.release { !known.accounts.contains($0.description) }
        // The entry for the name covers the machines of earlier attempts, and keys that a restored cell does not know.
        let cutoff: Timestamp = leaf.notBefore + .seconds(-1)
        let entries: [EdgeSerial] =
            policy.entries(revokingKeysOf: known) + policy.revocations.entries(revoking: known.identity, cutoff: cutoff)
        // The record changes first, so that the former key renews no more.
        _ = registry.set(next)
        refresh(.edge, revoking: entries) { [self, next] error in
            guard let present = registry.edges[next.id], present.peer.key == next.peer.key, present.revoked == nil
            else { return }
            guard error == nil else {
                // The edge asks again.
                _ = registry.set(known)
                return
            }
            ports.log.notice("a recovered edge has replaced its former key", ["edge": next.id])
            save(present) { _ in }
        }
        return true
    }
}
