import AccessPolicy
import Cluster
import EventModel
import Foundation
import Logging
import Membership
import MemoryPorts
import NodeCluster
import SansIO
import StorePorts
import Synchronization
import TLS
import TestSupport
import Testing

@testable import Enrollment
@testable import NodeSettings
@testable import NodeSupport
@testable import Trust

/// The leader of the issuing cell `hub`, and nodes with their renewal, on a virtual clock. Certificates last five minutes.
final class IssuerScene: PeerLinkPort {
    final class Wall: Sendable { let time = Mutex(Timestamp.zero) }

    struct Machine {
        let files: CredentialFiles
        let own: OwnCredentials
        var control: MemberControl?

        var peer: X509Certificate { files.peers.ownChain[0] }
        var api: X509Certificate { files.listeners[0].ownChain[0] }
        var problem: String? { files.peers.status.renewal?.problem }
    }

    /// A leader that has heard of no other cell, as after a restart while they are down.
    private final class View: ClusterViewPort, NeighbourPort, LeaderPort {
        private unowned let scene: IssuerScene
        var neighbours = Neighbours()
        var onNeighbours: () -> Void = {}

        init(_ scene: IssuerScene) { self.scene = scene }

        var members: [AdvertisedMember] {
            scene.members.map { AdvertisedMember(id: 1, name: $0, endpoint: .init(host: $0, port: 7401)) }
        }
        var knownCells: [CellIdentity] { [] }
        func members(of cell: CellIdentity) -> [String] { [] }
        func hosts(_ account: AccountID) -> Bool { false }
        func cell(hosting account: AccountID) -> CellIdentity? { nil }
        func accounts(ofEdge edge: NodeIdentity) -> [AccountID]? { nil }
        func hasSeen(edge: NodeIdentity) -> Bool { false }
        func labels(ofEdge name: String) -> [String: String] { [:] }
        func keyRing() throws -> String { "" }
        func noteRetention(hours: Int?, of accounts: [AccountID]) {}
        func audit(_ entry: TrustAudit, completion: @escaping () -> Void) { completion() }
        func route(_ path: String, to handler: @escaping (HTTPRequest, any HTTPReply) -> Void) {
            scene.routes[path] = handler
        }
        func remember(_ cells: [RemoteCell]) {}
        func follow(homes: [CellIdentity: PeerNode], cellsOfSeeds: [NodeEndpoint: CellIdentity]) {}
        func meet(_ node: PeerNode) {}
        func certificatesReloaded() {}
        func place(of account: AccountID) -> AccountPlace { .unknown }
        var uplink: PeerAddress? { nil }
        var labelCipher: LabelCipher? { nil }
        func retentionHours(of account: AccountID) -> Int? { nil }
        var waitingEvents: [AccountID: UInt64] { [:] }
        func hasBacklog(for accounts: [AccountID], acceptedUntil time: Timestamp, completion: @escaping (Bool) -> Void)
        {
            completion(false)
        }
        func supersede(by succession: CellSuccession) {}
    }

    private final class Reply: HTTPReply {
        var completion: ((HTTPResponse) -> Void)?
        var onCancel: (() -> Void)?

        func send(_ response: HTTPResponse) {
            completion?(response)
            completion = nil
        }
    }

    static let domain = "example.com"
    static let lifetime = Duration.seconds(300)

