import Cluster
import EventModel
import Foundation
import Membership
import MemoryPorts
import NodeSettings
import PeerProtocol
import SansIO
import StorePorts
import Synchronization
import TLS
import TestSupport
import Testing

@testable import Trust

/// Nodes with real certificates that exchange facts in memory, each at the host that it is started at. Certificates last five minutes.
final class FactScene: PeerLinkPort {
    final class Wall: Sendable { let time = Mutex(Timestamp.zero) }

    final class Site: NeighbourPort {
        let identity: NodeIdentity
        let store: MemoryStore
        let trust: NodeTrustStore
        var keeper: FactKeeper!
        var members: [PeerNode] = []
        var neighbours = Neighbours() { didSet { onNeighbours() } }
        var onNeighbours: () -> Void = {}
        var remembered: [RemoteCell] = []
        var homes: [CellIdentity: PeerNode] = [:]
        var met: [String] = []

        var rows: SuccessionRows { keeper.successions.set }

        init(_ identity: NodeIdentity, store: MemoryStore, trust: NodeTrustStore) {
            (self.identity, self.store, self.trust) = (identity, store, trust)
        }

        func remember(_ cells: [RemoteCell]) { remembered = cells }
        func follow(homes: [CellIdentity: PeerNode], cellsOfSeeds: [NodeEndpoint: CellIdentity]) { self.homes = homes }
        func meet(_ node: PeerNode) { met.append(node.endpoint.host) }
        func certificatesReloaded() {}
    }

    static let domain = "example.com"
    static let hub = CellIdentity(authority: domain, cell: "hub")
    static let east = CellIdentity(authority: domain, cell: "east")
    static let west = CellIdentity(authority: domain, cell: "west")

    let shard = VirtualShard()
    let port = OpenSSLCertificates()
    let authority: any AuthorityKey
    let folder: String
    var sites: [String: Site] = [:]
    /// The roster of the standby at a host, which is its first member.
    var standbys: [String: [PeerNode]] = [:]
    var dialled: [String] = []
    var superseded: [String: Incarnation] = [:]
    private let root: any AuthorityKey
    private let wall = Wall()
    private var stores: [String: MemoryStore] = [:]
    private var keys: [String: String] = [:]
    private var count: UInt8 = 1

    init() throws {
        folder = try TemporaryFolders.make("busbar-facts").path
        let validity = (shard.now + .seconds(-86_400))...(shard.now + .seconds(1_000 * 86_400))
        let key = try port.makeKey()
        let draft = AuthorityDraft(commonName: "root", permitted: nil, serial: [1], validity: validity)
        root = try port.authority(certificate: port.makeRoot(key: key, draft).pem, key: key)
        authority = try Self.makeAuthority("nodes", for: Self.domain, by: root)
        try DurableFile.write(root.certificate.pem, to: folder + "/roots.pem")
        run(0)
    }

    deinit { try? FileManager.default.removeItem(atPath: folder) }

    private static func makeAuthority(_ name: String, for host: String, by root: any AuthorityKey) throws
        -> any AuthorityKey
    {
        let port = OpenSSLCertificates()
        let key = try port.makeKey()
        let draft = AuthorityDraft(
            commonName: name,
            permitted: CertificateIdentity(uris: [host], dnsNames: []),
            serial: [2] + name.utf8,
            validity: root.certificate.notBefore...root.certificate.notAfter
        )
        return try port.authority(certificate: root.issue(draft, to: port.request(forKey: key)).pem, key: key)
    }

    /// Another CA under the same root.
    func makeAuthority(_ name: String, for host: String) throws -> any AuthorityKey {
        try Self.makeAuthority(name, for: host, by: root)
    }

