import Cluster
import EventModel
import MemoryPorts
import PeerProtocol
import SansIO
import Simulation
import Testing

/// The address of a seed is a name that can lead to different nodes over time (architecture §7).
@Suite struct UplinkKeeperTests {
    /// Opens channels to the node that an address leads to. Like real links, it keeps a connection for a minute after its last
    /// channel has closed, and opens further channels on it unless certificates have changed.
    private final class Links: PeerLinkPort {
        private final class Connection {
            let node: String
            var channels: [ScriptedChannel] = []
            var lastUse = Timestamp.zero

            init(_ node: String) {
                self.node = node
            }

            func isOpen(at now: Timestamp) -> Bool {
                guard !channels.contains(where: { $0.isBroken || $0.isRetired }) else { return false }
                return channels.contains { !$0.isClosed } || now <= lastUse + .seconds(60)
            }
        }

        private var connections: [String: Connection] = [:]
        let shard: VirtualShard
        var nodes: [String: String] = [:]
        private(set) var channels: [ScriptedChannel] = []
        /// How long nodes keep a channel; nil for ever.
        var lifetime: Duration?

        init(_ shard: VirtualShard) {
            self.shard = shard
        }

        func exchange(
            _ body: [UInt8],
            path: String,
            with peer: PeerAddress,
            timeout: Duration,
            completion: @escaping (Result<PeerReply, PeerLinkError>) -> Void
        ) {}

        func openChannel(
            path: String,
            with peer: PeerAddress,
            completion: @escaping (Result<any PeerChannel, PeerLinkError>) -> Void
        ) {
            let host = peer.endpoint.host
            let former = connections[host].flatMap { $0.isOpen(at: shard.now) ? $0 : nil }
            let connection = former ?? Connection(nodes[host] ?? "")
            connections[host] = connection
            let channel = ScriptedChannel(node: "spiffe://example.com/cell/centre/node/\(connection.node)")
            channel.didClose = { [shard] in connection.lastUse = shard.now }
            connection.channels.append(channel)
            channels.append(channel)
            _ = shard.schedule(after: .milliseconds(5), for: .node) { completion(.success(channel)) }
            guard let lifetime else { return }
            _ = shard.schedule(after: lifetime, for: .node) { channel.breakDown(unsentBytes: 0) }
        }
    }

    private final class NoQuestions: PeerFrameHandler {
        func answer(_ body: [UInt8], from identity: CertificateIdentity, completion: @escaping ([UInt8]) -> Void) {}
        func explain(_ body: [UInt8], from identity: CertificateIdentity, completion: @escaping ([UInt8]) -> Void) {}
    }

    private let shard = VirtualShard()
    private let handler = NoQuestions()

    private func addresses(_ hosts: [String]) -> [PeerAddress] {
        hosts.map { PeerAddress(endpoint: NodeEndpoint(host: $0, port: 1), uri: nil) }
    }

    private func keeper(
        _ links: Links,
        _ hosts: [String],
        routes: UplinkRoutes = UplinkRoutes()
    ) -> UplinkKeeper {
        UplinkKeeper(
            to: addresses(hosts),
            trustDomain: "example.com",
            links: links,
            clock: shard,
            seed: 4,
            handler: handler,
            routes: routes,
            accounts: { [PeerScene.b] }
        )
    }

    @Test func anAddressThatLeadsToAnotherNodeLaterGetsAnUplink() {
        let links = Links(shard)
        links.nodes = ["one": "n1", "two": "n1"]
        let keeper = keeper(links, ["one", "two"])
        var changes: [UplinkKeeper.Change] = []
        keeper.onChange = { changes.append($0) }
        keeper.start()
        shard.advance(by: .seconds(2))
        #expect(keeper.open.map(\.endpoint.host) == ["one"])
        #expect(changes.count == 2, "one is up, and of two it is said once why it is not")
        #expect(links.channels.prefix(2).map(\.isClosed) == [false, true])
        changes = []
        links.nodes["two"] = "n2"
        pass(180, links)
        #expect(keeper.open.map(\.endpoint.host) == ["one", "two"])
        #expect(links.channels.first?.isClosed == false, "the other one was left alone")
        #expect(changes.count == 1)
    }