    let shard = VirtualShard()
    let log = Logger(label: "") { _ in SwiftLogNoOpLogHandler() }
    let settings: NodeConfiguration.Enrollment
    let port = OpenSSLCertificates()
    let registrar = Registrar(cell: "example.com/hub", addresses: [.init(host: "first", port: 7410)])
    let certifier: Signer
    /// Nil while the issuing cell is down.
    private(set) var plane: ControlPlane?
    private(set) var store: MemoryStore
    var routes: [String: (HTTPRequest, any HTTPReply) -> Void] = [:]
    var machines: [String: Machine] = [:]
    /// The accounts of each cell.
    var grants: [String: [String]] = [:] { didSet { applyGrants() } }
    /// The only enrollment listener that responds, and the node behind it.
    var listener = (host: "first", uri: "spiffe://example.com/cell/hub/node/hub-1")
    var members = ["first"]
    /// What the listener of a standby responds, by its host.
    var standbys: [String: MemberReferral] = [:]
    /// The hosts that were dialed in vain, in order.
    var unreachable: [String] = []
    /// How the next requests for a recovery fail.
    var recoveryFailures: [PeerLinkError] = []
    /// Whether the TLS handshake of a request fails.
    var failsHandshake: (RenewalRequest) -> Bool = { _ in false }
    private var random = SeededGenerator(seed: 71)
    private let edgeAuthority: X509Certificate
    private let folder: String
    private let wall = Wall()

    init() throws {
        folder = try TemporaryFolders.make("busbar-node-ca").path
        let validity = (shard.now + .seconds(-86_400))...(shard.now + .seconds(1_000 * 86_400))
        let (rootKey, key) = (try SigningRequest.makeKey(), try SigningRequest.makeKey())
        let root = try CertificateIssuer.makeRoot(key: rootKey, commonName: "root", serial: [1], validity: validity)
        let authority = try CertificateIssuer(certificate: root.pem, key: rootKey).issueAuthority(
            to: SigningRequest(key: key),
            commonName: "nodes",
            permitted: CertificateIdentity(uris: [Self.domain], dnsNames: []),
            serial: [2],
            validity: validity
        )
        try DurableFile.write(authority.pem, to: folder + "/ca.pem")
        try DurableFile.write(key, to: folder + "/ca.key")
        let edges = try NewAuthority.make(
            "edge",
            signedBy: port.authority(certificate: root.pem, key: rootKey),
            permitted: .init(
                uris: ["edges.example.com"],
                dnsNames: ["account.example.com", "organization.example.com"]
            ),
            certificates: port,
            now: shard.now
        ) { 3 }
        try DurableFile.write(edges.certificate, to: folder + "/edge.pem")
        try DurableFile.write(edges.key, to: folder + "/edge.key")
        edgeAuthority = try X509Certificate.parse(edges.certificate, name: "")[0]
        settings = .init(
            listener: .init(host: "own", port: 7410),
            certificate: folder + "/edge.pem",
            key: folder + "/edge.key",
            nodes: .init(certificate: folder + "/ca.pem", key: folder + "/ca.key"),
            lifetime: Self.lifetime,
            grace: .seconds(3_600)
        )
        certifier = Signer(
            .node,
            key: try port.authority(certificate: authority.pem, key: key),
            roots: [Certificate(root)],
            trustDomain: Self.domain,
            lifetime: Self.lifetime,
            certificates: port
        )
        store = MemoryStore(schedule: shard.post)
        wall.time.withLock { [shard] in $0 = shard.now }
        try add("hub", "hub-1") { [self] peer, api in
            try certifier.first(
                cell: "hub",
                node: "hub-1",
                peerKey: peer,
                apiKey: api,
                hosts: ["first"],
                now: shard.now
            )
        }
        try lead()
        start("hub-1")
    }

