import AWSWire
import EventModel
import MemoryPorts
import SansIO
import Testing

/// A Deny holds for the calls that are already waiting for a message or an invocation.
@Suite struct LongPollDenyTests {
    private final class Poll {
        var result: APIResult?
    }

    private let scene = DenyScene()

    private func begin(
        _ operation: String = "sqs:ReceiveMessage",
        _ fields: String = "'QueueUrl':'K','WaitTimeSeconds':20"
    ) -> Poll {
        let poll = Poll()
        scene.begin(operation, fields, asRoot: false) { poll.result = $0 }
        scene.api.shard.advance(by: .seconds(1))
        #expect(poll.result == nil)
        return poll
    }

    private func expectThatNothingIsTaken(by poll: Poll) throws {
        scene.api.shard.run()
        scene.root("sqs:SendMessage", "'QueueUrl':'K','MessageBody':'m'")
        #expect(try #require(poll.result).get()?["Messages"] == nil)
        let messages = scene.root("sqs:ReceiveMessage", "'QueueUrl':'K','AttributeNames':['ApproximateReceiveCount']")
        #expect(messages["Messages"]?.text.contains(#""ApproximateReceiveCount":"1""#) == true)
    }

    @Test func aDenyOfTheCallerEndsAReceive() throws {
        scene.deny(nil)
        let poll = begin()
        scene.deny("'Action':'sqs:ReceiveMessage','Resource':'*'")
        try expectThatNothingIsTaken(by: poll)
    }

    @Test func aDenyOfTheQueueEndsAReceive() throws {
        scene.deny(nil)
        let poll = begin()
        let deny =
            "{'Statement':[{'Effect':'Deny','Principal':{'AWS':'\(scene.alice)'},'Action':'sqs:ReceiveMessage','Resource':'*'}]}"
        scene.root(
            "sqs:SetQueueAttributes",
            "'QueueUrl':'K','Attributes':{'Policy':'\(deny.replacing("'", with: "\\'"))'}"
        )
        try expectThatNothingIsTaken(by: poll)
    }

    @Test func aTagThatADenyTestsEndsAReceive() throws {
        scene.deny("'Action':'*','Resource':'*','Condition':{'StringEquals':{'aws:ResourceTag/closed':'yes'}}")
        let poll = begin()
        scene.root("sqs:TagQueue", "'QueueUrl':'K','Tags':{'closed':'yes'}")
        try expectThatNothingIsTaken(by: poll)
    }

    @Test func aReceiveThatIsStillAllowedGoesOn() throws {
        scene.deny(nil)
        let poll = begin()
        scene.deny("'Action':'sqs:PurgeQueue','Resource':'*'")
        scene.root("sqs:TagQueue", "'QueueUrl':'K','Tags':{'other':'yes'}")
        #expect(poll.result == nil)
        scene.root("sqs:SendMessage", "'QueueUrl':'K','MessageBody':'m'")
        #expect(try #require(poll.result).get()?["Messages"]?.array?.count == 1)
    }

    @Test func aChangeOfPoliciesEndsTheWaitOfAWorker() throws {
        scene.deny(nil)
        let poll = begin("lambda:ReceiveInvocation", DenyScene.worker + ",'WaitSeconds':20")
        scene.api.shard.advance(by: .seconds(15))
        scene.deny("'Action':'lambda:ReceiveInvocation','Resource':'*'")
        scene.api.shard.run()
        #expect(try #require(poll.result).get()?["RequestId"] == nil)
        var invocation: APIResult?
        scene.begin("lambda:Invoke", "'FunctionName':'f'", asRoot: true) { invocation = $0 }
        scene.api.shard.run()
        #expect(invocation == nil, "the call waits for the worker to ask again")
    }
}
