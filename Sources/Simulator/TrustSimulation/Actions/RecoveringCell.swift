import Backups
import EventModel
import Membership
import MemoryNode
import MemoryPorts
import Replication
import SansIO
import ServiceKit
import Simulation

/// The place of one cell on a machine on which the product's recovery or rehearsal runs. It outlasts a failed command.
final class RecoveringCell: RecoveryStepPort {
    /// As the present command has opened it.
    var source: RecoverySource
    private(set) var copy: RestoredCopy
    /// The recovery point of the last restore; nil while there is no store.
    private(set) var point: Timestamp?
    private(set) var progress: RecoveryProgress?
    /// Nil until the node has started.
    private(set) var site: Site?
    /// Whether the command waits for the original to stop.
    private(set) var isAwaitingStop: Bool = false

    private unowned let user: Operator
    private var until: Timestamp?
    private var request: SwitchRequest?

    var host: Host { copy.host }
    var isRenamed: Bool { progress?.recovery.isRenamed == true }
    private var now: Timestamp { host.machine.now }
    private var promotion: CellPromotion { CellPromotion(site: copy) }

    init(_ source: RecoverySource, on host: Host, by user: Operator) {
        self.source = source
        self.user = user
        copy = RestoredCopy(source.files, on: host)
    }

    var steps: any RecoveryStepPort { self }
    var certificates: any CertificatePort { user.certificates }
    var configurationName: String { "the files of \(source.cell)" }

    func install(_ setup: RecoverySetup) {
        copy.files = source.files
        copy.files.group = nil
        copy.files.kit = source.kit.secret.recipient
        if let seed: NodeEndpoint = setup.seed { copy.files.seeds.insert(seed.host, at: 0) }
        listCells(of: setup)
    }

    func listCells(of setup: RecoverySetup) { if !setup.cells.isEmpty { copy.files.listedCells = setup.cells } }

    /// These cells take no events, so they suspend nobody.
    func restore(until time: Timestamp?, homesElsewhere: [AccountID: String]) throws -> RestoredTimes {
        let times: RestoredTimes = try copy.restore(from: source, until: time)
        until = time
        point = times.data
        return times
    }

    func acquaintances() throws -> Acquaintances { try copy.acquaintances }

    func resolve(_ name: String) -> String? { user.installation.network.machine(at: name)?.endpoint.host }

    func nodeAuthority() throws -> Certificate? {
        try copy.files.present(.nodeAuthority)?.certificate.map {
            try certificates.certificates(in: $0, name: "the CA")[0]
        }
    }

    func issue(as name: String) throws {
        let api: [Certificate] = try certificates.certificates(in: copy.files.credentials.api ?? "", name: "api.pem")
        try user.issue(&copy.files, as: name, hosts: [host.address] + api[0].identity.dnsNames)
    }

    func obstacles() throws -> [String] { try copy.obstacles(with: copy.store) }
}

extension RecoveringCell: RecoveryMachine {
    var dataName: String { "the data of \(source.cell)" }
    var startAdvice: String { "the node of \(source.cell) can start" }

    func exclusively(_ work: () throws -> Void) throws { try work() }

    func storedProgress() -> RecoveryProgress? { progress }

    /// Each step takes a moment, in which a fault may come.
    func save(_ next: RecoveryProgress) throws {
        progress = next
        copy.files.recovery = next.recovery
        user.installation.run(for: .milliseconds(30))
        if user.mishaps.isInterrupted { throw JoinFailure("it is interrupted") }
    }

    func content() -> RecoveryContent {
        guard point != nil else { return .noStore }
        return copy.marker().map { $0.promotingTo == nil } == true ? .copy : .store
    }

    func marker() -> Unpromoted? { copy.marker() }

    func isSuperseded() -> Bool { site?.isSuperseded == true }

    func requireStopped() throws {
        if site != nil, host.process != nil { throw JoinFailure("the node of \(source.cell) runs") }
    }

    /// Each simulated process has its own ports, and its files have no paths.
    func requireFreePorts(for setup: RecoverySetup) {}

    func displacedFiles(by setup: RecoverySetup) -> [String] { [] }

    func hasAddress(_ ipAddress: String) -> Bool { user.installation.network.machine(at: ipAddress) != nil }

    func stopNode() { host.stop() }

    /// No action keeps a warm copy.
    func endFollower() {}

    func setAside() -> String? {
        defer {
            copy = RestoredCopy(source.files, on: host)
            point = nil
            progress = nil
            request = nil
        }
        return point == nil ? nil : "another directory"
    }

    func makeKeys() -> RecoveryProgress.Keys {
        RecoveryProgress.Keys(peer: user.certificates.makeKey(), api: user.certificates.makeKey())
    }

    func registrar() -> Registrar { copy.files.registrar }