    /// The second address was dialled in vain while the first one had the uplink. This must not delay it now.
    @Test func aSecondAddressOfTheNodeTakesOverWithinASecond() {
        let links = Links(shard)
        links.nodes = ["one": "n1", "two": "n1"]
        let keeper = keeper(links, ["one", "two"])
        keeper.start()
        for _ in 0..<360 {
            shard.advance(by: .seconds(10))
            links.channels.first?.hear(.pong, 0, [])
        }
        #expect(keeper.open.map(\.endpoint.host) == ["one"])
        #expect(keeper.states.map(\.isUp) == [true, true], "both lead to a node with an uplink")
        links.nodes["one"] = nil
        links.channels.first?.breakDown(unsentBytes: 0)
        #expect(keeper.states.map(\.isUp) == [false, false])
        shard.advance(by: .milliseconds(1_100))
        #expect(keeper.open.map(\.endpoint.host) == ["two"])
    }

    @Test func aResetEndsTheBackoffAfterManyFailures() {
        let links = Links(shard)
        let keeper = keeper(links, ["one"])
        keeper.start()
        for _ in 0..<20 {
            shard.advance(by: .seconds(600))
            let attempts = links.channels.count
            keeper.resetBackoff()
            shard.advance(by: .milliseconds(1_100))
            #expect(links.channels.count > attempts)
        }
        #expect(keeper.open.isEmpty)
    }

    /// Advances the time while all channels are alive.
    private func pass(_ seconds: Int, _ links: Links) {
        for _ in 0..<(seconds / 10) {
            shard.advance(by: .seconds(10))
            for channel in links.channels { channel.hear(.pong, 0, []) }
        }
    }

    /// The nodes with an uplink that uses current certificates.
    private func renewed(_ links: Links) -> [String] {
        let channels = links.channels.filter { !$0.isClosed && !$0.isRetired }
        return channels.compactMap { $0.identity.uris.first?.suffix(2) }.map(String.init).sorted()
    }

    /// Behind a load balancer, a new connection may lead to the node that the other address had before.
    @Test func uplinksAreRenewedThoughTheirAddressesHaveChangedPlaces() {
        let links = Links(shard)
        links.nodes = ["one": "n1", "two": "n2"]
        let keeper = keeper(links, ["one", "two"])
        keeper.start()
        pass(20, links)
        var losses: [String] = []
        keeper.onChange = { if case .down(_, let reason) = $0 { losses.append(reason) } }
        for channel in links.channels { channel.isRetired = true }
        links.nodes = ["one": "n2", "two": "n1"]
        pass(120, links)
        #expect(renewed(links) == ["n1", "n2"])
        #expect(links.channels.count == 4, "each was dialled once")
        #expect(links.channels.prefix(2).map(\.isClosed) == [true, true], "the former ones are let go")
        #expect(keeper.states.map(\.peer?.node) == ["n2", "n1"])
        #expect(losses.isEmpty, "\(losses)")
    }

    /// Links lead to the same node again as long as they keep the connection to it.
    @Test func anAddressThatLeadsToARenewedUplinkIsLeftAloneForAMinute() {
        let links = Links(shard)
        links.nodes = ["one": "n1", "two": "n2"]
        let keeper = keeper(links, ["one", "two"])
        keeper.start()
        pass(20, links)
        links.channels.first?.isRetired = true
        links.nodes["one"] = "n2"
        pass(600, links)
        #expect((2 + 6...2 + 9).contains(links.channels.count), "\(links.channels.count)")
        #expect(links.channels.first?.isClosed == false && renewed(links) == ["n2"])
        links.nodes["one"] = "n1"
        pass(100, links)
        #expect(renewed(links) == ["n1", "n2"])
    }

    @Test func anotherAddressRenewsTheUplinkOfOneThatTakesNoConnectionsAnyMore() {
        let links = Links(shard)
        links.nodes = ["one": "n1", "two": "n1"]
        let keeper = keeper(links, ["one", "two"])
        keeper.start()
        pass(600, links)
        links.nodes["one"] = nil
        links.channels.first?.isRetired = true
        pass(140, links)
        #expect(renewed(links) == ["n1"])
        #expect(keeper.open.map(\.endpoint.host) == ["two"])
        #expect(links.channels.first?.isClosed == true)
    }

    @Test func twoAddressesOfANodeThatClosesEachUplinkAreDialledMoreAndMoreSeldom() {
        let links = Links(shard)
        links.nodes = ["one": "n1", "two": "n1"]
        links.lifetime = .milliseconds(100)
        let keeper = keeper(links, ["one", "two"])
        keeper.start()
        shard.advance(by: .seconds(600))
        #expect((10...80).contains(links.channels.count), "\(links.channels.count)")
    }

