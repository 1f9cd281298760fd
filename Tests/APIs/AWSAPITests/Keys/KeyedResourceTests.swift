import Assembly
import EventModel
import KMSAPI
import KeyManagement
import MemoryPorts
import Queues
import Router
import SansIO
import Testing

@Suite struct KeyedResourceTests {
    private let scene = KeyScene()
    private var base: DenyScene { scene.base }
    private var queue: String { base.arn("sqs", "K") }
    private let send = "'QueueUrl':'K','MessageBody':'kept'"

    /// Expects that nothing has arrived or died after five times the maximum age, and that it arrives with the key.
    private func expectPause(_ hasArrived: () -> Bool, sourceLocation: SourceLocation = #_sourceLocation) {
        scene.pass(seconds: 300)
        #expect(!hasArrived(), sourceLocation: sourceLocation)
        #expect(base.router.keys.unavailableKeys.map(\.arn) == [scene.key], sourceLocation: sourceLocation)
        scene.kms("EnableKey")
        scene.pass(seconds: 1)
        #expect(hasArrived(), sourceLocation: sourceLocation)
        #expect(base.receive("dead") == "" && base.router.keys.unavailableKeys.isEmpty, sourceLocation: sourceLocation)
    }

    /// Leaves one delivery of bus `b` waiting for nothing but the disabled key of that bus.
    private func strandDelivery() {
        let other = scene.newKey()
        scene.bindBus(to: scene.key)
        scene.bindQueue(to: other)
        scene.route(from: "b", to: queue)
        scene.root("kms:DisableKey", "'KeyId':'\(other)'")
        #expect(scene.put(to: "b") == nil)
        scene.kms("DisableKey")
        scene.root("kms:EnableKey", "'KeyId':'\(other)'")
    }

    private func schedule(_ target: String, input: String = "secret", key: String?) -> String {
        "'Name':'s','ClientToken':'t',\(DenyScene.timing),'Target':{\(scene.impatient(target)),'Input':'\(input)'}"
            + (key.map { ",'KmsKeyArn':'\($0)'" } ?? "")
    }

    @Test func aBusPausesEvenAfterItsDeletion() {
        strandDelivery()
        #expect(scene.put(to: "b") == "KMSDisabledException" && scene.put() == nil)
        scene.root("events:RemoveTargets", "'Rule':'r','EventBusName':'b','Ids':['t']")
        scene.root("events:DeleteRule", "'Name':'r','EventBusName':'b'")
        scene.root("events:DeleteArchive", "'ArchiveName':'a'")
        scene.root("events:DeleteEventBus", "'Name':'b'")
        #expect(scene.code("events:CreateEventBus", "'Name':'b'") == "ValidationException")
        expectPause { base.receive("K") != "" }
    }

    @Test func aQueuePauses() throws {
        scene.bindQueue(to: scene.key)
        scene.route(to: queue)
        scene.kms("DisableKey")
        for name in ["SendMessage", "ReceiveMessage", "StartMessageMoveTask"] {
            #expect(scene.code("sqs:\(name)", "\(send),'SourceArn':'\(queue)'") == "KmsDisabled")
        }
        #expect(try base.deliver().simulation.contains(scene.key))
        expectPause { base.router.queues.statistics.delivered == 1 }
    }

    @Test func aWaitingReceiveGetsNothingAfterTheKeyIsDisabled() {
        scene.bindQueue(to: scene.key)
        scene.root("sqs:SendMessage", "\(send),'DelaySeconds':5")
        var response = ""
        base.begin("sqs:ReceiveMessage", "'QueueUrl':'K','WaitTimeSeconds':20", asRoot: true) { response = "\($0)" }
        scene.kms("DisableKey")
        scene.pass(seconds: 6)
        #expect(response.contains("KmsDisabled"))
    }

    @Test func aTargetBusPauses() {
        scene.bindBus(to: scene.key)
        base.putTarget(base.arn("events", "event-bus/b"), role: base.role)
        scene.route(from: "b", to: queue)
        scene.kms("DisableKey")
        scene.put()
        expectPause { base.receive("K") != "" }
    }

    @Test func aConnectionPauses() {
        scene.root("events:UpdateConnection", "'Name':'c','KmsKeyIdentifier':'\(scene.key)'")
        scene.route(to: base.destination)
        scene.kms("DisableKey")
        scene.put()
        expectPause { !base.client.sent.isEmpty }
        scene.deleteKey()
        for fields in ["'KmsKeyIdentifier':''", DenyScene.apiKey] {
            #expect(scene.code("events:UpdateConnection", "'Name':'c',\(fields)") == "ValidationException")
        }
        scene.root("events:UpdateConnection", "'Name':'c','KmsKeyIdentifier':'',\(DenyScene.apiKey)")
    }

