import MemoryPorts
import SansIO
import Testing

@testable import CellMember

@Suite struct CellFrontTests {
    private let scene = CellRelayScene()
    private let handler = RecordingHandler()

    @Test func theActiveMemberAnswersItself() {
        scene.front.own = handler
        #expect(scene.call("own").text == "own")
        #expect(scene.links.exchanges == 0 && scene.front.underWay == 0)
    }

    @Test func eachMemberAnswersItsOwnPages() {
        scene.front.pages = { request, reply in
            guard request.target == "/livez" else { return false }
            reply.send(HTTPResponse(status: 200))
            return true
        }
        #expect(scene.send([], target: "/livez").status == 200)
        #expect(scene.send([], target: "/map").status == nil)
        #expect(scene.send([HTTPField("authorization", "AWS4")], target: "/livez").status == nil)
    }

    @Test func theActiveMembersPagesAnswerWhatOthersPassOn() {
        scene.first.begin()
        scene.first.front.pages = { request, reply in
            guard request.target == "/cell/members" else { return false }
            reply.send(HTTPResponse(status: 200, body: Array("all members".utf8)))
            return true
        }
        scene.relay.active = scene.first.address
        let reply = scene.send([], target: "/cell/members")
        scene.shard.advance(by: .seconds(1))
        #expect(reply.text == "all members")
        #expect(scene.first.handler.requests.isEmpty)
    }

    @Test func aHandOverWaitsForRequestsUnderWayAndHoldsNewOnes() {
        scene.front.own = handler
        let open = scene.call("wait")
        let poll = scene.call("wait for a message")
        var isAtRest = false
        scene.front.hold(within: .seconds(5)) { isAtRest = true }
        #expect(poll.text == "none")
        let held = (0..<3).map { scene.call("\($0)") }
        scene.shard.advance(by: .seconds(1))
        #expect(!isAtRest && held.allSatisfy { $0.response == nil })
        handler.waiting.first?.send(HTTPResponse(status: 200))
        scene.shard.run()
        #expect(isAtRest && open.status == 200)
        scene.second.begin()
        scene.front.own = nil
        scene.relay.active = scene.second.address
        scene.shard.advance(by: .seconds(1))
        #expect(held.allSatisfy { $0.response == nil })
        scene.front.release()
        scene.shard.run()
        #expect(held.map(\.text) == ["0", "1", "2"] && scene.second.handler.texts == ["0", "1", "2"])
    }

    @Test func aHandOverWaitsNoLongerThanItsLimit() {
        scene.front.own = handler
        _ = scene.call("wait")
        var rests = 0
        scene.front.hold(within: .seconds(5)) { rests += 1 }
        scene.shard.advance(by: .milliseconds(4_999))
        #expect(rests == 0)
        scene.shard.advance(by: .seconds(1))
        #expect(rests == 1)
        let held = scene.call("held")
        scene.front.release()
        #expect(held.text == "held")
    }

    @Test func requestsOfOtherMembersWaitThereDuringAHandOver() {
        scene.first.begin()
        scene.relay.active = scene.first.address
        scene.first.front.hold(within: .seconds(5)) {}
        let reply = scene.call("held")
        scene.shard.advance(by: .seconds(1))
        #expect(reply.response == nil && scene.first.handler.requests.isEmpty)
        scene.first.front.release()
        scene.shard.advance(by: .seconds(2))
        #expect(reply.text == "held")
    }

    @Test func aMemberThatMayNotAnswerKeepsRequestsAndAnswers() {
        var mayAnswer = true
        scene.front.mayAnswer = { mayAnswer }
        scene.front.own = handler
        let open = scene.call("wait")
        mayAnswer = false
        handler.waiting.first?.send(HTTPResponse(status: 200))
        let next = scene.call("next")
        scene.shard.advance(by: .seconds(1))
        #expect(open.response == nil && next.response == nil && handler.requests.count == 1)
        mayAnswer = true
        scene.shard.advance(by: .milliseconds(50))
        #expect(open.status == 200 && next.text == "next")
    }

    @Test func anAnswerAfterTheLossOfTheRoleSaysThatTheOutcomeIsUnknown() {
        scene.front.own = handler
        let early = scene.call("wait")
        let late = scene.call("wait")
        scene.front.mayAnswer = { false }
        handler.waiting.first?.send(HTTPResponse(status: 200))
        scene.front.own = nil
        #expect(early.status == 500 && late.response == nil)
        handler.waiting.last?.send(HTTPResponse(status: 200))
        #expect(late.status == 500)
    }

    @Test func onlyTheListenerOfTheAPIKnowsSenders() {
        #expect(scene.front.knowsSenders)
        #expect(!CellFront(.admin, relay: scene.relay).knowsSenders)
    }
}
