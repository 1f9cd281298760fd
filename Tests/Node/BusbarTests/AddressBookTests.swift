import Cluster
import EventModel
import Membership
import MemoryPorts
import NodeSettings
import SansIO
import TLS
import Testing

@testable import Trust

/// Stands for the issuer at a host of the scene.
private final class SceneAuthority: CellAuthorityPort {
    let scene: FactScene
    var isEnrolled = true
    var lagging: [String] = []
    var changes: [String] = []
    var refusal: TrustRefusal?

    init(_ scene: FactScene) { self.scene = scene }

    func changeHosts(
        of member: String?,
        adding: [String],
        removing: [String],
        completion: @escaping (Result<[String], any Error>) -> Void
    ) {
        changes.append("\(member ?? "all") +\(adding.joined()) -\(removing.joined())")
        completion(refusal.map { .failure($0) } ?? .success(lagging))
    }

    func consequences(ofRetiring cell: String) throws -> [String] { ["revokes \(cell)"] }

    func retire(_ cell: String, completion: @escaping ((any Error)?) -> Void) {
        let (key, now) = (scene.authority, scene.shard.now)
        let entry = CellRetirement.entry(for: CellIdentity(authority: FactScene.domain, cell: cell), now: now)
        scene.sites["hub"]?.keeper.revocations.update(
            { try $0.sign(adding: [entry], by: key, now: now) },
            completion: completion
        )
    }

    func change(_ order: AddressOrder, at host: String, recorded: [PeerNode]? = nil) throws -> AddressProgress {
        var result: Result<AddressProgress, any Error>?
        try scene[host].keeper.change(order, recorded: recorded, authority: self) { result = $0 }
        scene.shard.run()
        return try #require(result).get()
    }

    func retire(_ cell: String, hosted: [AccountID] = [], isConfirmed: Bool, force: Bool = false) throws
        -> RetirementProgress
    {
        var result: Result<RetirementProgress, any Error>?
        try scene["hub"].keeper.retire(cell, hosted: hosted, isConfirmed: isConfirmed, force: force, authority: self) {
            result = $0
        }
        scene.run(1)
        return try #require(result).get()
    }
}

@Suite struct AddressBookTests {
    private let second = Incarnation(epoch: 1, id: 7)
    private let hub = FactScene.hub

    /// Three cells that gossip, each at the host of its name.
    private func cluster() throws -> FactScene {
        let scene = try FactScene()
        let names = ["east", "hub", "west"]
        for name in names {
            let site = try scene.start(name + "-1", at: name)
            site.neighbours.peers = names.filter { $0 != name }.map { FactScene.peer($0 + "-1", at: $0) }
        }
        scene.run(1)
        return scene
    }

    /// A node that dials the hub as an edge does.
    private func startEdge(in scene: FactScene, isConnected: Bool) throws -> FactScene.Site {
        let edge = try scene.start("shop-1", at: "shop")
        edge.neighbours.uplinkSeeds = [FactScene.at("hub")]
        guard isConnected else { return edge }
        edge.neighbours.uplinks = [Neighbours.Uplink(node: FactScene.node("hub-1", at: "hub"), isWorking: true)]
        let address = PeerAddress(endpoint: FactScene.at("hub"), uri: nil)
        #expect(try edge.keeper.heard(scene["hub"].keeper.successions.digest, from: hub, at: address, over: scene))
        scene.run(1)
        return edge
    }

    @Test func aCellThatRestartsWhileItsSeedIsDownMeetsTheOthers() throws {
        let scene = try cluster()
        scene.stop("hub")
        let east = try scene.start("east-1", at: "east")
        east.neighbours.peers = []
        east.neighbours.gossipSeeds = [FactScene.at("hub")]
        scene.run(1)
        #expect(east.met == ["west"] && east.keeper.stopped == [hub, FactScene.west])
        #expect(east.trust.incarnations.hosts["\(hub)"] == ["hub"])

        east.neighbours.peers = [FactScene.peer("west-1", at: "west")]
        scene.stop("west")
        // By then, the pause has grown to a minute.
        scene.run(240)
        scene.dialled = []
        scene.run(120)
        #expect(scene.dialled.count { $0 == "hub" } == 2 && east.met == ["west"])
    }

