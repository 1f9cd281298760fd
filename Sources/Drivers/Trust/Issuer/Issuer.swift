import EventModel
import Membership
import SansIO
import StorePorts

/// The CAs on the leader of a cell, with the ``Registry`` and the tokens: it enrolls, renews and revokes nodes and edges. Belongs to
/// the shard.
package final class Issuer {
    package enum Outcome: String, CaseIterable {
        case enrolled, renewed, refused
    }

    package let settings: IssuanceSettings
    package internal(set) var registry: Registry
    package internal(set) var tokens: TokenTable
    /// Each CA, or why it cannot be used.
    package private(set) var signers: [AuthorityKind: Result<Signer, any Error>] = [:]
    package internal(set) var outcomes: [AuthorityKind: [Outcome: Int]] = [:]
    let own: NodeIdentity
    let trustDomain: String
    let ports: TrustPorts
    let store: any StorePort
    let relay: RevocationRelay
    let view: any ClusterViewPort
    weak var guardrails: (any GuardrailPort)?
    weak var recorder: (any GroupRecorder)?
    private(set) lazy var held: HeldRenewals = HeldRenewals(self)
    private(set) var listeners: IssuerAddresses = IssuerAddresses()
    /// A digest of everything that nodes get besides their own certificates.
    private(set) var version: String = ""
    /// Limits how often each holder can lengthen a list by withdrawing recovery credentials.
    var withdrawals: [String: RateBudget] = [:]
    /// The URIs that this leader has revoked and not enrolled since. Repeating the command does not lengthen the list.
    private var revokedNames: Set<String> = []
    /// The cells whose retirement the maintenance is finishing.
    private var retiring: Set<String> = []
    /// See ``IssuancePolicy/loaded``.
    let loaded: Timestamp
    private var isMerging: Bool = false
    /// When the list of each CA began after the last ``refresh(_:revoking:completion:)``. Machines may have it in their files.
    private var listStarts: [AuthorityKind: Timestamp] = [:]

    /// The most records that one step of the maintenance writes.
    private static let batchSize: Int = 100

    init(
        _ settings: IssuanceSettings,
        own: NodeIdentity,
        trustDomain: String,
        registry: Registry,
        tokens: TokenTable,
        relay: RevocationRelay,
        store: any StorePort,
        view: any ClusterViewPort,
        ports: TrustPorts
    ) {
        self.settings = settings
        self.own = own
        self.trustDomain = trustDomain
        self.registry = registry
        self.tokens = tokens
        self.relay = relay
        self.store = store
        self.view = view
        self.ports = ports
        loaded = ports.clock.wall
    }

    /// Certificates are verified by the wall clock.
    package var now: Timestamp { ports.clock.wall }

    package func signer(_ kind: AuthorityKind) throws -> Signer {
        switch signers[kind] {
        case .success(let signer)?: return signer
        case .failure(let error)?: throw Self.unusable(kind, error)
        case nil:
            throw Self.unusable(
                kind,
                JoinFailure(settings.kinds.contains(kind) ? "it is being loaded" : "this cell has none")
            )
        }
    }

    /// Nil while the CA cannot be used; ``signers`` has the reason.
    package func usableSigner(_ kind: AuthorityKind) -> Signer? {
        if case .success(let signer)? = signers[kind] { signer } else { nil }
    }

    private static func unusable(_ kind: AuthorityKind, _ error: any Error) -> TrustRefusal {
        .unavailable("the \(kind.rawValue) CA cannot be used: \(error)")
    }

    func policy(_ kind: AuthorityKind) throws -> IssuancePolicy { policy(try signer(kind)) }

    private func policy(_ signer: Signer) -> IssuancePolicy {
        IssuancePolicy(
            signer: signer,
            revocations: AuthorityRevocations(relay.set, of: signer),
            trust: ports.trust,
            grace: settings.grace,
            loaded: loaded,
            now: now
        )
    }

    package func hasDivergedLists(_ kind: AuthorityKind) -> Bool {
        usableSigner(kind).map { policy($0).revocations.areDiverged } ?? false
    }

    private func starts(ofListsBy signer: Signer) -> [Timestamp] {
        relay.set.lists.filter { $0.issuerKey == signer.key.certificate.keyID }.map(\.list.thisUpdate)
    }

    /// Whether a list from before a restore stands beside the one that this cell has signed since, or has replaced it but begins earlier.
    private func hasReturnedList(_ kind: AuthorityKind) -> Bool {
        guard let signer = usableSigner(kind), let last = listStarts[kind] else { return false }
        return hasDivergedLists(kind) || last <= now && starts(ofListsBy: signer).contains { $0 < last }
    }

    /// Signs anew as soon as a list from before a restore is back. Nodes enforce the list that begins last, and until then that is
    /// one which lacks revocations.
    func mergeReturnedLists() {
        guard !isMerging, settings.kinds.contains(where: hasReturnedList) else { return }
        isMerging = true
        refreshAll { [self] _ in
            isMerging = false
            // Credentials have the lists that were in force when their CA was read.
            refreshAll { _ in }
        }
    }

    /// `HOST:PORT` of the enrollment listener of each member, by its name.
    package var addresses: [String: String] {
        view.members.reduce(into: [:]) { $0[$1.name] = "\(settings.address(of: $1))" }
    }

    /// The names that a node's cell gives it; nil for an edge.
    func names(_ role: AuthorityKind, of cell: String) -> [String]? { role == .edge ? nil : registry.names(of: cell) }

    func count(_ outcome: Outcome, _ role: AuthorityKind) { outcomes[role, default: [:]][outcome, default: 0] += 1 }

    /// Puts a record into the registry, and stores `changes` in the same write.
    func save(
        _ record: Enrollee,
        with changes: [ConfigurationChange] = [],
        completion: @escaping ((any Error)?) -> Void
    ) {
        let known: Enrollee? = registry[record.role, record.id]
        precondition(
            record.revoked != nil || known?.revoked == nil || known?.peer.key != record.peer.key,
            "a revoked key stays revoked"
        )
        if record.revoked == nil { revokedNames.remove(record.uri) }
        write(changes + [registry.set(record)], completion: completion)
    }

    func write(_ changes: [ConfigurationChange], completion: @escaping ((any Error)?) -> Void = { _ in }) {
        store.keep(changes) { [log = ports.log] error in
            if let error { log.warning("the registry cannot be stored", ["error": "\(error)"]) }
            completion(error)
        }
        let prefixes: [String] = [GrantTable.prefix, Enrollee.prefix(of: .edge)]
        if changes.contains(where: { prefixes.contains(where: $0.key.hasPrefix) }) { guardrails?.registryChanged() }
        if changes.contains(where: { !$0.key.hasPrefix(GrantTable.prefix) }) { recorder?.registryChanged() }
    }

    /// Throws what ``enroll(_:spending:completion:)`` would refuse, so that the caller need not spend a token.
    func check(_ application: Application) throws {
        let known: Enrollee? = registry[application.role, application.id]
        try checkIsOther(policy(application.role).check(application, known: known))
        if application.role == .node { try checkIsNotRetired(application.cell) }
        if application.role == .node, let known, known.peer.key != application.peer.keyID {
            try checkQuorum(without: known.identity)
        }
        try registry.checkCapacity(application.role, for: application.id)
    }

    func checkIsOther(_ node: NodeIdentity) throws {
        guard node == own else { return }
        throw JoinFailure("\(node.node) is the leader of the issuing cell; hand over to another member first")
    }

    /// A new key revokes the former one at once. If that ends the quorum, the new certificate can never be stored.
    func checkQuorum(without node: NodeIdentity) throws {
        let members: [String] = view.members.map(\.name)
        guard node.cell == own.cell, members.contains(node.node), 2 * (members.count - 1) <= members.count else {
            return
        }
        throw JoinFailure(
            "the issuing cell needs \(node.node) for its quorum; first add a member, or run `busbar cell remove \(node.node)`"
        )
    }

    func checkIsNotRetired(_ cell: String) throws {
        guard relay.set.retirements(in: trustDomain).contains(CellIdentity(authority: trustDomain, cell: cell)) else {
            return
        }
        throw JoinFailure("cell \(cell) is retired; choose another name")
    }

    /// Issues the first certificates of a node or an edge. It can be repeated. An earlier node with this name and another key is
    /// revoked first. `spend` is called once the certificates are signed, and its changes are stored in the same write.
    func enroll(
        _ application: Application,
        spending spend: @escaping () throws -> [ConfigurationChange],
        completion: @escaping (Result<Enrollee, any Error>) -> Void
    ) {
        do {
            try check(application)
            let role: AuthorityKind = application.role
            let policy: IssuancePolicy = try policy(role)
            let known: Enrollee? = registry[role, application.id]
            if role == .node, let known, known.peer.key != application.peer.keyID,
                !policy.revocations.lists(key: known.peer.key)
            {
                return revoke(role, cell: known.cell, node: known.node) { [self] error in
                    if let error { return completion(.failure(error)) }
                    enroll(application, spending: spend, completion: completion)
                }
            }
            let identity: NodeIdentity = try policy.signer.identity(cell: application.cell, node: application.node)
            if let pause = policy.pause(beforeEnrolling: identity, known: known) {
                _ = ports.clock.schedule(after: pause, for: .node) { [self] in
                    enroll(application, spending: spend, completion: completion)
                }
                return
            }
            var record: Enrollee = try policy.enroll(
                application,
                known: known,
                names: names(role, of: application.cell)
            )
            if role == .edge { record.anchors = policy.signer.anchors } else { record.enrolled = now.milliseconds }
            // Also if nothing is new, because the write for an earlier request may have failed.
            save(record, with: try spend()) { [self, record] error in
                if let error {
                    return completion(.failure(TrustRefusal.unavailable("the certificate cannot be stored: \(error)")))
                }
                if record.peer != known?.peer { count(.enrolled, role) }
                if role == .node {
                    if record.cell == own.cell { refresh(.node) }
                    ports.log.notice("a node is enrolled", ["enrolled": record.id])
                }
                completion(.success(record))
            }
        } catch {
            completion(.failure(error))
        }
    }

    /// Revokes all certificates of a node or an edge and ends its renewals, also if this cell has no record of it. Completes when
    /// that is durable. `further` are entries for the same list.
    package func revoke(
        _ role: AuthorityKind,
        cell: String,
        node: String,
        listing further: [EdgeSerial] = [],
        completion: @escaping ((any Error)?) -> Void
    ) {
        do {
            let policy: IssuancePolicy = try policy(role)
            let identity: NodeIdentity = try policy.signer.identity(cell: cell, node: node)
            let id: String = Enrollee.id(role, cell: cell, node: node)
            try checkIsOther(identity)
            var entries: [EdgeSerial] = further
            if !hasRevoked(identity, policy) { entries += policy.entries(revokingName: identity, registry[role, id]) }
            if var record = registry[role, id] {
                entries += policy.entries(revokingKeysOf: record)
                // No renewal may pass while the list is being signed.
                record.revoked = record.revoked ?? policy.now.milliseconds
                _ = registry.set(record)
            }
            let key: String? = registry[role, id]?.peer.key
            refresh(role, revoking: entries) { [self] error in
                if let error { return completion(TrustRefusal.unavailable("the revocation is not stored: \(error)")) }
                // A machine with another key may have been adopted meanwhile.
                guard registry[role, id]?.peer.key == key else {
                    return revoke(role, cell: cell, node: node, completion: completion)
                }
                revokedNames.insert(identity.uri)
                ports.log.notice(
                    role == .edge ? "an edge is revoked" : "a node is revoked",
                    [role == .edge ? "edge" : "revoked": id]
                )
                if let record = registry[role, id] { save(record, completion: completion) } else { completion(nil) }
            }
        } catch {
            completion(error)
        }
    }

    func hasRevoked(_ node: NodeIdentity, _ policy: IssuancePolicy) -> Bool {
        revokedNames.contains(node.uri) && policy.revocations.cutoff(of: node.uri) != nil
    }

    /// ``refresh(_:revoking:completion:)`` for each CA. Completes with the first error.
    package func refreshAll(completion: @escaping ((any Error)?) -> Void) {
        guard settings.issuesNodes else { return refresh(.edge, completion: completion) }
        refresh(.node) { [self] first in refresh(.edge) { completion(first ?? $0) } }
    }

    private func read(_ kind: AuthorityKind, completion: @escaping (Result<Signer, any Error>) -> Void) {
        ports.side.run(
            { [settings, trustDomain, trust = ports.trust, certificates = ports.certificates] in
                Result {
                    try Signer(
                        loading: kind,
                        settings,
                        trustDomain: trustDomain,
                        trust: trust,
                        certificates: certificates
                    )
                }
            },
            then: completion
        )
    }

    /// Reads the edge CA and the roots again, without waiting for the store.
    package func rereadEdgeCA(completion: @escaping () -> Void) {
        read(.edge) { [self] result in
            signers[.edge] = result
            completion()
        }
    }

    /// Reads a CA and the roots again, and brings its revocation list up to date. Completes when the list is durable.
    package func refresh(
        _ kind: AuthorityKind,
        revoking serials: [EdgeSerial] = [],
        completion: @escaping ((any Error)?) -> Void = { _ in }
    ) {
        let trust: any TrustStorePort = ports.trust
        read(kind) { [self] result in
            let loaded: Signer
            do { loaded = try result.get() } catch {
                signers[kind] = result
                return completion(Self.unusable(kind, error))
            }
            let former: String? = relay.digest
            let cells: Set<String> = Set(registry.nodes.values.map { NameRevocation.cell(of: $0.uri) })
            relay.update { [now, last = listStarts[kind]] in
                try loaded.sign(&$0, adding: serials, filed: trust.ownLists, cells: cells, after: last, now: now)
            } completion: { [self] error in
                listStarts[kind] = starts(ofListsBy: loaded).max()
                if let error, !relay.set.lists.contains(where: { $0.issuerKey == loaded.key.certificate.keyID }) {
                    signers[kind] = .failure(error)
                } else if kind == .node {
                    publish(loaded)
                } else {
                    signers[kind] = .success(loaded)
                    // A node that joins starts with the published lists, and must not accept an edge that was just revoked.
                    if settings.issuesNodes, !serials.isEmpty, relay.digest != former { refresh(.node) }
                }
                completion(error)
            }
        }
    }

    /// Takes the node CA into use, and tells the nodes what is new.
    private func publish(_ loaded: Signer) {
        var signer: Signer = loaded
        let current: [CRL] = relay.set.current.map(\.list)
        signer.common.revocationLists =
            relay.set.inForce.filter(current.contains).map(\.pem).joined() + loaded.common.revocationLists
        signers[.node] = .success(signer)
        let known: [String: String] = addresses
        // A node is announced before it joins, because it may lead soon afterwards, and only the leader listens.
        let joining: [String] = registry.records(of: own.cell).filter { $0.revoked == nil && known[$0.node] == nil }
            .compactMap { $0.hosts.first.map { "\(NodeEndpoint(host: $0, port: settings.listener.port))" } }
        listeners = IssuerAddresses(listeners: known.values.sorted() + joining.sorted())
        for member in view.members {
            guard let node = NodeIdentity(authority: own.authority, cell: own.cell, node: member.name) else { continue }
            listeners.peers[node.uri] = "\(member.endpoint)"
        }
        version = IssuedCertificate.digest([
            signer.common.roots, signer.common.revocationLists, String(decoding: listeners.jsonBytes, as: UTF8.self),
        ])
        held.review()
        guardrails?.authorityLoaded()
        recorder?.registryChanged()
    }

    /// Revokes the certificates whose coverage has ended, notes revocations that only a list has, forgets obsolete ones, and stores
    /// what edges have reported, by their URIs.
    func maintain(contacts: [String: EdgeContact], clocks: [String: ClockSample]) {
        for kind in settings.kinds {
            guard let signer = usableSigner(kind) else {
                refresh(kind)
                continue
            }
            let policy: IssuancePolicy = policy(signer)
            var updates: [Enrollee] = []
            var entries: [EdgeSerial] = entriesAgainstRevokedKits(policy)
            var granted: [String: [String]] = [:]
            for known in (kind == .edge ? registry.edges : registry.nodes).values {
                var record: Enrollee = known
                if record.revoked == nil, policy.revocations.bars(record.peer, of: record.identity) {
                    record.revoked = policy.now.milliseconds
                }
                entries += policy.entries(escapedBy: record)
                if kind == .node {
                    granted[record.cell] = granted[record.cell] ?? registry.names(of: record.cell)
                    followCoverage(&record, names: granted[record.cell] ?? [], policy)
                    entries += policy.dueEnding(of: record, isIssuing: record.cell == own.cell)
                } else {
                    if record.revoked == nil, let hosted = view.accounts(ofEdge: record.identity) {
                        record.release { !hosted.contains($0) && isHostedByCell($0) }
                    }
                    _ = record.observe(contacts[record.uri], clock: clocks[record.uri], now: policy.now)
                }
                if record != known || record.revoked != nil && record.isObsolete(at: policy.now) {
                    updates.append(record)
                }
            }
            updates.sort { $0.id < $1.id }
            write(updates.prefix(kind == .edge ? Self.batchSize : updates.count).map { apply($0, now: policy.now) })
            refresh(kind, revoking: entries)
            if kind == .node { finishRetirements() }
        }
    }

    /// After a restore or a failover, the list may retire a cell of which the registry still has something.
    private func finishRetirements() {
        let retired: CellRetirement.Index = relay.set.retirements(in: trustDomain)
        let cells: Set<String> = registry.grants.grantees.union(registry.gateways).union(
            registry.nodes.values.map(\.cell)
        )
        for cell in cells.subtracting(retiring).sorted()
        where cell != own.cell && retired.contains(CellIdentity(authority: trustDomain, cell: cell)) {
            let hasGrants: Bool =
                !registry.grants.scope(of: cell).accounts.isEmpty || registry.grants.permits[cell]?.isEmpty == false
            guard hasGrants || registry.gateways.contains(cell) || !registry.nodes(of: cell).isEmpty else { continue }
            retiring.insert(cell)
            retire(cell) { [self] error in
                retiring.remove(cell)
                if let error { ports.log.warning("a retirement is unfinished", ["cell": cell, "error": "\(error)"]) }
            }
        }
    }

    private func apply(_ update: Enrollee, now: Timestamp) -> ConfigurationChange {
        let known: Enrollee? = registry[update.role, update.id]
        if known?.revoked != nil, update.isObsolete(at: now) { return registry.forget(update) }
        if known?.ownNames != update.ownNames {
            ports.log.notice("an edge has given accounts away", ["edge": update.id])
        }
        return registry.set(update)
    }

    private func followCoverage(_ record: inout Enrollee, names: [String], _ policy: IssuancePolicy) {
        if let cutoff = policy.revocations.cutoff(of: record.uri), !relay.isUnsaved {
            record.endings.removeAll { $0.cutoff <= cutoff.milliseconds }
        }
        guard record.revoked == nil else { return }
        do { record = try policy.noteExcess(record, over: names) } catch {
            ports.log.warning("the coverage of a node cannot be checked", ["enrolled": record.id, "error": "\(error)"])
        }
    }

    /// Whether this cell hosts an account, or another one that is not among its edges.
    package func isHostedByCell(_ account: AccountID) -> Bool {
        guard let signer = usableSigner(.edge) else { return false }
        return view.hosts(account) || view.cell(hosting: account).map { $0.authority != signer.host } == true
    }
}

