import AWSWire
import EventModel
import Logging
import NodeCluster
import NodeSettings
import NodeSupport
import SansIO
import StorePorts
import TLS

/// The node CA on the leader of the issuing cell: it enrolls and revokes nodes, and ends coverage. ``RenewalDesk`` takes their
/// requests for renewals. As with ``Invitations``, a change applies here before it is stored. Belongs to the shard.
package final class NodeIssuer {
    package enum Outcome: String, CaseIterable {
        case enrolled, renewed, refused
    }

    /// The DNS names for the certificates of a cell's members. Nil keeps those that they have.
    package var names: (_ cell: String) -> [String]? = { _ in nil }
    /// Called before ``names`` with those of a certificate that this cell has no record of: the first one, or one that was issued
    /// after the backup from which the cell was restored.
    package var adopt: (_ cell: String, _ dnsNames: [String]) -> Void = { _, _ in }

    package let settings: NodeConfiguration.Enrollment
    /// The CA, or why it cannot be used.
    package private(set) var certifier: Result<NodeCertifier, any Error> = .failure(JoinFailure("it is being loaded"))
    /// By ``NodeRecord/id``.
    package private(set) var records: [String: NodeRecord] = [:]
    package internal(set) var outcomes: [Outcome: Int] = [:]
    var audit: AuditTrail?
    var members: () -> [AdvertisedMember] = { [] }
    let clock: any ClockPort
    private(set) lazy var desk: RenewalDesk = RenewalDesk(self)

    private let own: NodeIdentity
    private let certificates: CertificateStore
    private let relay: RevocationRelay
    private let store: any StorePort
    private let side: any SidePort
    private let log: Logger
    /// What all nodes get, without a chain.
    private var common: EdgeCredentials = EdgeCredentials(chain: "", roots: "", revocationLists: "")
    private var issuers: IssuerAddresses = IssuerAddresses()
    private(set) var version: String = ""

    static let prefix: String = "enrolled-node/"
    private static let maximumCount: Int = 4_096

    /// `entries` are those with ``prefix``.
    init(
        _ settings: NodeConfiguration.Enrollment,
        own: NodeIdentity,
        entries: [ConfigurationEntry],
        certificates: CertificateStore,
        relay: RevocationRelay,
        ports: (store: any StorePort, side: any SidePort, clock: any ClockPort),
        log: Logger
    ) throws {
        (self.settings, self.own, self.certificates, self.relay, self.log) = (settings, own, certificates, relay, log)
        (store, side, clock) = ports
        for entry in entries {
            guard let record = NodeRecord(json: entry.value) else {
                throw JoinFailure("the stored entry \(entry.key) is malformed")
            }
            records[record.id] = record
        }
    }

    /// The nodes of a cell that are not revoked.
    package func nodes(of cell: String) -> [String] {
        records.values.filter { $0.cell == cell && $0.revoked == nil }.map(\.node).sorted()
    }

    /// `HOST:PORT` of the enrollment listener of each member, by its name.
    package var addresses: [String: String] {
        let port = UInt16(clamping: settings.listener.port)
        let all = members().map {
            ($0.name, "\(settings.addresses[$0.name] ?? NodeEndpoint(host: $0.endpoint.host, port: port))")
        }
        return Dictionary(all) { first, _ in first }
    }

    /// Completes when all nodes of a cell use certificates with its present ``names``, or after a limit with those that do not.
    package func renewNow(_ cell: String, within limit: Duration, completion: @escaping ([String]) -> Void) {
        desk.renewNow(cell, within: limit, completion: completion)
    }

    func policy() throws -> NodePolicy {
        let certifier = try certifier.mapError { Unavailable(description: "the node CA cannot be used: \($0)") }.get()
        let revocations = NodeRevocations(relay.set, of: certifier)
        return NodePolicy(certifier: certifier, revocations: revocations, grace: settings.grace, now: clock.wall)
    }

    /// A failure that is no refusal: the request may succeed later.
    struct Unavailable: Error, CustomStringConvertible {
        let description: String
    }

    func response(for record: NodeRecord, _ certifier: NodeCertifier) -> RenewalResponse {
        var credentials = NodeCredentialSet(peers: common, api: record.api.map { certifier.chain($0.pem) })
        credentials.peers.chain = certifier.chain(record.peer.pem)
        return RenewalResponse(credentials: credentials, issuers: issuers, version: version)
    }

    /// Checks that there is room for a record.
    func checkRoom(for id: String) throws {
        guard records[id] == nil, records.count >= Self.maximumCount else { return }
        throw JoinFailure("a cell enrolls at most \(Self.maximumCount) nodes")
    }

    func save(
        _ record: NodeRecord,
        with changes: [ConfigurationChange] = [],
        completion: @escaping ((any Error)?) -> Void
    ) {
        records[record.id] = record
        write(changes + [ConfigurationChange(key: Self.prefix + record.id, value: record.jsonBytes)], completion)
    }

    private func write(_ changes: [ConfigurationChange], _ completion: @escaping ((any Error)?) -> Void) {
        store.configure(changes) { [log] result in
            guard case .failure(let error) = result else { return completion(nil) }
            log.warning("the state of enrolled nodes cannot be stored", metadata: ["error": "\(error)"])
            completion(error)
        }
    }

    /// Throws what ``enroll(_:storing:completion:)`` would refuse, so that the caller need not spend a token.
    package func check(_ application: NodeApplication) throws {
        let id = "\(application.cell)/\(application.node)"
        try checkIsOther(policy().check(application, known: records[id]))
        try checkRoom(for: id)
    }

    private func checkIsOther(_ node: NodeIdentity) throws {
        guard node == own else { return }
        throw JoinFailure("\(node.node) is the leader of the issuing cell; hand over to another member first")
    }

    /// Issues the first certificates of a node, and stores `changes` in the same write. It can be repeated. An earlier machine with
    /// this name and another key is revoked.
    ///
    /// A `JoinFailure` is a refusal. After any other error, the request may succeed later.
    package func enroll(
        _ application: NodeApplication,
        storing changes: [ConfigurationChange],
        completion: @escaping (Result<NodeCredentialSet, any Error>) -> Void
    ) {
        do {
            try check(application)
            let (policy, known) = (try policy(), records["\(application.cell)/\(application.node)"])
            if let known, known.peer.key != application.peer.keyID, !policy.revocations.lists(key: known.peer.key) {
                return revoke(cell: known.cell, node: known.node) { [self] error in
                    if let error { return completion(.failure(error)) }
                    enroll(application, storing: changes, completion: completion)
                }
            }
            let record = try policy.enroll(
                application,
                known: known,
                names: names(application.cell) ?? inherited(application.cell)
            )
            save(record, with: changes) { [self] error in
                if let error { return completion(.failure(error)) }
                outcomes[.enrolled, default: 0] += 1
                if record.cell == own.cell { refresh() }
                log.notice("a node is enrolled", metadata: ["enrolled": "\(record.id)"])
                completion(.success(response(for: record, policy.certifier).credentials))
            }
        } catch {
            completion(.failure(error))
        }
    }

    /// The names in the latest certificate of any member of a cell.
    private func inherited(_ cell: String) throws -> [String] {
        let others = records.values.filter { $0.cell == cell && $0.revoked == nil }
        return try others.max { $0.peer.start < $1.peer.start }?.peer.leaf().identity.dnsNames ?? []
    }

    /// Revokes all certificates of a node and ends its renewals, also if this cell has no record of it. Completes when that is durable.
    package func revoke(cell: String, node: String, completion: @escaping ((any Error)?) -> Void) {
        do {
            let (policy, id) = (try policy(), "\(cell)/\(node)")
            let identity = try policy.certifier.identity(cell: cell, node: node)
            try checkIsOther(identity)
            // No renewal may pass while the list is being signed.
            if records[id]?.revoked == nil { records[id]?.revoked = policy.now.milliseconds }
            let key = records[id]?.peer.key
            refresh(revoking: policy.entries(revoking: identity, records[id])) { [self] error in
                if let error { return completion(Unavailable(description: "the revocation is not stored: \(error)")) }
                // A node may have been adopted meanwhile.
                guard records[id]?.peer.key == key else {
                    return revoke(cell: cell, node: node, completion: completion)
                }
                log.notice("a node is revoked", metadata: ["revoked": "\(id)"])
                if let record = records[id] { save(record, completion: completion) } else { completion(nil) }
            }
        } catch {
            completion(error)
        }
    }

    /// Reads the CA again, and brings its revocation list up to date. Completes when the list is durable.
    func refresh(revoking serials: [EdgeSerial] = [], completion: @escaping ((any Error)?) -> Void = { _ in }) {
        let (settings, peers, domain, now) = (settings, certificates, own.authority, clock.wall)
        side.run {
            Result { () -> (NodeCertifier, [RevocationList]) in
                let roots = peers.authorities
                let lists = peers.revocationLists.filter { roots.contains(where: $0.isSigned) }
                return (try NodeCertifier(settings, roots: roots, trustDomain: domain), lists)
            }
        } then: { [self] result in
            guard case .success((let loaded, let rootLists)) = result else {
                certifier = result.map(\.0)
                return completion(Unavailable(description: "the node CA cannot be used; run `busbar doctor`"))
            }
            relay.update { set in
                // After a restore, the node's file may have revocations that the store lacks.
                for list in peers.ownRevocationLists where list.isSigned(by: loaded.issuer.certificate) {
                    try? set.receive(loaded.issuer.certificate.pem + list.pem, roots: loaded.roots, now: now)
                }
                try set.sign(adding: serials, by: loaded.issuer, now: now)
            } completion: { [self] error in
                if let error, !relay.set.lists.contains(where: { $0.issuerKey == loaded.key }) {
                    certifier = .failure(error)
                } else {
                    publish(loaded, rootLists: rootLists)
                }
                completion(error)
            }
        }
    }

    private func publish(_ loaded: NodeCertifier, rootLists: [RevocationList]) {
        certifier = .success(loaded)
        let current = relay.set.current.map(\.list)
        let lists = (relay.set.inForce.filter(current.contains) + rootLists).map(\.pem).joined()
        common = EdgeCredentials(chain: "", roots: loaded.roots.map(\.pem).joined(), revocationLists: lists)
        let peers = members().compactMap { member in
            NodeIdentity(authority: own.authority, cell: own.cell, node: member.name).map {
                ($0.uri, "\(member.endpoint)")
            }
        }
        // A node is announced before it joins, because it may lead soon afterwards, and only the leader listens.
        let (known, port) = (addresses, UInt16(clamping: settings.listener.port))
        let joining = records.values.filter { $0.cell == own.cell && $0.revoked == nil && known[$0.node] == nil }
            .compactMap { $0.hosts.first.map { "\(NodeEndpoint(host: $0, port: port))" } }
        issuers = IssuerAddresses(
            listeners: known.values.sorted() + joining.sorted(),
            peers: Dictionary(peers) { first, _ in first }
        )
        version = NodeRecord.Certificate.digest([
            common.roots, lists, String(decoding: issuers.jsonBytes, as: UTF8.self),
        ])
        desk.review()
    }

    /// Revokes the certificates whose coverage has ended, notes revocations that only the list has, and forgets obsolete ones.
    func maintain() {
        guard let policy = try? policy() else { return refresh() }
        let granted = Dictionary(uniqueKeysWithValues: Set(records.values.map(\.cell)).map { ($0, names($0)) })
        var serials: [EdgeSerial] = []
        for known in records.values {
            guard let node = try? policy.certifier.identity(cell: known.cell, node: known.node) else { continue }
            if known.revoked != nil, known.peer.serial?.isObsolete(at: policy.now) != false {
                records[known.id] = nil
                write([ConfigurationChange(key: Self.prefix + known.id, value: nil)]) { _ in }
                continue
            }
            var record = known
            if record.revoked == nil, policy.revocations.bars(record.peer, of: node) {
                record.revoked = policy.now.milliseconds
            }
            if let cutoff = policy.revocations.cutoff(of: node), !relay.isUnsaved {
                record.endings.removeAll { $0.cutoff <= cutoff.milliseconds }
            }
            if record.revoked == nil, let names = granted[record.cell] ?? nil {
                record = (try? policy.noteExcess(record, over: names)) ?? record
            }
            if record != known { save(record) { _ in } }
            serials += [policy.dueEnding(of: record, isIssuing: record.cell == own.cell)].compactMap { $0 }
        }
        refresh(revoking: serials)
    }
}
