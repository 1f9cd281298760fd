import Accounting
import EventModel
import MemoryPorts
import SansIO
import Testing

@testable import CellMember

@Suite struct CellRelayTests {
    private let scene = CellRelayScene()

    @Test func passesRequestsUnchangedToTheActiveMember() throws {
        scene.first.begin()
        scene.relay.active = scene.first.address
        let reply = scene.call("hello")
        scene.shard.run()
        #expect(reply.text == "hello")
        let request = try #require(scene.first.handler.requests.first)
        #expect(request.connection.remoteAddress == "192.0.2.7" && request.connection.isSecure)
        #expect(request.header("x-amz-target") == "AWSEvents.PutEvents")
        #expect(scene.relay.bytes == 0)
    }

    @Test func requestsWaitInOrderForAnActiveMember() {
        scene.first.begin()
        let replies = (0..<20).map { scene.call("\($0)") }
        scene.shard.advance(by: .seconds(9))
        #expect(replies.allSatisfy { $0.response == nil })
        scene.relay.active = scene.first.address
        scene.shard.run()
        #expect(replies.map(\.text) == (0..<20).map { "\($0)" })
        #expect(scene.first.handler.texts == (0..<20).map { "\($0)" })
    }

    @Test func withoutAnActiveMemberTheAnswerComesAfterTenSeconds() throws {
        let reply = scene.call("late")
        scene.shard.advance(by: .milliseconds(9_990))
        #expect(reply.response == nil)
        scene.shard.advance(by: .milliseconds(100))
        #expect(reply.status == 503)
        #expect(try #require(reply.text).contains(#""__type":"ServiceUnavailable""#))
        #expect(reply.response?.headers.contains { $0.name == "x-amzn-requestid" && $0.value.count == 36 } == true)
        #expect(scene.relay.bytes == 0 && !scene.relay.hasWaiting)
    }

    @Test func errorsHaveTheFormOfEachProtocol() throws {
        let signature = HTTPField("authorization", "AWS4-HMAC-SHA256 Credential=K/20260115/us-east-1/sqs/aws4_request")
        let form = HTTPField("content-type", "application/x-www-form-urlencoded")
        let xml = scene.send([signature, form], body: Array("Action=ListQueues".utf8))
        let queue = [HTTPField("x-amz-target", "AmazonSQS.ListQueues"), HTTPField("x-amzn-query-mode", "true")]
        let json = scene.send([signature] + queue)
        let cloud = scene.send([], target: "/cloudevents/default")
        let page = scene.send([], target: "/accounts")
        scene.shard.advance(by: .seconds(11))
        #expect([xml, json, cloud, page].allSatisfy { $0.status == 503 })
        #expect(try #require(xml.text).contains("<Type>Receiver</Type><Code>ServiceUnavailable</Code>"))
        let fields = try #require(json.response?.headers)
        #expect(fields.contains(HTTPField("content-type", "application/x-amz-json-1.0")))
        #expect(fields.contains(HTTPField("x-amzn-query-error", "ServiceUnavailable;Receiver")))
        #expect(try #require(cloud.text).contains(#""__type":"ServiceUnavailable""#))
        #expect(try #require(page.text).hasPrefix(#"{"error":"No node"#))
    }

    @Test func whatDidNotArriveIsPassedOnAgain() {
        scene.first.begin()
        scene.links.errors = [PeerLinkError(.unreachable, "no"), PeerLinkError(.refused, "no")]
        scene.relay.active = scene.first.address
        let reply = scene.call("again")
        scene.shard.run()
        #expect(reply.response == nil)
        scene.shard.advance(by: .seconds(1))
        #expect(reply.text == "again" && scene.first.handler.texts == ["again"])
        // Two attempts, and two questions whether the member takes requests.
        #expect(scene.links.exchanges == 4)
    }

    @Test func whatMayHaveArrivedIsNotPassedOnAgain() throws {
        scene.first.begin()
        scene.links.errors = [PeerLinkError(.broken, "gone", mayHaveArrived: true)]
        scene.relay.active = scene.first.address
        let reply = scene.call("once")
        scene.shard.advance(by: .seconds(20))
        #expect(reply.status == 500 && scene.first.handler.requests.isEmpty)
        #expect(try #require(reply.text).contains(#""__type":"InternalFailure""#))
    }

    @Test func aMemberThatIsNotActiveLeavesTheRequestToTheNextOne() {
        scene.relay.active = scene.first.address
        let replies = (0..<5).map { scene.call("\($0)") }
        scene.shard.advance(by: .seconds(2))
        scene.second.begin()
        scene.relay.active = scene.second.address
        scene.shard.run()
        #expect(replies.map(\.text) == (0..<5).map { "\($0)" })
        #expect(scene.second.handler.texts == (0..<5).map { "\($0)" })
    }

    @Test func aMemberThatTakesOverGetsNoRequestsInVain() {
        scene.relay.active = scene.first.address
        var failures = 0
        scene.relay.onFailure = { _ in failures += 1 }
        let replies = (0..<100).map { scene.call("\($0)") }
        scene.shard.advance(by: .seconds(3))
        #expect(scene.links.exchanges < 200 && failures == 1)
        scene.first.begin()
        scene.shard.advance(by: .milliseconds(50))
        #expect(replies.map(\.text) == (0..<100).map { "\($0)" })
    }

