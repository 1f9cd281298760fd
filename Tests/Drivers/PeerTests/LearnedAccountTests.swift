import Cluster
import EventModel
import PeerProtocol
import Router
import SansIO
import Simulation
import Testing

/// An edge learns over its uplinks which accounts the cells host that it dials (architecture §7).
@Suite struct LearnedAccountTests {
    private let a = PeerScene.a
    private let b = PeerScene.b
    private let c = PeerScene.c

    /// Cell 0 is the centre and hosts a; its certificate also covers c. Cell 1 is an edge and hosts b. Both accounts of the
    /// centre let b in, and rules of b forward to them.
    private func openScene() -> PeerScene {
        let scene = PeerScene()
        scene.tellsAccounts = true
        scene.addCell([a])
        scene.renew(0, for: [a, c])
        scene.addCell([b], uplinkTo: [0])
        scene.collect(a, on: 0)
        scene.allow(b, on: a, of: 0)
        let letters = scene.createQueue("dlq", of: b, on: 1)
        let more: JSONObject = ["DeadLetterConfig": .object(["Arn": .string(letters)])]
        scene.putRule("to-a", on: scene.bus(b), of: 1, to: scene.bus(a).arn, more)
        scene.putRule("to-c", on: scene.bus(b), of: 1, to: scene.bus(c).arn, more)
        return scene
    }

    private func addTenant(_ scene: PeerScene) {
        scene.host([a, c], on: 0)
        scene.collect(c, on: 0)
        scene.allow(b, on: c, of: 0)
    }

    private func expectNoLetters(_ scene: PeerScene) {
        #expect(scene.drain(b, on: 1, queue: "dlq").isEmpty)
    }

    @Test func anEdgeSendsToItsCentreWithoutBeingConfigured() {
        let scene = openScene()
        #expect(scene.directory.routes[b] == nil)
        scene.put("1", by: b, on: 1)
        scene.run(.seconds(1))
        #expect(scene.numbers(a, on: 0) == ["1"])
    }

    /// The first attempt comes before the account has a policy and a rule, so the event is sent again within a minute.
    @Test func eventsForANewAccountWaitAndAreSentWhenItComes() {
        let scene = openScene()
        scene.put("1", by: b, on: 1)
        scene.run(.seconds(600))
        #expect(scene.book(b, on: 1).waiting == 1, "nobody hosts c yet")
        scene.host([a, c], on: 0)
        scene.run(.seconds(2))
        #expect(scene.cell(0).router.statistics.peers.verdicts["busPending"] == 1)
        scene.collect(c, on: 0)
        scene.allow(b, on: c, of: 0)
        scene.run(.seconds(65))
        #expect(scene.numbers(c, on: 0) == ["1"])
        expectNoLetters(scene)
    }

    @Test func anAccountThatIsRemovedIsForgottenAndItsEventsWait() {
        let scene = openScene()
        addTenant(scene)
        scene.put("1", by: b, on: 1)
        scene.run(.seconds(10))
        #expect(scene.numbers(c, on: 0) == ["1"])
        scene.host([a], on: 0)
        scene.run(.seconds(1))
        scene.put("2", by: b, on: 1)
        scene.run(.seconds(60))
        #expect(scene.cell(0).router.statistics.peers.verdicts["notHosted"] == nil, "the centre is not asked")
        #expect(scene.book(b, on: 1).waiting == 1)
        scene.host([a, c], on: 0)
        scene.run(.seconds(10))
        #expect(scene.numbers(c, on: 0) == ["2"])
        expectNoLetters(scene)
    }

    @Test func aRestartOfTheEdgeLosesNothing() {
        let scene = openScene()
        addTenant(scene)
        scene.crash(0)
        scene.put("1", by: b, on: 1)
        scene.run(.seconds(60))
        scene.crash(1)
        scene.restart(1)
        scene.run(.seconds(60))
        #expect(scene.book(b, on: 1).waiting == 2, "the new process knows no cell yet")
        scene.restart(0)
        scene.run(.seconds(90))
        #expect(scene.numbers(a, on: 0) == ["1"])
        #expect(scene.numbers(c, on: 0) == ["1"])
        expectNoLetters(scene)
    }