    subscript(node: String) -> Machine { get throws { try #require(machines[node]) } }

    static func names(_ accounts: [String]) -> [String] { accounts.map { "\($0).account.\(domain)" } }

    var issuer: Issuer? { plane?.issuer }

    /// The names that the issuer gives to cells beyond ``grants``.
    var adopted: [String: [String]] {
        let found = (issuer?.entries ?? []).map { entry in
            (entry.name, Self.names(entry.accounts.filter { grants[entry.name]?.contains($0) != true }))
        }
        return Dictionary(uniqueKeysWithValues: found.filter { !$0.1.isEmpty })
    }

    private func applyGrants() {
        guard var table = try? GrantTable(trustDomain: Self.domain) else { return }
        for (cell, accounts) in grants {
            table.adopt(AccountScope(accounts: accounts.compactMap { AccountID($0) }), for: cell, now: shard.now)
        }
        issuer?.registry.grants = table
    }

    private func ports(_ peers: CertificateStore) -> TrustPorts {
        TrustPorts(
            certificates: port,
            trust: NodeTrustStore(peers),
            side: InlineWork(),
            clock: shard,
            log: TrustLog(log)
        ) { [unowned self] in
            random.next()
        }
    }

    func add(_ cell: String, _ node: String, issue: (String, String) throws -> NodeCredentialSet) throws {
        let (base, keys) = ("\(folder)/\(UUID())", (try SigningRequest.makeKey(), try SigningRequest.makeKey()))
        let peers = CertificateFiles(
            certificateChainFile: base + ".pem",
            privateKeyFile: base + ".key",
            authorityFiles: [base + ".roots"],
            revocationListFiles: [base + ".crl"]
        )
        let api = CertificateFiles(certificateChainFile: base + ".api.pem", privateKeyFile: base + ".api.key")
        try DurableFile.write(keys.0, to: base + ".key")
        try DurableFile.write(keys.1, to: base + ".api.key")
        try issue(keys.0, keys.1).install(in: peers, api: api, now: shard.now)
        let clock: @Sendable () -> Timestamp = { [wall] in wall.time.withLock { $0 } }
        let files = CredentialFiles(
            peers: try CertificateStore(files: peers, clock: clock),
            listeners: [try CertificateStore(files: api, policy: CertificatePolicy(), clock: clock)]
        )
        let own = OwnCredentials(
            own: try certifier.identity(cell: cell, node: node),
            trustDomain: Self.domain,
            issuer: cell == "hub" ? settings.issuerSettings : nil,
            files: files,
            ports: ports(files.peers)
        )
        machines[node] = Machine(files: files, own: own)
    }

    /// Enrolls a machine with new keys, and starts it.
    func join(_ cell: String, _ node: String, hosts: [String] = ["10.0.0.2"]) throws {
        try add(cell, node) { peer, api in try enroll(cell, node, peer: peer, api: api, hosts: hosts) }
        start(node)
    }

    func enroll(_ cell: String, _ node: String, peer: String, api: String, hosts: [String]) throws -> NodeCredentialSet
    {
        let (peer, api) = (try port.request(forKey: peer), try port.request(forKey: api))
        let application = Application(role: .node, cell: cell, node: node, peer: peer, api: api, hosts: hosts)
        let record = try result { issuer?.enroll(application, spending: { [] }, completion: $0) }
        return try #require(issuer).signer(.node).credentials(for: record)
    }

    func revoke(_ cell: String, _ node: String) throws {
        var result: (any Error)??
        issuer?.revoke(.node, cell: cell, node: node) { result = .some($0) }
        shard.run()
        if let error = try #require(result as (any Error)??) { throw error }
    }

    func start(_ node: String) {
        guard let machine = machines[node] else { return }
        let control = MemberControl(
            own: machine.own.own,
            trustDomain: Self.domain,
            role: .node,
            registrar: registrar,
            issuer: machine.own.authority,
            ports: ports(machine.files.peers),
            files: machine.files,
            links: RenewalLinks(verified: self, unverified: self)
        )
        machines[node]?.control = control
        control.renewal.publish(to: machine.files) { _, _ in }
        control.start()
        shard.run()
    }

    func stop(_ node: String) {
        machines[node]?.control?.stop()
        wait(11)
    }

    /// Starts a leader on the present store, or on an empty one as after the restore of an early backup.
    func lead(restored: Bool = false) throws {
        stopIssuer()
        if restored { store = MemoryStore(schedule: shard.post) }
        let (hub, view) = (try self["hub-1"].own.own, View(self))
        var own = ControlPlane.Settings(own: hub, trustDomain: Self.domain)
        (own.issuer, own.registrar) = (settings.issuerSettings, registrar)
        let next = ControlPlane(
            own,
            ports: ports(try self["hub-1"].files.peers),
            store: store,
            files: try self["hub-1"].files,
            network: .init(links: self, inquiries: self, neighbours: view, view: view) { IssuerAddresses() },
            node: view
        )
        plane = next
        next.onIssuer = { [unowned self] _ in if !grants.isEmpty { applyGrants() } }
        next.load { error in
            #expect(error == nil)
            next.start {}
        }
        shard.run()
    }

    func stopIssuer() {
        let former = plane
        plane = nil
        former?.stop()
        shard.run()
    }

    func wait(_ seconds: Int) {
        for second in 1...seconds {
            wall.time.withLock { [shard] in $0 = shard.now + .seconds(1) }
            shard.advance(by: .seconds(1))
            if second % 10 == 0 { plane?.tick() }
            shard.run()
        }
    }

    /// Lets time pass in which all machines are off.
    func skip(_ time: Duration) {
        shard.setClock(forwardBy: time)
        wait(1)
    }

    /// Why a node would refuse a certificate for peers now.
    func refusal(of leaf: X509Certificate, at node: String = "hub-1", isEdge: Bool = false) throws -> TLSError.Code? {
        let verifier = try ChainVerifier(self[node].files.peers)
        do throws(TLSError) {
            _ = try verifier.verify(
                [leaf, isEdge ? edgeAuthority : certifier.key.certificate.openSSL],
                usage: .client,
                now: shard.now
            )
            return nil
        } catch {
            return error.code
        }
    }

    /// Posts a request, which must not be held.
    func post(_ body: [UInt8], path: String = RenewalRequest.path) throws -> KeptReply {
        let reply = KeptReply()
        plane?.answerEnrollment(request(body, path: path), reply)
        shard.run()
        return reply
    }

    func request(_ body: [UInt8], path: String) -> HTTPRequest {
        let connection = HTTPConnectionInfo(remoteAddress: "10.0.0.9", isSecure: true, majorVersion: 2)
        return HTTPRequest(method: "POST", target: path, headers: [], body: body, connection: connection)
    }

    func exchange(
        _ body: [UInt8],
        path: String,
        with peer: PeerAddress,
        timeout: Duration,
        completion: @escaping (Result<PeerReply, PeerLinkError>) -> Void
    ) {
        shard.post { [self] in
            if let body = standbys[peer.endpoint.host]?.response.body {
                let identity = CertificateIdentity(uris: ["spiffe://example.com/cell/hub/node/hub-1"], dnsNames: [])
                return completion(.success(PeerReply(status: 503, body: body, identity: identity)))
            }
            if path == RecoveryRequest.path, let failure = recoveryFailures.popLast() {
                return completion(.failure(failure))
            }
            guard let plane, peer.endpoint.host == listener.host else {
                unreachable.append(peer.endpoint.host)
                return completion(.failure(PeerLinkError(.unreachable, "connection refused")))
            }
            if RenewalRequest(json: body).map(failsHandshake) == true {
                return completion(.failure(PeerLinkError(.handshake, "unknown authority")))
            }
            let (reply, identity) = (Reply(), CertificateIdentity(uris: [listener.uri], dnsNames: []))
            reply.completion = { [shard] response in
                shard.post {
                    completion(.success(PeerReply(status: response.status, body: response.body, identity: identity)))
                }
            }
            plane.answerEnrollment(request(body, path: path), reply)
        }
    }

    func openChannel(
        path: String,
        with peer: PeerAddress,
        completion: @escaping (Result<any PeerChannel, PeerLinkError>) -> Void
    ) {
        Issue.record("renewal opens no channel")
    }
}

extension X509Certificate {
    var hosts: [String] { Certificate(self).hosts }
}
