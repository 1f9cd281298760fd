import Encryption
import EventModel
import MemoryNode
import MemoryPorts
import Router
import SansIO
import Testing

@testable import AWSWire
@testable import History

/// A marker goes into an event, a topic and every error that could quote them. Then each operation that changes nothing is called.
@Suite struct PayloadCanaryTests {
    private struct Call: Hashable {
        let operation: String
        let fields: String
    }

    private let scene = DenyScene { $0.history = MemoryHistory(mostFound: 256) { HistoryKey.visit($0, $1) } }
    private let marker = "canary4111"
    private let showingPayloads: Set<String> = [
        "inspect:PeekDeadLetters", "inspect:ExportDeadLetters", "inspect:SampleArchive", "inspect:SearchArchive",
        "sources:DescribeSource", "sources:ListSources",
    ]
    private let showingErrors: Set<String> = [
        "inspect:GetMap", "inspect:ListPollers", "inspect:ExplainEvent", "inspect:PeekFunctionFailures",
        "pipes:DescribePipe", "pipes:ListPipes", "lambda:GetEventSourceMapping", "lambda:ListEventSourceMappings",
        "inspect:ListEvents",
        "inspect:ListTargetHealth",
    ]

    @Test func aHiddenFieldIsInNoResponse() {
        let calls = spreadMarker(key: nil)
        let hiding = "'Action':'busbar:TailEvents','Condition':{'StringLike':{'busbar:Member':'detail.*'}}"
        // Over time, other problems replace the errors. So the operations that show them go first, and the root still sees them afterwards.
        let showing = calls.filter { showingPayloads.union(showingErrors).contains($0.operation) }
        #expect(leaks(showing) == showingPayloads.union(showingErrors))
        for sample in [showing, calls] {
            scene.root("events:RemovePermission", "'EventBusName':'b','RemoveAllPermissions':true")
            scene.deny("\(hiding),'Resource':'*'")
            #expect(leaks(sample) == [])
            scene.deny(nil)
            scene.setPolicy(ofBus: "b", "'Effect':'Deny','Principal':{'AWS':'\(scene.alice)'},\(hiding)")
            #expect(leaks(sample) == [])
            if sample == showing { #expect(leaks(sample, asRoot: true) == showingPayloads.union(showingErrors)) }
        }

        scene.root("events:DeleteArchive", "'ArchiveName':'a'")
        scene.root("events:RemoveTargets", "'Rule':'r','EventBusName':'b','Ids':['0','1','2','3','4']")
        scene.root("events:DeleteRule", "'Name':'r','EventBusName':'b'")
        for operation in ["events:DeleteEventBus", "events:CreateEventBus"] {
            scene.root(operation, "'Name':'b'")
            #expect(leaks(calls) == [], "after \(operation)")
        }
        #expect(leaks(calls, asRoot: true).isSuperset(of: ["inspect:ExportDeadLetters", "inspect:ExplainEvent"]))
    }

    @Test func dataUnderAnUnusableKeyIsInNoResponse() {
        scene.router.encryption.unlock(storeKey: Array(repeating: 7, count: 32))
        scene.router.encryption.enable { #expect((try? $0.get()) != nil) }
        wait(5)
        let key = scene.root("kms:CreateKey", "")["KeyMetadata"]?.object?["Arn"]?.string ?? ""
        scene.root("events:UpdateEventBus", "'Name':'b','KmsKeyIdentifier':'\(key)'")
        scene.root("events:UpdateArchive", "'ArchiveName':'a','KmsKeyIdentifier':'\(key)'")
        let calls = spreadMarker(key: key) + [Call(operation: "inspect:PeekMessages", fields: "'queue':'mapped'")]
        #expect(leaks(calls) == showingPayloads.union(["inspect:PeekMessages"]))
        scene.deny("'Action':'kms:Decrypt','Resource':'*'")
        #expect(leaks(calls) == [])
        scene.root("kms:DisableKey", "'KeyId':'\(key)'")
        #expect(leaks(calls, asRoot: true) == [])
    }

    private func wait(_ seconds: Int) { scene.api.shard.advance(by: .seconds(seconds)) }

    /// The operations whose response or error has the marker.
    private func leaks(_ calls: [Call], asRoot: Bool = false) -> Set<String> {
        let leaking = calls.filter { call in
            switch scene.call(call.operation, call.fields, asRoot: asRoot) {
            case .success(let output): JSONValue.object(output ?? [:]).text.contains(marker)
            case .failure(let error): error.message.contains(marker)
            }
        }
        return Set(leaking.map(\.operation))
    }

    /// Returns the calls to try: those about the resources that have met the marker, and some for every other operation.
    private func spreadMarker(key: String?) -> [Call] {
        let reads = scene.operations.filter { $0.value.audit.kind != .change }.keys
        let rows = DenyTable(scene).rows.filter { reads.contains($0.operation) }
        let declared = rows.map {
            Call(operation: $0.operation, fields: $0.fields.replacing("@", with: $0.resource.spellings[0]))
        }
        #expect(Set(reads).subtracting(declared.map(\.operation)).isSubset(of: DenyTable.unauthorized))
        let mapping = connect(key: key)
        let entry = "\(DenyScene.event),'EventBusName':'b','Detail':\(PipeScene.quoted("{'card':'\(marker)'}"))"
        let id = scene.root("events:PutEvents", "'Entries':[{\(entry)}]")["Entries"]?.array?.first?.object?["EventId"]
        scene.broker.publish("cards/\(marker)", "{}")
        #expect(failInvocations() == 3, "those of the rule, a pipe and the mapping")
        let specific = [
            "inspect:ExplainEvent": "'id':'\(id?.string ?? "")'", "sources:DescribeSource": "'Name':'cards'",
            "pipes:DescribePipe": "'Name':'posted'", "lambda:GetEventSourceMapping": "'UUID':'\(mapping)'",
            "lambda:ListEventSourceMappings": "",
        ]
        return Set(declared + specific.map { Call(operation: $0.key, fields: $0.value) }).sorted {
            ($0.operation, $0.fields) < ($1.operation, $1.fields)
        }
    }

    /// Gives the bus `b` failing targets, and a source whose messages it refuses. Returns the UUID of the mapping.
    private func connect(key: String?) -> String {
        let response = HTTPResponse(status: 400, body: Array(marker.utf8))
        scene.client.script = { _ in .response(response) }
        let role = "'RoleArn':'\(scene.role)'"
        let function = scene.arn("lambda", "function:deployed")
        let queues = ["posted", "invoked", "mapped"]
        let attributes = "'VisibilityTimeout':'9000'" + (key.map { ",'KmsMasterKeyId':'\($0)'" } ?? "")
        for name in queues { scene.root("sqs:CreateQueue", "'QueueName':'\(name)','Attributes':{\(attributes)}") }
        for (name, target) in zip(queues, [scene.destination, function]) {
            scene.root(
                "pipes:CreatePipe",
                "'Name':'\(name)',\(role),'Source':'\(scene.arn("sqs", name))','Target':'\(target)'"
            )
        }
        let targets = ([scene.destination, function] + queues.map { scene.arn("sqs", $0) }).enumerated().map {
            "{'Id':'\($0)','Arn':'\($1)',\(role),'RetryPolicy':{'MaximumRetryAttempts':0}}"
        }
        scene.root("events:PutTargets", "'Rule':'r','EventBusName':'b','Targets':[\(targets.joined(separator: ","))]")
        let source = "'Name':'cards','Kind':'mqtt','Url':'mqtts://broker.example.com','EventBusName':'b'"
        scene.root("sources:CreateSource", "\(source),'Settings':{'Topics':['cards/#']}")
        let condition = "'Condition':{'StringEquals':{'events:source':'mqtt.cards'}}"
        scene.setPolicy(ofBus: "b", "'Effect':'Deny','Principal':'*','Action':'events:PutEvents',\(condition)")
        defer { wait(2) }
        let route = "'FunctionName':'deployed','EventSourceArn':'\(scene.arn("sqs", "mapped"))'"
        return scene.root("lambda:CreateEventSourceMapping", route)["UUID"]?.string ?? ""
    }

    private func failInvocations() -> Int {
        let worker = "'FunctionName':'deployed','Worker':'w','TimeoutSeconds':60"
        let error = PipeScene.quoted("{'errorMessage':'\(marker)'}")
        return (0..<15).count { _ in
            wait(1)
            guard let id = scene.root("lambda:ReceiveInvocation", worker)["RequestId"]?.string else { return false }
            scene.root("lambda:ReportInvocation", "\(worker),'RequestId':'\(id)','Error':\(error)")
            return true
        }
    }
}