    @Test func aPromotedCellDialsEveryoneThatItsBackupKnows() throws {
        let scene = try cluster()
        scene.stop("hub")
        try scene.restore("hub", at: "new")
        let promoted = try scene.start("hub-2", at: "new", promotedTo: second)
        promoted.neighbours.peers = []
        scene.run(2)
        #expect(Set(promoted.met) == ["east", "west"])
        #expect(try scene["east"].homes[hub] == FactScene.node("hub-2", at: "new"))
        #expect(try scene["west"].keeper.addresses(of: hub).map(\.endpoint.host) == ["new", "hub"])
    }

    @Test func anEdgeFindsAPromotedCellAtItsName() throws {
        let scene = try FactScene()
        try scene.start("hub-1", at: "hub").keeper.listenerHosts = { ["hub", "events.example.com"] }
        scene.run(1)
        #expect(try scene["hub"].rows.own?.standby == ["events.example.com:7401"])
        _ = try startEdge(in: scene, isConnected: true)
        scene.stop("hub")
        let edge = try startEdge(in: scene, isConnected: false)
        try scene.start("hub-2", at: "events.example.com", promotedTo: second)
        scene.run(6)
        #expect(edge.homes[hub]?.endpoint.host == "events.example.com")
    }

    private let name = "events.example.com"

    /// A hub with a name and a recovery address, which was never promoted.
    @discardableResult private func startNamedHub(_ node: String, at host: String, in scene: FactScene) throws
        -> FactScene.Site
    {
        let site = try scene.start(node, at: host)
        // No member advertises the name.
        if host == name { site.members = [FactScene.node(node, at: "10.0.0.2")] }
        site.keeper.standby = ["recovery"]
        site.keeper.listenerHosts = { [name] in [name] }
        scene.run(1)
        return site
    }

    /// A connection that has reached the hub, whatever its address leads to now.
    private final class OpenConnection: PeerLinkPort {
        let scene: FactScene

        init(_ scene: FactScene) { self.scene = scene }

        func exchange(
            _ body: [UInt8],
            path: String,
            with peer: PeerAddress,
            timeout: Duration,
            completion: @escaping (Result<PeerReply, PeerLinkError>) -> Void
        ) {
            let hub = PeerAddress(endpoint: FactScene.at("hub"), uri: nil)
            scene.exchange(body, path: path, with: hub, timeout: timeout, completion: completion)
        }

        func openChannel(
            path: String,
            with peer: PeerAddress,
            completion: @escaping (Result<any PeerChannel, PeerLinkError>) -> Void
        ) {
            scene.openChannel(path: path, with: peer, completion: completion)
        }
    }

    @Test func anEdgeLearnsRecoveryAddressesAlthoughTheNameOfItsCellAlsoLeadsToAStandby() throws {
        let scene = try cluster()
        try startNamedHub("hub-1", at: "hub", in: scene)
        scene.standbys[name] = [FactScene.node("hub-2", at: "b"), FactScene.node("hub-1", at: "hub")]
        let edge = try scene.start("shop-1", at: "shop")
        edge.neighbours.uplinkSeeds = [FactScene.at(name)]
        edge.neighbours.uplinks = [Neighbours.Uplink(node: FactScene.node("hub-1", at: name), isWorking: true)]
        let digest = try scene["hub"].keeper.successions.digest
        let address = PeerAddress(endpoint: FactScene.at(name), uri: nil)
        #expect(edge.keeper.heard(digest, from: hub, at: address, over: OpenConnection(scene)))
        scene.run(1)
        #expect(edge.rows.others["\(hub)"]?.standby.contains("recovery:7401") == true)
        #expect(!edge.keeper.heard(digest, from: hub, at: address, over: OpenConnection(scene)))
    }