    @Test func anAccountThatTheCentreGainsWhileItIsDownIsLearnedFromItsNextProcess() {
        let scene = openScene()
        scene.put("1", by: b, on: 1)
        scene.run(.seconds(1))
        scene.crash(0)
        scene.rewrite([a, c], on: 0)
        scene.restart(0)
        scene.collect(c, on: 0)
        scene.allow(b, on: c, of: 0)
        scene.run(.seconds(120))
        #expect(scene.numbers(c, on: 0) == ["1"])
        expectNoLetters(scene)
    }

    @Test func anAccountThatTheCertificateOfTheCentreDoesNotCoverWaitsForANewOne() {
        let scene = openScene()
        scene.renew(0, for: [a])
        scene.run(UplinkKeeper.renewalTime + .seconds(5))
        addTenant(scene)
        scene.put("1", by: b, on: 1)
        scene.run(.seconds(60))
        #expect(scene.numbers(c, on: 0).isEmpty)
        scene.renew(0, for: [a, c])
        scene.run(UplinkKeeper.renewalTime + .seconds(10))
        #expect(scene.numbers(c, on: 0) == ["1"])
        expectNoLetters(scene)
    }

    /// Of two cells that claim an account, the one that claimed it last is its new home.
    @Test func anAccountThatMovesIsFollowedEvenIfItsFormerCellIsGone() throws {
        let scene = PeerScene()
        scene.tellsAccounts = true
        scene.addCell([a, c])
        scene.addCell([b])
        scene.renew(1, for: [b, c])
        let edge = try #require(AccountID("999988887777"))
        scene.addCell([edge], uplinkTo: [0, 1])
        scene.putRule("to-c", on: scene.bus(edge), of: 2, to: scene.bus(c).arn)
        scene.crash(0)
        scene.run(.seconds(60))
        scene.host([b, c], on: 1)
        scene.collect(c, on: 1)
        scene.allow(edge, on: c, of: 1)
        scene.put("1", by: edge, on: 2)
        scene.run(.seconds(10))
        #expect(scene.numbers(c, on: 1) == ["1"])
    }

    @Test func anEdgeThatIsGivenOtherAddressesFollowsTheirAccounts() throws {
        let scene = PeerScene()
        scene.tellsAccounts = true
        scene.addCell([a])
        scene.addCell([c])
        scene.addCell([b], uplinkTo: [0])
        for (index, account) in [a, c].enumerated() {
            scene.collect(account, on: index)
            scene.allow(b, on: account, of: index)
            scene.putRule("to-\(index)", on: scene.bus(b), of: 2, to: scene.bus(account).arn)
        }
        let addresses = (0..<2).map { PeerAddress(endpoint: scene.machines[$0].endpoint, uri: PeerScene.uri($0)) }
        let keeper = try #require(scene.cell(2).keeper)
        scene.put("1", by: b, on: 2)
        scene.run(.seconds(10))
        #expect(scene.numbers(a, on: 0) == ["1"])
        #expect(scene.numbers(c, on: 1).isEmpty)
        keeper.use([addresses[1]])
        scene.run(.seconds(10))
        #expect(scene.numbers(c, on: 1) == ["1"])
        scene.put("2", by: b, on: 2)
        scene.run(.seconds(10))
        #expect(scene.numbers(c, on: 1) == ["2"])
        #expect(scene.numbers(a, on: 0).isEmpty, "the edge does not know any more who hosts it")
        keeper.use(addresses)
        scene.run(.seconds(10))
        #expect(scene.numbers(a, on: 0) == ["2"])
    }

    /// The number of the message is part of the protocol. Nodes of earlier releases ignore unknown numbers.
    @Test func theListIsAMessageOfItsOwn() throws {
        let account = try #require(AccountID("111122223333"))
        let message = ChannelMessage(.hosting, body: UplinkGreeting(accounts: [account]).encoded)
        #expect(message.encoded.prefix(9) == [8, 0, 0, 0, 0, 0, 0, 0, 0])
        #expect(try ChannelMessage.decode(message.encoded) == message)
    }
}