    @Test func aConnectionNeedsNoAllowButPausesForADeny() {
        scene.root("events:UpdateConnection", "'Name':'c','KmsKeyIdentifier':'\(scene.key)'")
        scene.route(to: base.destination)
        var denying = KeyScene.policy(KeyScene.owner, "'Principal':'*','Action':'kms:Decrypt'")
        denying.replaceSubrange(denying.ranges(of: "Allow")[1], with: "Deny")
        scene.kms("PutKeyPolicy", denying)
        scene.put()
        scene.pass(seconds: 300)
        #expect(base.client.sent.isEmpty && base.router.keys.unavailableKeys.map(\.arn) == [scene.key])
        scene.kms("PutKeyPolicy", KeyScene.policy(KeyScene.owner))
        scene.pass(seconds: 2)
        #expect(base.client.sent.count == 1 && base.receive("dead") == "")
    }

    @Test func aSchedulePauses() {
        for _ in 0..<2 { scene.root("scheduler:CreateSchedule", schedule(queue, key: scene.key)) }
        let input = { scene.root("scheduler:GetSchedule", "'Name':'s'")["Target"]?.object?["Input"]?.string }
        #expect(input() == "secret")
        scene.kms("DisableKey")
        _ = base.receive("K")
        #expect(scene.code("scheduler:GetSchedule", "'Name':'s'") == "ValidationException")
        expectPause { base.receive("K").ranges(of: "secret").count >= 5 }
        scene.deleteKey()
        #expect(input() == nil && base.receive("K") + base.receive("dead") == "")
    }

    @Test func theRoleOfAScheduleNeedsItsKeyAndItsDeadLettersAreReadable() {
        base.deny("'Action':'kms:Decrypt','Resource':'*'")
        scene.root("scheduler:CreateSchedule", schedule(base.arn("sqs", "missing"), key: scene.key))
        scene.pass(seconds: 90)
        #expect(base.receive("dead") == "")
        base.deny(nil)
        scene.pass(seconds: 2)
        #expect(base.receive("dead").contains("secret"))
    }

    @Test func aUniversalTargetUsesNoAttempt() {
        scene.bindQueue(to: scene.key)
        scene.kms("DisableKey")
        let input = "{\(send)}".replacing("'", with: #"\'"#)
        let fields = schedule("arn:aws:scheduler:::aws-sdk:sqs:sendMessage", input: input, key: nil)
        scene.root("scheduler:CreateSchedule", fields.replacing("Seconds':60", with: "Seconds':900"))
        expectPause { base.router.queues.statistics.sent > 0 }
    }

    @Test func theKeyOfTheDefaultBusHoldsScheduledRulesButNoSchedules() {
        scene.root("events:UpdateEventBus", "'KmsKeyIdentifier':'\(scene.key)'")
        scene.kms("DisableKey")
        scene.root("events:PutRule", "'Name':'r','ScheduleExpression':'rate(1 minute)'")
        scene.route(to: queue)
        scene.root("scheduler:CreateSchedule", schedule(base.arn("sqs", "source"), key: nil))
        expectPause { base.receive("K").ranges(of: "Scheduled Event").count >= 4 }
        scene.deleteKey()
        #expect(base.receive("source").ranges(of: "secret").count >= 7)
    }

    @Test(arguments: ["UpdateArchive", "UpdateEventBus"]) func aReplayPauses(operation: String) {
        scene.root("events:\(operation)", "'ArchiveName':'a','Name':'b','KmsKeyIdentifier':'\(scene.key)'")
        scene.put(to: "b")
        scene.pass(seconds: 11)
        scene.route(from: "b", to: queue)
        scene.kms("DisableKey")
        let route =
            "'EventSourceArn':'\(base.arn("events", "archive/a"))','Destination':{'Arn':'\(base.arn("events", "event-bus/b"))'}"
        scene.root(
            "events:StartReplay",
            "'ReplayName':'p',\(route),'EventStartTime':1,'EventEndTime':\(base.router.now.seconds)"
        )
        scene.pass(seconds: 1)
        #expect(
            scene.root("events:DescribeReplay", "'ReplayName':'p'")["StateReason"]?.string?.contains(scene.key) == true
        )
        expectPause { base.receive("K").contains("replay-name") }
    }

    @Test func anArchiveCatchesUp() {
        scene.root("events:UpdateArchive", "'ArchiveName':'a','KmsKeyIdentifier':'\(scene.key)'")
        scene.kms("DisableKey")
        #expect(scene.put(to: "b") == nil)
        expectPause {
            scene.pass(seconds: 11)
            return scene.root("events:DescribeArchive", "'ArchiveName':'a'")["EventCount"] == 1
        }
    }