    /// The cells of a simulated machine have addresses of their own.
    func enroll(_ given: RecoveryOrder, keys: RecoveryProgress.Keys, at listeners: [NodeEndpoint]) throws {
        var order: RecoveryOrder = given
        order.hosts = given.hosts.map { _ in host.address }
        let files: NodeFiles = copy.files
        let issued: NodeCredentialSet = try user.join(on: host, roots: files.credentials.peers.roots) {
            $0.recover(
                order,
                key: source.kit.secret.credentialKey,
                peerKey: keys.peer,
                apiKey: order.role == .edge ? nil : keys.api,
                at: listeners,
                registrar: files.registrar.cell,
                completion: $1
            )
        }
        copy.files.take(issued, for: NodeKeys(keys), as: order.node)
    }

    func followRoots(for role: AuthorityKind, at listeners: [NodeEndpoint]) throws -> Bool {
        let peers: EdgeCredentials = copy.files.credentials.peers
        let authority: Certificate = try certificates.certificates(in: peers.chain, name: "the chain")[1]
        let roots: String? = try user.join(on: host, roots: peers.roots, kind: .unverified) { [user] joiner, done in
            joiner.fetchRoots(
                for: role,
                signedBy: authority,
                at: listeners,
                random: { user.generator.next() },
                completion: { done(.success($0)) }
            )
        }
        guard let roots else { return false }
        user.installation.say("the recovery follows a change of the root CA")
        copy.files.credentials.peers.roots += roots
        return true
    }

    func beginSwitch(_ asking: SwitchRequest) {
        request = asking
        isAwaitingStop = true
    }

    /// A simulated restore takes no time.
    func sustainSwitch() { isAwaitingStop = false }

    func endSwitch() { isAwaitingStop = false }

    private var storedBucket: (any Bucket)? {
        get throws {
            try Leadership.state(in: copy.store).value(of: SettingKey.offsiteURL).flatMap {
                user.installation.buckets[$0]
            }
        }
    }

    func hasBucket() throws -> Bool { try storedBucket != nil }

    func promote(id: UInt64) throws -> CellPromotion.Outcome? {
        guard let bucket: any Bucket = try source.bucket ?? storedBucket else { preconditionFailure("it has a bucket") }
        let repository: Repository = try source.open(bucket).repository
        if source.bucket == nil {
            if copy.marker() == nil,
                let restored = try copy.store.value(at: RestoredBackup.key).flatMap(RestoredBackup.init(row:))
            {
                copy.setMarker(try restored.marker(url: "the bucket", in: repository, now: now, id: id))
            }
        } else if until == nil, content() == .copy {
            // A promotion first catches up.
            _ = try restore(until: nil, homesElsewhere: [:])
        }
        return copy.marker() == nil ? nil : try promotion.run(in: repository, now: now, id: id)
    }

    func promoteWithoutBucket() throws -> CellPromotion.Outcome {
        try promotion.runWithoutBucket(now: now, random: user.generator.next())
    }

    /// The operator runs `cell set-address` once the node serves.
    func beginAddressChange() {}

    func completeAddressChange(isServing: Bool) -> String? { nil }

    /// Starts the node, unless an earlier command has.
    @discardableResult
    func start() throws -> Site {
        let started: Site = try site ?? copy.serve()
        site = started
        return started
    }

    func startNode(named name: String) throws {
        let isNew: Bool = site == nil
        let started: Site = try start()
        _ = try user.leader(of: started)
        if isNew { user.mishaps.threaten(started) }
    }
}

extension RecoveringCell: RehearsalMachine {
    /// An image has no checksums, and the restore has read its rows.
    func verifyStore() {}

    func standIn(as name: String) throws {
        let certificates: ModelCertificates = user.certificates
        let files: NodeFiles = copy.files
        let keys: NodeKeys = NodeKeys(certificates)
        let root: NewAuthority = try .make(
            "rehearsal",
            signedBy: nil,
            permitted: nil,
            certificates: certificates,
            now: now
        ) {
            user.generator.next()
        }
        var names: CertificateIdentity = try source.peerCertificate.identity
        names.uris = [NodeIdentity.of(files.identity.cell, name, authority: files.identity.authority).uri]
        let validity: ClosedRange<Timestamp> = now...(now + .seconds(86_400))
        var issued: NodeCredentialSet = files.credentials
        issued.peers.roots += root.certificate
        issued.peers.chain = try certificates.authority(certificate: root.certificate, key: root.key).issue(
            LeafDraft(commonName: name, names: names, serial: [2], validity: validity),
            to: certificates.request(forKey: keys.peer)
        ).pem
        copy.files.take(issued, for: keys, as: name)
    }

    func renew(id: UInt64) throws { try promotion.rehearse(id: id) }

    func serve() throws -> [String] {
        let isolated: Site = try start()
        isolated.isIsolated = true
        isolated.isGivenUp = true
        let leader: Leadership = try user.leader(of: isolated)
        if let breach = source.expected.flatMap({ user.checker.contents(of: leader, $0) }) { throw breach }
        return ["Accounts: \(leader.accounts.count)"]
    }

    func remove() {
        host.clear()
        user.installation.sites.removeAll { $0 === site }
    }
}

extension NodeKeys {
    fileprivate init(_ keys: RecoveryProgress.Keys) {
        peer = keys.peer
        api = keys.api
    }
}