    @Test(arguments: [false, true]) func aReplacedMachineIsFoundAtTheNameOfItsCell(isStandby: Bool) throws {
        let scene = try cluster()
        try startNamedHub("hub-1", at: "hub", in: scene)
        _ = try startEdge(in: scene, isConnected: true)
        try scene["hub"].neighbours.peers = [FactScene.peer("east-1", at: "east")]
        scene.run(10)
        #expect(try scene["east"].rows.others["\(hub)"]?.standby.contains("\(name):7401") == true)
        for host in ["hub", "shop", "east"] { scene.stop(host) }
        let host = isStandby ? "10.0.0.2" : name
        try scene.restore("hub", at: host)
        try startNamedHub("hub-2", at: host, in: scene)
        if isStandby { scene.standbys[name] = [FactScene.node("hub-3", at: "c"), FactScene.node("hub-2", at: host)] }
        let (edge, east) = (try startEdge(in: scene, isConnected: false), try scene.start("east-1", at: "east"))
        east.neighbours.peers = []
        scene.run(12)
        #expect(edge.homes[hub] == FactScene.node("hub-2", at: host) && east.met.contains(host))
    }

    @Test func neitherATrialRestoreNorANameReplacesASeedThatWorks() throws {
        let scene = try FactScene()
        try startNamedHub("hub-1", at: "hub", in: scene)
        _ = try startEdge(in: scene, isConnected: true)
        for host in [name, "recovery"] {
            try scene.restore("hub", at: host)
            try startNamedHub("hub-1", at: host, in: scene)
        }
        let edge = try startEdge(in: scene, isConnected: false)
        scene.run(20)
        #expect(edge.homes.isEmpty)
        for host in ["hub", name] { scene.stop(host) }
        scene.dialled = []
        scene.run(20)
        #expect(edge.homes.isEmpty && scene.dialled.contains("recovery"))
    }

    @Test func anEdgeReturnsToItsSeedWhenALearnedAddressFails() throws {
        let scene = try FactScene()
        try startNamedHub("hub-1", at: "hub", in: scene)
        _ = try startEdge(in: scene, isConnected: true)
        scene.stop("hub")
        try startNamedHub("hub-2", at: name, in: scene)
        let edge = try startEdge(in: scene, isConnected: false)
        scene.run(12)
        #expect(edge.homes[hub]?.endpoint.host == name)
        scene.stop(name)
        try startNamedHub("hub-3", at: "hub", in: scene)
        scene.run(12)
        #expect(edge.homes[hub] == FactScene.node("hub-3", at: "hub"))
    }

    @Test(arguments: [false, true]) func theSeedsOfTheFileStandInForThoseOfATemplate(hasWorked: Bool) throws {
        let scene = try FactScene()
        try scene.start("hub-1", at: "hub")
        func startEdge() throws -> FactScene.Site {
            let edge = try self.startEdge(in: scene, isConnected: false)
            edge.neighbours.replacedSeeds = [FactScene.at(name)]
            return edge
        }
        if hasWorked {
            try startEdge().neighbours.uplinks = [.init(node: FactScene.node("hub-1", at: "hub"), isWorking: true)]
            scene.run(1)
        }
        scene.stop("hub")
        try scene.start("hub-2", at: name)
        let edge = try startEdge()
        scene.run(12)
        // Seeds that have never worked must fail their trial.
        #expect(edge.homes[hub]?.endpoint.host == (hasWorked ? name : nil))
    }

