import AWSWire
import EventModel
import MemoryPorts
import Queues
import Router
import SansIO
import Testing

/// The messages that expire in a queue are kept letters, which are as open and as closed as the queue.
@Suite struct ExpiredLetterTests {
    private let scene = LetterScene()
    private var base: DenyScene { scene.base }
    private let kept = "kept:queue/K"

    private func expire() {
        base.router.queues.lifetime = { _, _ in .seconds(1) }
        scene.keys.pass(seconds: 62)
        base.router.queues.lifetime = { retention, _ in retention }
    }

    private func send(_ fields: String = "", to queue: String = "K") {
        base.root("sqs:SendMessage", "'QueueUrl':'\(queue)','MessageBody':'secret'\(fields)")
    }

    private func receive(_ queue: String) -> [JSONObject] {
        let fields = "'MaxNumberOfMessages':10,'MessageAttributeNames':['All'],'AttributeNames':['All']"
        return base.root("sqs:ReceiveMessage", "'QueueUrl':'\(queue)',\(fields)")["Messages"]?.array?
            .compactMap(\.object) ?? []
    }

    @Test(arguments: ["RedriveDeadLetters", "SendDeadLetters"]) func aMessageReturnsWhole(operation: String) throws {
        send(",'MessageAttributes':{'b':{'DataType':'Binary','BinaryValue':'AAE='}}")
        expire()
        #expect(try scene.bodies() == [] && scene.listed().contains(kept))
        let letter = try #require(scene.letters(in: kept).first)
        #expect(letter["reason"] == "MESSAGE_EXPIRED" && letter["payload"] == "secret")
        #expect(try scene.call(operation, operation == "SendDeadLetters" ? scene.toQueue : "", on: kept)["done"] == 1)
        let message = try #require(receive("K").first)
        #expect(message["Body"] == "secret" && message["MessageAttributes"]?.text.contains("AAE=") == true)
        #expect((message["MessageId"] == letter["id"]) == (operation == "RedriveDeadLetters"))
        #expect(scene.letters(in: kept).isEmpty)
    }

    @Test func aFIFOQueueGetsThemBackInTheirOrder() throws {
        base.root("sqs:CreateQueue", "'QueueName':'o.fifo','Attributes':{'FifoQueue':'true'}")
        for id in 1...3 { send(",'MessageGroupId':'g','MessageDeduplicationId':'\(id)'", to: "o.fifo") }
        expire()
        send(",'MessageGroupId':'g','MessageDeduplicationId':'4'", to: "o.fifo")
        #expect(try scene.call("RedriveDeadLetters", on: "kept:queue/o.fifo")["done"] == 3)
        #expect(receive("o.fifo").map { $0["Attributes"]?.object?["MessageDeduplicationId"] } == ["1", "2", "3", "4"])
    }

    @Test func aDeadLetterKeepsItsCauseAndReachesItsTargetInTheEnd() throws {
        scene.failRule(target: ",'DeadLetterConfig':{'Arn':'\(base.arn("sqs", "dead"))'}")
        expire()
        #expect(scene.letters(in: "kept:queue/dead").map { $0["reason"] } == ["NO_RESOURCE"])
        base.root("sqs:CreateQueue", "'QueueName':'late'")
        for queue in ["kept:queue/dead", "dead"] {
            #expect(try scene.call("RedriveDeadLetters", on: queue)["done"] == 1)
        }
        #expect(scene.bodies("late").count == 1)
    }

    @Test func theyHaveThePermissionsOfTheQueue() throws {
        send()
        expire()
        let own = "{'Effect':'Allow','Action':'busbar:*','Resource':'*'}"
        base.permit("\(own),{'Effect':'Allow','Action':'sqs:*','Resource':'\(base.arn("sqs", "kept:*"))'}")
        #expect(scene.refusal("PeekDeadLetters", on: kept).contains("sqs:ReceiveMessage"))
        let reading = "'Action':['sqs:ReceiveMessage','sqs:DeleteMessage'],'Resource':'\(base.arn("sqs", "K"))'"
        base.permit("\(own),{'Effect':'Allow',\(reading)}")
        #expect(try scene.call("PeekDeadLetters", on: kept)["letters"]?.text.contains("secret") == true)
        #expect(scene.refusal("RedriveDeadLetters", on: kept).contains("sqs:SendMessage"))
        let deny = "'Effect':'Deny','Principal':{'AWS':'\(base.alice)'},'Action':'sqs:ReceiveMessage','Resource':'*'"
        let policy = "{'Statement':[{\(deny)}]}".replacing("'", with: #"\'"#)
        base.root("sqs:SetQueueAttributes", "'QueueUrl':'K','Attributes':{'Policy':'\(policy)'}")
        #expect(scene.refusal("PeekDeadLetters", on: kept).contains("explicit deny"))
    }

    @Test func theyHaveTheKeyOfTheQueue() throws {
        scene.keys.bindQueue(to: scene.keys.key)
        send()
        expire()
        let scope = "'kms:EncryptionContext:aws:sqs:arn':'\(base.arn("sqs", "K"))'"
        base.deny("'Action':'kms:Decrypt','Resource':'*','Condition':{'StringEquals':{\(scope)}}")
        #expect(scene.refusal("PeekDeadLetters", on: kept).contains("kms:Decrypt"))
        base.deny(nil)
        #expect(scene.letters(in: kept).count == 1)
        scene.keys.deleteKey()
        scene.keys.pass(seconds: 120)
        #expect(try !scene.listed().contains(kept))
    }

    @Test func anAccountThatKeepsNoLettersLosesThem() throws {
        base.root("inspect:SetLetterKeeping", "'enabled':false")
        send()
        expire()
        #expect(try scene.bodies() == [] && !scene.listed().contains(kept))
    }
}