    @Test func aDeadLetterWaitsForTheKeyOfItsQueue() {
        scene.bindQueue("dead", to: scene.key)
        scene.route(to: base.arn("sqs", "missing"))
        scene.kms("DisableKey")
        scene.put()
        scene.pass(seconds: 300)
        #expect(base.router.queues.statistics.sent == 0)
        scene.kms("EnableKey")
        scene.pass(seconds: 31)
        #expect(base.receive("dead") != "")
    }

    @Test func aPolicyWithoutTheServicePausesABus() {
        scene.bindBus(to: scene.key)
        scene.kms("PutKeyPolicy", KeyScene.policy(KeyScene.owner))
        #expect(scene.put(to: "b") == "KMSAccessDeniedException")
        #expect(base.router.keys.unavailableKeys.map(\.arn) == [scene.key])
        #expect(scene.code("events:UpdateEventBus", "'KmsKeyIdentifier':'\(scene.key)'") == "AccessDeniedException")
        let condition = "'Condition':{'StringEquals':{'aws:SourceArn':'\(base.arn("events", "event-bus/b"))'}}"
        let service = "'Principal':{'Service':'events.amazonaws.com'},'Action':'kms:*',\(condition)"
        scene.kms("PutKeyPolicy", KeyScene.policy(KeyScene.owner, service))
        #expect(scene.put(to: "b") == nil)
    }

    @Test func deletingTheKeyOfABusDropsItsDeliveries() {
        strandDelivery()
        scene.deleteKey()
        #expect(scene.put(to: "b") == "KMSNotFoundException" && base.router.statistics.lost == 1)
        scene.bindBus(to: scene.key)
        #expect(scene.put(to: "b") == "KMSNotFoundException")
        scene.bindBus(to: "")
        #expect(base.receive("K") + base.receive("dead") == "")
        #expect(scene.put(to: "b") == nil && base.receive("K") != "")
    }

    @Test func deletingTheKeyOfAQueueErasesOnlyItsMessages() {
        scene.bindQueue(to: scene.key)
        scene.root("sqs:SendMessage", send)
        scene.route(to: queue)
        scene.kms("DisableKey")
        scene.put()
        scene.deleteKey()
        #expect(scene.code("sqs:SendMessage", send) == "KmsNotFound" && base.receive("dead").contains(scene.key))
        scene.bindQueue(to: scene.newKey())
        #expect(base.receive("K") == "")
        scene.root("sqs:SendMessage", send)
        #expect(base.receive("K") != "")
    }

    @Test func aBoundResourceNeverFallsBack() {
        scene.root("kms:CreateAlias", "'AliasName':'alias/k','TargetKeyId':'\(scene.key)'")
        scene.bindQueue(to: "alias/k")
        scene.root("sqs:SendMessage", send)
        scene.root("kms:DeleteAlias", "'AliasName':'alias/k'")
        scene.bindQueue(to: "alias/k")
        scene.root("sqs:CreateQueue", "'QueueName':'K'")
        let set = { scene.code("sqs:SetQueueAttributes", "'QueueUrl':'K','Attributes':{\($0 as String)}") }
        #expect(set("'KmsMasterKeyId':'alias/typo'") == "KmsNotFound")
        scene.kms("DisableKey")
        #expect(set("'KmsMasterKeyId':''") == "KmsDisabled" && set("'SqsManagedSseEnabled':'true'") == "KmsDisabled")
        scene.kms("EnableKey")
        scene.bindQueue(to: scene.newKey())
        scene.deleteKey()
        #expect(base.receive("K").contains("kept"))
    }

    @Test func onlyASuccessfulCreationBinds() {
        #expect(scene.code("events:CreateEventBus", "'Name':'b','KmsKeyIdentifier':'\(scene.key)'") != "")
        scene.bindQueue(to: scene.key)
        scene.kms("DisableKey")
        scene.root("sqs:DeleteQueue", "'QueueUrl':'K'")
        scene.root("sqs:CreateQueue", "'QueueName':'K'")
        #expect(scene.put(to: "b") == nil && scene.code("sqs:SendMessage", send) == "")
    }

    @Test func strictCompatibilityRefusesUnknownKeysAndTheDefaultPolicy() {
        let strict = KeyScene(isStrict: true)
        #expect(strict.code("events:UpdateEventBus", "'KmsKeyIdentifier':'alias/none'") == "ValidationException")
        #expect(strict.code("events:UpdateEventBus", "'KmsKeyIdentifier':'\(strict.key)'") == "AccessDeniedException")
        strict.bindQueue(to: "alias/aws/sqs")
    }
}