    @Test func anotherActiveMemberEndsTheWaitForAFormerOne() {
        scene.first.begin()
        scene.relay.active = scene.first.address
        let reply = scene.call("wait")
        scene.shard.run()
        scene.second.begin()
        scene.relay.active = scene.second.address
        scene.shard.advance(by: .milliseconds(900))
        #expect(reply.response == nil)
        scene.shard.advance(by: .milliseconds(100))
        #expect(reply.status == 500)
    }

    @Test func waitingRequestsGoToTheMemberItselfWhenItBecomesActive() {
        let handler = RecordingHandler()
        let replies = (0..<5).map { scene.call("\($0)") }
        scene.front.own = handler
        #expect(replies.map(\.text) == (0..<5).map { "\($0)" })
        #expect(handler.texts == (0..<5).map { "\($0)" } && scene.relay.bytes == 0)
    }

    @Test func theActiveMemberHearsThatAClientIsGone() {
        scene.first.begin()
        scene.relay.active = scene.first.address
        let reply = scene.call("wait")
        scene.shard.run()
        #expect(scene.first.handler.waiting.count == 1)
        reply.goAway()
        scene.shard.run()
        #expect(scene.first.handler.cancelled == 1 && scene.relay.bytes == 0)
        #expect(scene.first.front.underWay == 1)
        scene.first.handler.forget()
        #expect(scene.first.front.underWay == 0)
    }

    @Test func theActiveMemberCancelsWhenTheOtherMemberIsGone() {
        scene.first.begin()
        scene.relay.active = scene.first.address
        _ = scene.call("wait")
        scene.shard.run()
        scene.links.replies.first?.goAway()
        #expect(scene.first.handler.cancelled == 1)
    }

    @Test func aPollEndsWhenTheClientEndsItsSide() {
        scene.first.begin()
        scene.relay.active = scene.first.address
        let reply = scene.call("wait for a message")
        scene.shard.run()
        reply.onClientEnd?()
        scene.shard.run()
        #expect(reply.text == "none")
    }

    @Test func clientsThatGoAwayNoLongerWait() {
        scene.first.begin()
        let replies = (0..<4).map { scene.call("\($0)") }
        replies[1].goAway()
        replies[2].onClientEnd?()
        #expect(replies[2].status == 503)
        scene.relay.active = scene.first.address
        scene.shard.run()
        #expect(scene.first.handler.texts == ["0", "3"] && scene.relay.bytes == 0)
    }

    @Test func tooManyRequestsAreRefusedAtOnce() {
        var limits = CellRelay.Limits()
        limits.waiting = 3
        limits.bytes = 10_000
        let scene = CellRelayScene(limits: limits)
        let replies = (0..<5).map { scene.call("\($0)") }
        #expect(replies.map(\.status) == [nil, nil, nil, 503, 503])
        let other = CellRelayScene(limits: limits)
        let long = (0..<3).map { _ in other.call("", size: 4_000) }
        #expect(long.map(\.status) == [nil, nil, 503])
        other.shard.advance(by: .seconds(11))
        #expect(other.relay.bytes == 0)
    }

    @Test func aStandbyLearnsWhoseConnectionsItHas() throws {
        let account = try #require(AccountID("111122223333"))
        let ledger = AccountLedger(clock: scene.shard)
        scene.first.begin()
        scene.first.handler.onRequest = { reply in
            reply.carrier?.claim = try? ledger[account].claimConnection().get()
            reply.carrier?.endSoon()
        }
        scene.relay.active = scene.first.address
        let fields = [HTTPField("authorization", "AWS4-HMAC-SHA256 Credential=K/2")]
        #expect(scene.front.sender(of: fields, claim: nil) == .unknown)
        let reply = scene.call("signed")
        scene.shard.run()
        #expect(reply.connection.endsSoon)
        #expect(scene.front.sender(of: fields, claim: reply.connection.claim) == .known(account: account.number))
        #expect(scene.front.sender(of: fields, claim: nil) == .claimed(account: account.number))
        let others = [HTTPField("authorization", "AWS4-HMAC-SHA256 Credential=L/2")]
        #expect(scene.front.sender(of: others, claim: reply.connection.claim) == .unknown)
        #expect(ledger[account].connections == 0)
    }

    @Test func brokenAnswersAndLongRequestsAreToldToTheClient() {
        scene.relay.active = scene.first.address
        scene.links.answers = [PeerReply(status: 200, body: [9], identity: .init(uris: [], dnsNames: []))]
        let broken = scene.call("broken")
        scene.shard.run()
        #expect(broken.status == 500)
        scene.links.answers = [PeerReply(status: 413, body: [], identity: .init(uris: [], dnsNames: []))]
        let long = scene.call("long")
        scene.shard.run()
        #expect(long.status == 413)
        #expect(scene.relay.counters == CellRelay.Counters(refused: 1, lost: 1))
    }
}