    @Test func aStandbyLeadsToTheLeader() throws {
        let scene = try cluster()
        try scene["hub"].keeper.listenerHosts = { ["events.example.com"] }
        scene.run(1)
        _ = try startEdge(in: scene, isConnected: true)
        for host in ["hub", "west"] { scene.stop(host) }
        try scene.start("hub-3", at: "hub-leader", promotedTo: second)
        try scene.start("west-2", at: "west-leader")
        scene.standbys["events.example.com"] = [
            FactScene.node("hub-2", at: "b"), FactScene.node("hub-3", at: "hub-leader"),
        ]
        scene.standbys["west"] = [FactScene.node("west-1", at: "west"), FactScene.node("west-2", at: "west-leader")]
        let (edge, east) = (try startEdge(in: scene, isConnected: false), try scene.start("east-1", at: "east"))
        east.neighbours.peers = []
        scene.run(2)
        #expect(edge.homes[hub]?.endpoint.host == "hub-leader" && Set(east.met) == ["hub-leader", "west-leader"])
    }

    @Test func theRowsTellWhoWouldNotFindTheCell() throws {
        let scene = try cluster()
        try scene["hub"].keeper.listenerHosts = { ["hub", "events.example.com"] }
        try scene["hub"].keeper.standby = ["192.0.2.9"]
        scene.run(1)
        let rows = try SuccessionRows(scene.entries(at: "hub"))
        let cells = [hub, FactScene.east, CellIdentity(authority: FactScene.domain, cell: "north")]
        func lost(at host: String, resolving: [String] = []) -> [LostPeer] {
            Findability.lostPeers(at: host, resolving: resolving, own: hub, rows: rows, cells: cells, edges: ["shop"])
        }
        #expect(lost(at: "192.0.2.1").map(\.name) == ["north", "shop"])
        #expect(lost(at: "192.0.2.1").last?.names == ["events.example.com", "hub"])
        #expect(lost(at: "192.0.2.9").isEmpty && lost(at: "hub").isEmpty)
        #expect(lost(at: "192.0.2.1", resolving: ["events.example.com"]).isEmpty)
    }

    @Test func onlyAnOperatorMakesOthersFollowACellThatWasNotPromoted() throws {
        let scene = try FactScene()
        let authority = SceneAuthority(scene)
        let west = try scene.start("west-1", at: "west")
        west.neighbours.configured = [FactScene.node("hub-1", at: "hub")]
        let moved = try scene.start("hub-1", at: "new")
        moved.keeper.standby = ["trial"]
        moved.neighbours.configured = [FactScene.node("west-1", at: "west")]
        scene.run(6)
        #expect(west.homes.isEmpty)
        #expect(
            try authority.change(AddressOrder(member: "hub-1", host: "new", removing: ["hub"]), at: "new")
                == AddressProgress()
        )
        scene.run(2)
        #expect(west.homes[hub]?.endpoint.host == "new" && authority.changes == ["hub-1 +new -hub"])

