import AWSWire
import Assembly
import EventModel
import KeyManagement
import MemoryPorts
import RuleCatalog
import SansIO
import StorePorts
import Testing

@testable import Router

/// The key of a retained bus governs what the subscribers of its own account store of its events.
@Suite struct SubscriberKeyTests {
    private let scene = LetterScene()
    private let kept = "kept:subscriber/s"
    private let bus: String
    private var base: DenyScene { scene.base }

    init() {
        let fields = "'Name':'log','EncryptionConfiguration':{'KmsKeyIdentifier':'\(scene.keys.key)'}"
        bus = scene.base.root("eventbridgev2:CreateEventBus", fields)["EventBusArn"]?.string ?? ""
    }

    /// Lets an event fail at the missing queue `late`, and returns the subscriber.
    @discardableResult
    private func fail(retries: Int, _ fields: String = "") -> String {
        let target = "'InvokeConfiguration':{'TargetArn':'\(base.arn("sqs", "late"))','RoleArn':'\(base.role)'}"
        let policy = "'RetryPolicy':{'MaxRetryAttempts':\(retries),'MaxEventAgeInSeconds':600}"
        let made = base.root(
            "eventbridgev2:CreateSubscriber",
            "'Name':'s','EventBusArn':'\(bus)',\(target),\(policy)\(fields)"
        )
        let entry = #"'Source':'s','DetailType':'t','Detail':'{\'card\':\'canary\'}'"#
        base.root("eventbridgev2:PutEvents", "'EventBusArn':'\(bus)','Entries':[{\(entry)}]")
        scene.keys.pass(seconds: 30)
        return made["SubscriberArn"]?.string ?? ""
    }

    private func isReadable(in queue: String) throws -> Bool {
        JSONValue.object(try scene.call("PeekDeadLetters", on: queue)).text.contains("canary")
    }

    @Test func retriesWaitForTheKeyAndDoNotExpire() {
        fail(retries: 100)
        #expect(base.api.store.statistics.parkedDeliveries == 1)
        scene.keys.kms("DisableKey")
        base.root("sqs:CreateQueue", "'QueueName':'late'")
        scene.keys.pass(seconds: 1_200)
        #expect(scene.bodies("late") == [])
        scene.keys.kms("EnableKey")
        scene.keys.pass(seconds: 30)
        #expect(scene.bodies("late").count == 1)
    }

    @Test func deletingTheKeyErasesTheRetries() throws {
        fail(retries: 100)
        let revision = try #require(base.router.catalog.state.revisions.values.first { $0.subscriber != nil })
        let stored = try #require(base.router.context.resource(of: .target(revision.target.key)))
        #expect(base.router.keys.key(of: stored) == scene.keys.key)
        scene.keys.deleteKey()
        base.root("sqs:CreateQueue", "'QueueName':'late'")
        scene.keys.pass(seconds: 900)
        #expect(scene.bodies("late") == [] && base.api.store.statistics.parkedDeliveries == 0)
        #expect(try scene.listed() == [])
    }

    @Test(arguments: [false, true]) func keptLettersNeedTheKey(isBusDeleted: Bool) throws {
        let subscriber = fail(retries: 0)
        if isBusDeleted {
            base.root("eventbridgev2:DeleteSubscriber", "'SubscriberArn':'\(subscriber)'")
            base.root("eventbridgev2:DeleteEventBus", "'EventBusArn':'\(bus)'")
            scene.keys.pass(seconds: 60)
        }
        #expect(try isReadable(in: kept))
        let scope = "'Condition':{'StringEquals':{'kms:EncryptionContext:aws:events:event-bus:arn':'\(bus)'}}"
        base.deny("'Action':'kms:Decrypt','Resource':'*',\(scope)")
        #expect(try !isReadable(in: kept))
        #expect(try scene.call("SendDeadLetters", scene.toQueue, on: kept)["withheld"] == 1)
        base.deny(nil)
        scene.keys.kms("DisableKey")
        #expect(try !isReadable(in: kept) && scene.letters(in: kept).isEmpty && scene.bodies() == [])
        #expect(try scene.call("PurgeDeadLetters", on: kept)["done"] == 1)
    }

    @Test func deletingTheKeyErasesKeptLettersForGood() throws {
        fail(retries: 0)
        #expect(try isReadable(in: kept))
        scene.keys.deleteKey()
        let other = base.root("kms:CreateKey", "")["KeyMetadata"]?.object?["Arn"]?.string ?? ""
        let fields = "'EventBusArn':'\(bus)','EncryptionConfiguration':{'KmsKeyIdentifier':'\(other)'}"
        base.root("eventbridgev2:UpdateEventBus", fields)
        #expect(try !isReadable(in: kept))
        scene.keys.pass(seconds: 1)
        #expect(try scene.listed() == [])
    }

    @Test func aLetterInAQueueIsThatQueuesCopy() throws {
        fail(retries: 0, ",'OnFailureConfiguration':{'Arn':'\(base.arn("sqs", "dead"))'}")
        scene.keys.kms("DisableKey")
        #expect(try isReadable(in: "dead"))
    }
}