    subscript(host: String) -> Site { get throws { try #require(sites[host]) } }

    static func at(_ host: String) -> NodeEndpoint { NodeEndpoint(host: host, port: 7401) }

    /// Nodes are called `CELL-NUMBER`.
    static func node(_ name: String, at host: String) -> PeerNode {
        let cell = String(name.prefix { $0 != "-" })
        guard let identity = NodeIdentity(authority: domain, cell: cell, node: name) else {
            preconditionFailure("\(name) is no name of a node")
        }
        return PeerNode(identity: identity, endpoint: at(host))
    }

    static func peer(_ name: String, at host: String, _ state: Member.State = .alive) -> Neighbours.Peer {
        Neighbours.Peer(node: node(name, at: host), state: state, gossip: NodeEndpoint(host: host, port: 7402))
    }

    /// Writes a new certificate for the key of a node.
    @discardableResult
    func issue(_ name: String) throws -> CertificateFiles {
        let key = try keys[name] ?? port.makeKey()
        keys[name] = key
        count += 1
        let draft = LeafDraft(
            commonName: name,
            names: CertificateIdentity(uris: [Self.node(name, at: "").identity.uri], dnsNames: []),
            serial: [1, count],
            validity: (shard.now + .seconds(-10))...(shard.now + .seconds(300))
        )
        let chain = try authority.issue(draft, to: port.request(forKey: key)).pem + authority.certificate.pem
        try DurableFile.write(chain, to: "\(folder)/\(name).pem")
        try DurableFile.write(key, to: "\(folder)/\(name).key")
        return files(of: name)
    }

    private func files(of name: String) -> CertificateFiles {
        CertificateFiles(
            certificateChainFile: "\(folder)/\(name).pem",
            privateKeyFile: "\(folder)/\(name).key",
            authorityFiles: [folder + "/roots.pem"]
        )
    }

    func trust(of name: String, lists: [String] = []) throws -> NodeTrustStore {
        var files = try keys[name] == nil ? issue(name) : files(of: name)
        files.revocationListFiles = lists
        return NodeTrustStore(try CertificateStore(files: files) { [wall] in wall.time.withLock { $0 } })
    }

    func succession(of name: String, _ incarnation: Incarnation, at hosts: [String] = []) throws -> CellSuccession {
        try CellSuccession(cell: "", incarnation: incarnation, time: shard.now, addresses: hosts.map(Self.at))
            .signed(by: trust(of: name))
    }

    func entries(at host: String) throws -> [ConfigurationEntry] {
        var entries: Result<[ConfigurationEntry], StoreError>?
        stores[host]?.configuration(prefix: SuccessionRows.prefix, within: .nodeWithoutLimit) { entries = $0 }
        shard.run()
        return try #require(entries).get()
    }

    /// Gives a host a copy of the store at another one.
    func restore(_ source: String, at host: String) throws {
        let rows = try entries(at: source).map { ConfigurationChange(key: $0.key, value: $0.value) }
        stores[host] = MemoryStore(schedule: shard.post)
        stores[host]?.configure(rows) { _ in }
        shard.run()
    }

    /// Starts a node on the store that is at the host, or on a new one.
    @discardableResult
    func start(_ name: String, at host: String, promotedTo incarnation: Incarnation? = nil) throws -> Site {
        stop(host)
        let store = stores[host] ?? MemoryStore(schedule: shard.post)
        stores[host] = store
        if let incarnation {
            let own = try succession(of: name, incarnation, at: [host])
            store.configure([ConfigurationChange(key: SuccessionRows.ownKey, value: own.bytes)]) { _ in }
            shard.run()
        }
        let site = Site(Self.node(name, at: host).identity, store: store, trust: try trust(of: name))
        site.members = [Self.node(name, at: host)]
        site.keeper = FactKeeper(
            FactKeeper.Settings(identity: site.identity, trustDomain: Self.domain, interval: .seconds(5), seed: 1),
            ports: FactKeeper.Ports(
                certificates: port,
                trust: site.trust,
                store: store,
                side: InlineWork(),
                clock: shard,
                links: self,
                inquiries: self,
                neighbours: site,
                log: TrustLog { _, _, _ in }
            )
        )
        site.keeper.onSuperseded = { [unowned self] in superseded[host] = $0.incarnation }
        site.keeper.load { #expect($0 == nil) }
        shard.run()
        site.keeper.start { [unowned site] in site.members }
        sites[host] = site
        return site
    }

    func stop(_ host: String) { sites.removeValue(forKey: host)?.keeper.stop() }

    func run(_ seconds: Int) {
        for _ in 0..<seconds {
            wall.time.withLock { [now = shard.wall] in $0 = now }
            shard.advance(by: .seconds(1))
        }
        wall.time.withLock { [now = shard.wall] in $0 = now }
    }

    func skip(_ time: Duration) {
        shard.setClock(forwardBy: time)
        run(0)
    }

    /// Signs a list at a host, with the node CA unless another one is given.
    func sign(_ serials: [EdgeSerial], at host: String, by other: (any AuthorityKey)? = nil) throws {
        try self[host].keeper.revocations.update(
            { [key = other ?? authority, now = shard.now] in try $0.sign(adding: serials, by: key, now: now) },
            completion: { #expect($0 == nil) }
        )
        shard.run()
    }

    func post(_ body: [UInt8], path: String = SuccessionRows.kind.path, to site: Site) -> KeptReply {
        let reply = KeptReply()
        site.keeper.routes[path]?(.admin("POST", path, String(decoding: body, as: UTF8.self)), reply)
        return reply
    }

    /// Offers a succession as any node may, and returns why it is refused.
    func offer(_ succession: CellSuccession, to host: String) throws -> String? {
        let message = SuccessionRows.Message(incarnation: .first, versions: [:], offers: [succession])
        let reply = post(message.jsonBytes, to: try self[host])
        shard.run()
        #expect(reply.response?.status == 200)
        return try self[host].keeper.successions.refusal
    }

    func exchange(
        _ body: [UInt8],
        path: String,
        with peer: PeerAddress,
        timeout: Duration,
        completion: @escaping (Result<PeerReply, PeerLinkError>) -> Void
    ) {
        dialled.append(peer.endpoint.host)
        if let members = standbys[peer.endpoint.host] {
            let roster = CellRoster(members: members.map { .init(name: $0.identity.node, endpoint: $0.endpoint) })
            let identity = CertificateIdentity(uris: [members[0].identity.uri], dnsNames: [])
            let reply = PeerReply(status: path == PeerPath.roster ? 200 : 503, body: roster.encoded, identity: identity)
            return shard.post { completion(.success(reply)) }
        }
        guard let site = sites[peer.endpoint.host] else {
            return shard.post { completion(.failure(PeerLinkError(.unreachable, "connection refused"))) }
        }
        let (reply, identity) = (post(body, path: path, to: site), site.trust.ownChain[0].identity)
        _ = shard.schedule(after: .milliseconds(10), for: .node) {
            let response = reply.response ?? HTTPResponse(status: 500)
            completion(.success(PeerReply(status: response.status, body: response.body, identity: identity)))
        }
    }

    func openChannel(
        path: String,
        with peer: PeerAddress,
        completion: @escaping (Result<any PeerChannel, PeerLinkError>) -> Void
    ) {
        Issue.record("facts open no channel")
    }
}