        scene.stop("new")
        try scene.restore("new", at: "trial")
        let trial = try scene.start("hub-1", at: "trial")
        scene.run(12)
        #expect(trial.rows.own?.addresses == [] && west.homes[hub]?.endpoint.host != "trial")
    }

    @Test func aChangeOfAddressWaitsForTheLogAndTheCertificatesAndRefusesWrongOrders() throws {
        let scene = try FactScene()
        let authority = SceneAuthority(scene)
        try scene.start("hub-1", at: "hub")
        let order = AddressOrder(member: "hub-2", host: "NEW")
        #expect(try authority.change(order, at: "hub", recorded: [FactScene.node("hub-2", at: "old")]).isWaiting)
        let wrong = [
            order, AddressOrder(member: "hub-1", host: nil), AddressOrder(member: nil, host: nil),
            AddressOrder(member: nil, host: nil, adding: ["a:1"]),
            AddressOrder(member: nil, host: nil, removing: ["hub"]),
            AddressOrder(member: nil, host: nil, adding: ["a"], removing: ["A"]),
        ]
        for order in wrong { #expect(throws: JoinFailure.self) { try authority.change(order, at: "hub") } }
        #expect(try authority.changes.isEmpty && scene["hub"].rows.own == nil)
        authority.lagging = ["hub-2"]
        let progress = try authority.change(order, at: "hub", recorded: [FactScene.node("hub-2", at: "new")])
        #expect(progress.pending == ["hub-2 does not use its new certificate yet"] && !progress.isWaiting)
        let names = AddressOrder(member: nil, host: nil, adding: ["a"])
        authority.refusal = .unavailable("the issuing cell is away")
        #expect(try authority.change(names, at: "hub").pending == ["the issuing cell is away"])
        authority.refusal = TrustRefusal("it belongs to another cell")
        #expect(throws: TrustRefusal.self) { try authority.change(names, at: "hub") }
        authority.isEnrolled = false
        #expect(try authority.change(AddressOrder(member: "hub-1", host: "hub"), at: "hub").warnings.count == 1)
        #expect(throws: JoinFailure.self) {
            try authority.change(AddressOrder(member: nil, host: nil, adding: ["a"]), at: "hub")
        }
    }

    @Test func aRetiredCellIsForgottenEverywhere() throws {
        let scene = try cluster()
        let authority = SceneAuthority(scene)
        let (account, succession) = (
            try #require(AccountID("111122223333")), try scene.succession(of: "east-1", second)
        )
        #expect(try scene.offer(succession, to: "west") == nil)
        #expect(throws: JoinFailure.self) { try authority.retire("hub", isConfirmed: true) }
        #expect(throws: JoinFailure.self) { try authority.retire("east", hosted: [account], isConfirmed: true) }
        let preview = try authority.retire("east", hosted: [account], isConfirmed: false, force: true)
        #expect(
            try preview.consequences.count == 3 && !preview.isRetired && !scene["hub"].keeper.isRetired(FactScene.east)
        )

        scene.stop("east")
        #expect(try authority.retire("east", isConfirmed: true).warnings.isEmpty)
        #expect(try scene.offer(succession, to: "west") == nil)
        scene.dialled = []
        scene.run(70)
        #expect(!scene.dialled.contains("east"))
        for host in ["hub", "west"] {
            let rows = try SuccessionRows(scene.entries(at: host))
            #expect(
                try rows.book.cells == [hub, FactScene.west] && rows.others.isEmpty
                    && scene[host].keeper.lagging.isEmpty
            )
        }
        #expect(try scene.start("west-1", at: "west").keeper.isRetired(FactScene.east))
        #expect(try authority.retire("east", isConfirmed: false).isRetired)
    }

    @Test func anEdgeAuthorityRetiresNoCell() throws {
        let scene = try cluster()
        let entry = CellRetirement.entry(for: FactScene.east, now: scene.shard.now)
        try scene.sign([entry], at: "hub", by: scene.makeAuthority("edges", for: "hub.edge.example.com"))
        scene.run(1)
        let west: FactKeeper = try scene["west"].keeper
        #expect(west.revocations.set.lists.count == 1 && !west.isRetired(FactScene.east))
    }

    @Test func aCellThatMissesAListLagsUntilItReturns() throws {
        let scene = try cluster()
        let keeper: FactKeeper = try scene["hub"].keeper
        scene.stop("east")
        try scene.sign([], at: "hub")
        #expect(keeper.isSpreading)
        scene.run(20)
        #expect(keeper.lagging.map(\.cell) == [FactScene.east] && keeper.lagging.first?.problem == "connection refused")
        let east = try scene.start("east-1", at: "east")
        scene.run(6)
        #expect(keeper.lagging.isEmpty && east.keeper.revocations.digest == keeper.revocations.digest)
    }

    @Test func aCellThatCannotStoreAListLagsUntilItHas() throws {
        let scene = try cluster()
        let keeper: FactKeeper = try scene["hub"].keeper
        let east = try scene["east"]
        east.store.faults.isFailing = true
        try scene.sign([], at: "hub")
        scene.run(2)
        #expect(east.keeper.revocations.digest == keeper.revocations.digest)
        #expect(keeper.lagging.map(\.cell) == [FactScene.east])
        #expect(keeper.lagging.first?.problem.hasPrefix("it cannot store them") == true)
        east.store.faults.isFailing = false
        scene.run(20)
        #expect(keeper.lagging.isEmpty && !east.keeper.revocations.isUnsaved)
    }

    @Test func fullDisksStoreAList() throws {
        let scene = try cluster()
        let (hub, east) = (try scene["hub"], try scene["east"])
        for site in [hub, east] { site.store.faults.isFull = true }
        let former = hub.keeper.revocations.digest
        try scene.sign([], at: "hub")
        scene.run(2)
        #expect(hub.keeper.revocations.digest != former && hub.keeper.lagging.isEmpty)
        #expect(east.keeper.revocations.digest == hub.keeper.revocations.digest)
        #expect(!hub.keeper.revocations.isUnsaved && !east.keeper.revocations.isUnsaved)
    }

    @Test func blockedDatagramsAreNamedAndADeadNodeIsNot() throws {
        let scene = try cluster()
        let east = try scene["east"]
        scene.stop("hub")
        east.neighbours.peers = [
            FactScene.peer("hub-1", at: "hub", .dead), FactScene.peer("west-1", at: "west", .dead),
        ]
        scene.run(3)
        #expect(east.keeper.blocked.isEmpty)
        scene.run(9)
        #expect(east.keeper.blocked.map(\.gossip.description) == ["west:7402"])
        east.neighbours.peers?[1].hasOtherKey = true
        scene.run(62)
        #expect(east.keeper.blocked.isEmpty)
    }

    @Test func theBookKeepsRostersAndForgetsOnlyWhileTheNodeHasCompany() throws {
        var (book, neighbours) = (AddressBook(), Neighbours())
        let members = [FactScene.node("west-1", at: "a"), FactScene.node("west-2", at: "b")]
        neighbours.followed = [RemoteCell(identity: FactScene.west, members: members, seeds: [members[0]])]
        neighbours.peers = [FactScene.peer("west-2", at: "c"), FactScene.peer("east-1", at: "e", .left)]
        book.learn(from: neighbours, own: hub, now: .zero)
        #expect(book.members(of: FactScene.west).map(\.endpoint.host) == ["a", "c"])
        #expect(book.remembered.map(\.seeds) == [[members[0]]])
        let later = Timestamp.zero + .seconds(91 * 86_400)
        book.learn(from: Neighbours(), own: hub, now: later)
        #expect(book.cells == [FactScene.east, FactScene.west])
        neighbours.peers = (0..<20).map { FactScene.peer("west-\($0)", at: "w") }
        book.learn(from: neighbours, own: hub, now: later)
        #expect(book.cells == [FactScene.west] && book.members(of: FactScene.west).count == AddressBook.maximumMembers)
    }

    /// The issuing cell writes the lists of all its CAs into the files of its nodes.
    @Test func theListOfAReplacedAuthorityIsNotOverdue() throws {
        let scene = try FactScene()
        let former = try scene.makeAuthority("former", for: "hub.edge.example.com")
        let validity = scene.shard.now...(scene.shard.now + .seconds(60))
        let file = scene.folder + "/lists.pem"
        try DurableFile.write(
            [former, scene.authority].map { try $0.revoke([], number: 1, validity: validity) }.joined(),
            to: file
        )
        let (renewed, relaying) = (
            try scene.trust(of: "hub-1", lists: [file]), try scene.trust(of: "hub-1", lists: [file])
        )
        func watched(_ trust: NodeTrustStore) -> [String] {
            trust.store.status.validities.filter { $0.kind == .revocationList }.map(\.name)
        }
        scene.skip(.seconds(100))
        #expect(watched(renewed) == ["CN=former", "CN=nodes"])
        renewed.store.note(CertificateRenewalStatus())
        try relaying.enforce(relayed: relaying.ownLists)
        #expect(watched(renewed) == ["CN=nodes"] && watched(relaying) == ["CN=nodes"] && renewed.lists.count == 2)
    }
}