extension Signer {
    /// Brings the CA's list up to date. `filed` are the lists in the node's own files, and `cells` the names of the entries
    /// for whole cells. The list begins no earlier than those in the files, or than `last`.
    func sign(
        _ set: inout RevocationSet,
        adding serials: [EdgeSerial],
        filed: [CRL],
        cells: Set<String>,
        after last: Timestamp? = nil,
        now: Timestamp
    ) throws {
        var earliest: Timestamp = last.flatMap { $0 <= now ? $0 : nil } ?? .zero
        // After a restore, a file may have revocations that the store lacks.
        for list in filed where list.thisUpdate <= now && certificates.isSigned(list, by: key.certificate) {
            // An operator may have signed a list of another form with this CA, which is enforced but not relayed.
            guard certificates.serials(of: list).allSatisfy({ EdgeSerial($0) != nil }), list.number > 0 else {
                continue
            }
            try set.receive(key.certificate.pem + list.pem, roots: roots, now: now)
            earliest = max(earliest, list.thisUpdate)
        }
        var entries: [EdgeSerial] = serials
        if !set.lists.contains(where: { $0.issuerKey == key.certificate.keyID }) {
            // A restore may bring back a record that only the list of a former CA revokes.
            let keys: [String] = former.map(\.certificate.keyID)
            // A cell that was recovered while the clock was ahead could otherwise enroll nobody under this CA either.
            let present: [EdgeSerial] = cells.flatMap { AuthorityRevocations.entry(for: $0, cutoff: now) }
            entries += set.lists.filter { keys.contains($0.issuerKey) }.flatMap(\.serials).filter { entry in
                !present.contains { $0.end < entry.end && $0.key == entry.key }
            }
        }
        try set.sign(adding: entries, by: key, from: earliest, now: now)
    }
}