    /// A node states the accounts that it hosts.
    private func state(_ accounts: [AccountID], over channel: ScriptedChannel?) {
        channel?.hear(.hosting, 0, UplinkGreeting(accounts: accounts).encoded)
    }

    @Test func aNodeThatWasRenamedIsForgottenUnderItsFormerName() {
        let links = Links(shard)
        links.nodes = ["one": "n1"]
        let routes = UplinkRoutes()
        let keeper = keeper(links, ["one"], routes: routes)
        keeper.start()
        shard.advance(by: .seconds(1))
        state([PeerScene.a, PeerScene.c], over: links.channels.first)
        links.nodes["one"] = "n2"
        links.channels.first?.breakDown(unsentBytes: 0)
        shard.advance(by: .seconds(5))
        #expect(keeper.states.map(\.peer?.node) == ["n2"])
        #expect(routes.accounts == [PeerScene.a, PeerScene.c], "events wait for the cell until the node says more")
        state([PeerScene.a], over: links.channels.last)
        #expect(routes.accounts == [PeerScene.a])
        #expect(routes.hostingNodes.map(\.identity.node) == ["n2"])
    }

    @Test func nodesWhoseAddressesHaveChangedPlacesAreNotForgotten() {
        let links = Links(shard)
        links.nodes = ["one": "n1", "two": "n2"]
        let routes = UplinkRoutes()
        let keeper = keeper(links, ["one", "two"], routes: routes)
        keeper.start()
        pass(20, links)
        for (channel, account) in zip(links.channels, [PeerScene.a, PeerScene.c]) { state([account], over: channel) }
        for channel in links.channels { channel.isRetired = true }
        links.nodes = ["one": "n2", "two": "n1"]
        pass(120, links)
        state([PeerScene.c], over: links.channels.last { $0.identity.uris.first?.hasSuffix("n2") == true })
        #expect(routes.accounts == [PeerScene.a, PeerScene.c])
    }

    @Test func otherAddressesAreDialledAndTheUplinksOfThoseThatRemainStay() {
        let links = Links(shard)
        links.nodes = ["one": "n1", "two": "n2", "three": "n3", "also two": "n2"]
        let keeper = keeper(links, ["one", "two"])
        keeper.start()
        pass(20, links)
        keeper.use(addresses(["two", "three"]))
        pass(20, links)
        #expect(keeper.open.map(\.endpoint.host) == ["two", "three"])
        #expect(links.channels.map(\.isClosed) == [true, false, false])
        keeper.use(addresses(["three", "also two"]))
        pass(20, links)
        #expect(keeper.open.map(\.endpoint.host) == ["three", "also two"])
        #expect(links.channels.map(\.isClosed) == [true, true, false, false])
        pass(600, links)
        #expect(links.channels.count == 4, "nobody dials the former addresses")
    }

    @Test func anAddressThatIsRemovedWhileItIsDialledGetsNoUplink() {
        let links = Links(shard)
        links.nodes = ["one": "n1", "two": "n2"]
        let keeper = keeper(links, ["one"])
        keeper.start()
        keeper.use(addresses(["two"]))
        pass(20, links)
        #expect(keeper.open.map(\.endpoint.host) == ["two"])
        #expect(links.channels.map(\.isClosed) == [true, false])
    }

    /// The other node holds a claim of this node that differs from the one it was sent.
    @Test func aHeldClaimIsHandedOnAndWhatIsNoneEndsTheUplink() throws {
        let links = Links(shard)
        links.nodes = ["one": "n1"]
        let keeper = keeper(links, ["one"])
        var held: [EdgePresence] = []
        keeper.onHeldClaim = { held.append($0) }
        keeper.start()
        shard.advance(by: .seconds(1))
        let channel = try #require(links.channels.first)
        let presence = EdgePresence(claim: [1, 2, 3], chain: [4])
        channel.hear(.heldClaim, 0, UplinkGreeting(accounts: [], presence: presence).encoded)
        channel.hear(.heldClaim, 0, UplinkGreeting(accounts: []).encoded)
        #expect(held == [presence])
        #expect(!channel.isClosed)
        channel.hear(.heldClaim, 0, [])
        #expect(channel.isClosed)
        #expect(held.count == 1)
    }
}
