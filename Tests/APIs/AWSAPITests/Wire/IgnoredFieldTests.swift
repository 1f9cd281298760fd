import EventModel
import Foundation
import MemoryPorts
import Router
import TestSupport
import Testing

@testable import AWSWire

@Suite struct IgnoredFieldTests {
    /// `request_fields.py` compares the same file with botocore's models and with the documentation.
    @Test func theServicesDeclareTheFieldsOfTheInventory() throws {
        let tests = ProjectRoot.url.appending(path: "Tests")
        let text = try String(contentsOfFile: tests.path + "/EndToEnd/api/request_fields.txt", encoding: .utf8)
        var inventory: [String: Set<String>] = [:]
        for line in text.split(separator: "\n") where !line.hasPrefix("#") {
            let words = line.split(separator: " ")
            inventory[String(words[0]), default: []].formUnion(
                words.filter { $0.first == "~" }.map { String($0.dropFirst()) }
            )
        }
        let scene = DenyScene()
        for model in scene.api.front.services.all.map(\.model) {
            for (name, operation) in model.operations
            where name != "TailEvents" && !["sources", "inspect", "stacks"].contains(model.name)
                && operation.rest?.path.hasPrefix("/busbar/") != true
            {
                let declared = operation.ignoredFields.map(\.path)
                let listed = inventory.removeValue(forKey: "\(model.name):\(name)") ?? []
                #expect(listed == Set(declared), "\(model.name):\(name)")
            }
        }
        #expect(inventory.isEmpty)
    }

    @Test(arguments: [false, true]) func managedEncryptionIsIgnoredOnlyOnAnUnencryptedStore(isEncrypted: Bool) {
        let scene = APIScene()
        if isEncrypted { scene.encrypt() }
        var fields: [String] = []
        scene.onNotice = {
            if case .service(let notice) = $0, let field = notice.fields["field"] { fields.append(field) }
        }
        let off = #"{"QueueName":"off","Attributes":{"SqsManagedSseEnabled":"false"}}"#
        #expect(scene.queues("CreateQueue", off).status == 200)
        #expect(fields.isEmpty)
        let on = #"{"QueueName":"on","Attributes":{"SqsManagedSseEnabled":"true"}}"#
        #expect(scene.queues("CreateQueue", on).status == 200)
        #expect(fields == (isEncrypted ? [] : ["Attributes.SqsManagedSseEnabled"]))
    }

    @Test func aSuccessfulCallWarnsOnceAnHour() {
        let scene = DenyScene()
        var fields: [String] = []
        scene.api.onNotice = {
            if case .service(let notice) = $0, let field = notice.fields["field"] { fields.append(field) }
        }
        scene.root("events:UpdateEventBus", "'Name':'b','DeadLetterConfig':{},'KmsKeyIdentifier':''")
        #expect(!scene.error("events:UpdateEventBus", "'Name':'none','KmsKeyIdentifier':'k'").isEmpty)
        #expect(fields.isEmpty)
        for _ in 0..<3 {
            scene.root("events:UpdateEventBus", "'Name':'b','DeadLetterConfig':{'Arn':'\(scene.arn("sqs", "dead"))'}")
            scene.api.shard.advance(by: .seconds(1_800))
        }
        #expect(fields == ["DeadLetterConfig.Arn", "DeadLetterConfig.Arn"])
        scene.root("events:UpdateConnection", "'Name':'c',\(DenyScene.apiKey)")
        #expect(fields.count == 2)
        let basic = "'AuthParameters':{'BasicAuthParameters':{'Username':'u','Password':'p'}}"
        scene.root("events:UpdateConnection", "'Name':'c','AuthorizationType':'API_KEY',\(basic)")
        #expect(fields.last == "AuthParameters")
    }
}
