import AWSWire
import Assembly
import Encryption
import EventModel
import KeyManagement
import MemoryPorts
import Queues
import Router
import Testing

/// A key that would protect nothing is refused (docs/guides/keys.md).
@Suite struct KeyIdentifierTests {
    /// A call for each kind of resource that takes a key, with `@` for its identifier.
    private static func calls(_ scene: DenyScene) -> [(name: String, fields: String)] {
        let (bus, queue) = (scene.arn("events", "event-bus/b"), scene.arn("sqs", "K"))
        let (key, role) = ("'KmsKeyIdentifier':'@'", "'RoleArn':'\(scene.role)'")
        return [
            ("sqs:CreateQueue", "'QueueName':'new','Attributes':{'KmsMasterKeyId':'@'}"),
            ("sqs:SetQueueAttributes", "'QueueUrl':'K','Attributes':{'KmsMasterKeyId':'@'}"),
            ("events:CreateEventBus", "'Name':'new',\(key)"), ("events:UpdateEventBus", "'Name':'b',\(key)"),
            ("events:CreateArchive", "'ArchiveName':'new','EventSourceArn':'\(bus)',\(key)"),
            ("events:UpdateArchive", "'ArchiveName':'a',\(key)"),
            ("events:CreateConnection", "'Name':'new',\(DenyScene.apiKey),\(key)"),
            ("events:UpdateConnection", "'Name':'c',\(key)"),
            (
                "scheduler:CreateSchedule",
                "'Name':'new',\(DenyScene.timing),'Target':{'Arn':'\(queue)',\(role)},'KmsKeyArn':'\(scene.arn("kms", "@"))'"
            ),
            (
                "pipes:CreatePipe",
                "'Name':'new','Source':'\(queue)','Target':'\(bus)',\(role),'DesiredState':'STOPPED',\(key)"
            ),
            ("logs:CreateLogGroup", "'logGroupName':'new','kmsKeyId':'@'"),
        ]
    }

    /// The message with which each call fails; empty on success.
    private func messages(_ scene: DenyScene, naming identifier: String) -> [String] {
        // The pattern of a schedule's key admits no slash in an alias.
        let isNested = identifier.count { $0 == "/" } > 1
        return Self.calls(scene).filter { !isNested || !$0.name.hasPrefix("scheduler") }.map { call in
            var message = "\(call.name) has no response"
            scene.begin(call.name, call.fields.replacing("@", with: identifier), asRoot: true) {
                if case .failure(let error) = $0 { message = "\(call.name): \(error.message)" } else { message = "" }
            }
            scene.api.shard.advance(by: .milliseconds(20))
            return message
        }
    }

    @Test(arguments: ["alias/ordres", "alias/aws/sqss", "alias/aws/SQS", "alias/aws/"], [false, true])
    func aMistypedAliasIsRefused(alias: String, isStrict: Bool) {
        let scene = KeyScene(isStrict: isStrict)
        scene.root("kms:CreateAlias", "'AliasName':'alias/orders','TargetKeyId':'\(scene.key)'")
        for message in messages(scene.base, naming: alias) { #expect(message.contains("does not exist. Correct")) }
        #expect(scene.base.parts.resourcesAskingForEncryption(limit: 9) == [scene.key])
    }

    @Test func anAliasOfAWSIsAccepted() {
        let scene = KeyScene()
        for message in messages(scene.base, naming: "alias/aws/sqs") { #expect(message == "") }
        #expect(scene.base.parts.resourcesWithIneffectiveKeys(limit: 9) == [])
    }

    @Test func anUnencryptedStoreRefusesKeys() {
        let scene = DenyScene()
        let remedy = "busbar encryption enable"
        #expect(scene.error("kms:CreateKey", "").contains(remedy))
        for alias in ["alias/aws/sqs", "alias/orders"] {
            for message in messages(scene, naming: alias) { #expect(message.contains(remedy)) }
        }
        #expect(scene.parts.resourcesAskingForEncryption(limit: 9) == [])
    }

    /// Version 0.5.0 has stored such queues.
    @Test(arguments: [false, true]) func aStoredAliasIsListedAndCanBeRepeated(isEncrypted: Bool) throws {
        let scene = DenyScene()
        if isEncrypted { scene.api.encrypt() }
        let arn = scene.arn("sqs", "K")
        let queue = try #require(ARN(arn).flatMap { QueueKey($0) })
        scene.router.queues.update(queue, attributes: [("KmsMasterKeyId", "alias/k")]) {
            #expect((try? $0.get()) != nil)
        }
        scene.api.shard.run()
        #expect(scene.parts.resourcesWithIneffectiveKeys(limit: 9) == [arn])
        let repeated = "'QueueUrl':'K','Attributes':{'KmsMasterKeyId':'alias/k','DelaySeconds':'1'}"
        scene.root("sqs:SetQueueAttributes", repeated)
        guard isEncrypted else { return }
        let key = try #require(scene.root("kms:CreateKey", "")["KeyMetadata"]?.object?["Arn"]?.string)
        scene.root("kms:CreateAlias", "'AliasName':'alias/k','TargetKeyId':'\(key)'")
        scene.root("sqs:SetQueueAttributes", repeated)
        #expect(scene.parts.resourcesWithIneffectiveKeys(limit: 9) == [])
    }
}
