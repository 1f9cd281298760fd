import AWSWire
import Accounting
import EventModel
import MemoryPorts
import Router
import SansIO
import Testing

/// Quotas of calls and connections, as clients see them.
@Suite struct CallQuotaTests {
    private final class Connection: HTTPConnection {
        var claim: AnyObject?
        var isEnding = false

        func endSoon() { isEnding = true }
    }

    private final class Reply: HTTPReply {
        let carrier: (any HTTPConnection)?
        var onCancel: (() -> Void)?
        private(set) var status: Int?

        init(_ connection: Connection) { carrier = connection }

        func send(_ response: HTTPResponse) { status = response.status }
    }

    private let scene = APIScene()
    private var usage: AccountUsage {
        get throws { scene.router.ledger[try #require(AccountID("111122223333"))] }
    }

    private func limit(_ quota: Quota, _ limit: Int) throws {
        scene.router.ledger.apply([try usage.account: [quota: limit]])
    }

    @Test func aRefusedCallHasTheErrorThatClientsOfTheServiceRepeat() throws {
        try limit(.callsPerSecond, 1)
        let text = "Account 111122223333 has reached its quota: callsPerSecond is 1."
        #expect(scene.events("ListEventBuses", "{}").status == 200)
        let events = scene.events("ListEventBuses", "{}")
        #expect(events.status == 400 && events.code == "ThrottlingException" && events.message == text)
        let queues = scene.queues("ListQueues", "{}")
        #expect(queues.status == 403 && queues.code == "com.amazonaws.sqs#RequestThrottled" && queues.message == text)
        #expect(queues.headers.contains(HTTPField("x-amzn-query-error", "RequestThrottled;Sender")))
        let form = scene.form("Action=ListQueues&Version=2012-11-05")
        #expect(form.text.contains("<Code>RequestThrottled</Code><Message>\(text)</Message>"))
        #expect(scene.events("ListEventBuses", "{}", as: "b").status == 200)
        scene.shard.advance(by: .seconds(1))
        #expect(scene.events("ListEventBuses", "{}").status == 200)
    }

    @Test func whoeverHasNoValidSignatureUsesUpNothing() throws {
        try limit(.callsPerSecond, 1)
        let request = scene.signed(scene.plain("AWSEvents.ListEventBuses", "{}"), service: "events", secret: "wrong")
        for _ in 0..<5 { #expect(scene.call(request).code != "ThrottlingException") }
        #expect(scene.events("ListEventBuses", "{}").status == 200)
    }

    @Test func aStoredQuotaAnswersInTheProtocolOfTheCaller() throws {
        #expect(scene.queues("CreateQueue", #"{"QueueName":"q"}"#).status == 200)
        try limit(.storedMegabytes, 1)
        try usage.store(1 << 20)
        let url = "http://127.0.0.1:8010/111122223333/q"
        let sent = scene.queues("SendMessage", #"{"QueueUrl":"\#(url)","MessageBody":"x"}"#)
        #expect(sent.code == "com.amazonaws.sqs#RequestThrottled")
        #expect(sent.message == "Account 111122223333 has reached its quota: storedMegabytes is 1.")
        try limit(.queues, 1)
        let created = scene.queues("CreateQueue", #"{"QueueName":"more"}"#)
        #expect(created.status == 403 && created.code == "com.amazonaws.sqs#OverLimit")
        #expect(created.message == "Account 111122223333 has reached its quota: queues is 1.")
    }

    @Test func aCallCountsUntilItsAnswerOrUntilTheClientLeaves() throws {
        #expect(scene.queues("CreateQueue", #"{"QueueName":"q"}"#).status == 200)
        #expect(scene.events("PutEvents", "nonsense").status == 400)
        #expect(try usage.callsUnderWay == 0)
        let url = "http://127.0.0.1:8010/111122223333/q"
        let input = #"{"QueueUrl":"\#(url)","WaitTimeSeconds":20}"#
        let request = scene.request("AmazonSQS.ReceiveMessage", input, service: "sqs")
        let connection = Connection()
        let replies = (0..<3).map { _ in Reply(connection) }
        for reply in replies { scene.front.handle(request, reply) }
        scene.shard.run()
        #expect(try usage.callsUnderWay == 3 && usage.connections == 1)
        try limit(.callsUnderWay, 3)
        #expect(scene.events("ListEventBuses", "{}").code == "ThrottlingException")
        replies[0].onCancel?()
        #expect(try usage.callsUnderWay == 2)
        scene.shard.advance(by: .seconds(21))
        #expect(try usage.callsUnderWay == 0)
        #expect(replies.map(\.status) == [nil, 200, 200])
    }

    @Test func aConnectionBeyondTheQuotaEnds() throws {
        try limit(.connections, 1)
        let request = scene.request("AWSEvents.ListEventBuses", "{}", service: "events")
        let connections = [Connection(), Connection()]
        func call(_ connection: Connection) -> Int? {
            let reply = Reply(connection)
            scene.front.handle(request, reply)
            scene.shard.run()
            return reply.status
        }
        #expect(call(connections[0]) == 200 && call(connections[0]) == 200)
        #expect(call(connections[1]) == 400 && connections[1].isEnding && !connections[0].isEnding)
        #expect(try usage.callsUnderWay == 0 && usage.connections == 1)
        connections[0].claim = nil
        #expect(call(connections[1]) == 200)
    }

    /// Before its body has come, a request can be counted only for the account that its header names.
    @Test func theHeaderNamesTheSenderAndTheConnectionConfirmsIt() throws {
        let request = scene.request("AWSEvents.ListEventBuses", "{}", service: "events")
        let number = try usage.account.number
        #expect(scene.front.sender(of: request.headers, claim: nil) == .claimed(account: number))
        let connection = Connection()
        scene.front.handle(request, Reply(connection))
        scene.shard.run()
        #expect(scene.front.sender(of: request.headers, claim: connection.claim) == .known(account: number))
        let other = scene.request("AWSEvents.ListEventBuses", "{}", service: "events", as: "b")
        #expect(scene.front.sender(of: other.headers, claim: connection.claim) == .claimed(account: 444_455_556_666))
        for value in ["", "AWS4-HMAC-SHA256 Credential=AKIAUNKNOWN/20260101/x", "Basic a=/", "/", "="] {
            let fields = [HTTPField("authorization", value)]
            #expect(scene.front.sender(of: fields, claim: connection.claim) == .unknown)
        }
    }
}
