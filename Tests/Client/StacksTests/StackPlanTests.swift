import EventModel
import SansIO
import StackCalls
import StackTemplates
import Stacks
import TemplateTree
import Testing

/// What a plan refuses and shows before anything changes.
@Suite struct StackPlanTests {
    private let bench: EngineBench
    private static let pattern = "'EventPattern':{'source':['s']}"

    init() throws { bench = try EngineBench() }

    @Test func allProblemsAreListedWithTheirLines() throws {
        try bench.call(.sqs, "CreateQueue", "'QueueName':'taken'")
        let request = try bench.request(
            """
            Topic SNS::Topic
            Rule Events::Rule \(Self.pattern),'Targets':[{'Id':'a','Arn':@Q.Arn,'EcsParameters':{'TaskCount':1}}]
            Q SQS::Queue 'QueueName':'twice'
            Twin SQS::Queue 'QueueName':'twice'
            Taken SQS::Queue 'QueueName':'taken'
            Typo SQS::Queue 'DelaySecond':1
            Bus Events::EventBus 'Name':'b','Description':@Q.Url
            User Events::Rule \(Self.pattern),'Description':@Topic
            One Events::Rule \(Self.pattern),'Name':'r','EventBusName':@Bus
            Two Events::Rule \(Self.pattern),'Name':'r','EventBusName':@Bus
            Elsewhere Events::Rule \(Self.pattern),'Name':'r'
            Spaced SQS::Queue 'QueueName':'my queue'
            """
        )
        let error = try #require(throws: StackError.self) { try bench.engine().plan(request) }
        let expected = [
            1: "(--skip Topic)", 2: "(--skip Rule.Targets.EcsParameters)", 4: "same name as Q", 5: "exists already",
            6: "DelaySeconds?", 7: "no attribute Url", 8: "refers to Topic", 10: "same name as One", 12: "only letters",
        ]
        #expect(error.kind == .refused && error.problems.map(\.line) == expected.keys.sorted(), "\(error)")
        #expect(error.problems.allSatisfy { $0.message.contains(expected[$0.line ?? 0] ?? "-") }, "\(error)")
        #expect(bench.scene.calls.allSatisfy { $0.isRead })
    }

    @Test func skipsAreExplicitAndLeaveDeployedResourcesAlone() throws {
        let resources = """
            Topic SNS::Topic 'TopicName':{'Fn::ImportValue':'nothing'}
            Q SQS::Queue 'QueueName':'q','DelaySeconds':@Delay
            Rule Events::Rule \(Self.pattern),'Name':'r','Targets':[{'Id':'a','Arn':@Topic},\
            {'Id':'b','Arn':@Q.Arn,'EcsParameters':{'TaskCount':1}}]|'DependsOn':'Topic'
            """
        let sections =
            "'Parameters':{'Delay':{'Type':'Number'}},'Outputs':{'T':{'Value':@Topic},'Q':{'Value':@Q.QueueName}}"
        let skips = ["AWS::SNS::Topic", "Rule.Targets[0]", "AWS::Events::Rule.Targets.EcsParameters", "Nothing"]
        let first = try bench.request(resources, sections, parameters: ["Delay": "1"], skips: skips)
        let plan = try bench.engine().plan(first)
        #expect(plan.unusedWords == ["Nothing"] && plan.notes.contains { $0.contains("output T is left out") })
        #expect(try bench.deploy(first) == [StackOutput(name: "Q", value: "q")])
        let targets = try bench.call(.events, "ListTargetsByRule", "'Rule':'r'")["Targets"]?.array
        #expect(targets?.map { $0.object?["Id"] } == ["b"])

        let second = try bench.request(resources, sections, parameters: ["Delay": "2"], skips: skips + ["Q"])
        #expect(try bench.changes(second) == [])
        try bench.deploy(second)
        #expect(try bench.attribute("DelaySeconds", of: "q") == "1")
        #expect(try bench.changes(try bench.request(resources, sections, skips: skips)) == ["update Q"])
    }

    @Test func aFixedNameIsReplacedOnlyInAnotherPlace() throws {
        func resources(bus: String, archive: String) -> String {
            """
            Bus Events::EventBus 'Name':'\(bus)'
            Rule Events::Rule \(Self.pattern),'Name':'r','EventBusName':@Bus
            Archive Events::Archive 'ArchiveName':'\(archive)','SourceArn':@Bus.Arn
            """
        }
        try bench.deploy(resources(bus: "a", archive: "x"))
        let refusal = bench.failure { try bench.deploy(resources(bus: "b", archive: "x")) }
        #expect(refusal.hasPrefix("refused") && refusal.contains("line 3: Archive: it must be replaced (SourceArn"))
        let renamed = resources(bus: "b", archive: "y")
        #expect(try bench.changes(renamed) == ["replace Bus", "replace Archive", "replace Rule"])
        #expect(bench.failure { try bench.deploy(renamed, consent: StackConsent()) }.hasPrefix("needsConsent"))
        let start = bench.scene.callCount
        try bench.deploy(renamed)
        let operations = bench.scene.calls[start...].map(\.operation).filter {
            $0.hasSuffix("Rule") && $0 != "DescribeRule"
        }
        #expect(operations.first { $0 == "PutRule" || $0 == "DeleteRule" } == "PutRule")
        #expect(try bench.inventory() == ["app", "b", "r", "y"] && bench.changes(renamed) == nil)
    }

    @Test func exportsAreUniqueAndStayWhileImported() throws {
        func exporter(_ queue: String, name: String = "app", exports: Bool = true) throws -> StackRequest {
            let outputs = exports ? "'Outputs':{'A':{'Value':@Q.Arn,'Export':{'Name':'arn'}}}" : ""
            return try bench.request("Q SQS::Queue 'QueueName':'\(queue)'", outputs, name: name)
        }
        var importer = try bench.request(
            "R Events::Rule \(Self.pattern),'Targets':[{'Id':'a','Arn':{'Fn::ImportValue':'arn'}}]",
            name: "user"
        )
        #expect(bench.failure { try bench.deploy(importer) }.contains("exports 'arn'"))
        importer.foreseenExports = try bench.engine().plan(try exporter("q")).outputs
        #expect(
            try bench.changes(importer) == ["create R"]
                && bench.failure { try bench.deploy(importer) }.hasPrefix("refused")
        )
        importer.foreseenExports = []

        let rival = bench.engine()
        let stale = try rival.plan(try exporter("other", name: "rival"))
        try bench.deploy(try exporter("q"))
        #expect(
            bench.failure { _ = try rival.apply(stale, consent: StackConsent()) }.contains("app exports arn already")
        )
        let deletion = try rival.planDeletion(of: "app")
        try bench.deploy(importer)
        let commands: [() throws -> Void] = [
            { try bench.deploy(try exporter("q2")) }, { try bench.deploy(try exporter("q", exports: false)) },
            { try bench.delete() }, { _ = try rival.apply(deletion, consent: EngineBench.all) },
        ]
        #expect(commands.map(bench.failure).filter { !$0.contains("while the stack user imports it") } == [])
        #expect(try bench.changes(try exporter("q")) == nil && bench.changes(importer) == nil)
        try bench.delete("user")
        try bench.delete()
        #expect(try bench.inventory() == [])
    }

    @Test func anImportedQueueKeepsItsURLAtAnotherEndpoint() throws {
        let exporter = try bench.request("Q SQS::Queue", "'Outputs':{'A':{'Value':@Q,'Export':{'Name':'url'}}}")
        try bench.deploy(exporter)
        let importer = "B Events::EventBus 'Name':'b','Description':{'Fn::ImportValue':'url'}"
        try bench.deploy(try bench.request(importer, name: "user"))
        let body = try #require(bench.record()?["Body"]?.string)
        try bench.store(body: body.replacing(StackScene.endpoint, with: "https://former.test"))
        #expect(try bench.changes(exporter) == nil)
        #expect(try bench.deploy(exporter).first?.value?.hasPrefix("https://former.test/") == true)
    }

    @Test func parametersAreReusedAndSecretsAreNeverRecorded() throws {
        let resources = """
            Q SQS::Queue 'QueueName':'q','DelaySeconds':@Delay,'Tags':[{'Key':'k','Value':@Hidden}]
            C Events::Connection 'AuthorizationType':'BASIC',\
            'AuthParameters':{'BasicAuthParameters':{'Username':'u','Password':@Plain}}
            """
        let sections = """
            'Parameters':{'Delay':{'Type':'Number','Default':0},'Plain':{'Type':'String'},
            'Hidden':{'Type':'String','NoEcho':true,'Default':'none'}}
            """
        func request(_ parameters: KeyValuePairs<String, String>, adding more: String = "") throws -> StackRequest {
            try bench.request(resources + more, sections, parameters: parameters)
        }
        try bench.deploy(try request(["Delay": "5", "Plain": "hush-1", "Hidden": "hush-2"]))
        #expect(bench.failure { try bench.deploy(try request([:])) }.contains("--parameter: Hidden, Plain"))
        #expect(try bench.changes(try request(["Plain": "hush-1", "Hidden": "hush-2"])) == nil)
        #expect(try bench.changes(try request(["Plain": "hush-3", "Hidden": "hush-2"])) == ["update C"])
        #expect(try bench.engine().show("app").parameters.map(\.text) == ["5", "****", "****"])

        bench.scene.fault = { $0.operation == "PutRule" ? .refused : nil }
        let failing = try request(["Plain": "hush-3", "Hidden": "hush-2"], adding: "\nR Events::Rule \(Self.pattern)")
        let failure = bench.failure { try bench.deploy(failing) }
        #expect(
            failure.hasPrefix("incomplete")
                && failure.contains("The former AuthParameters/BasicAuthParameters/Password of C")
        )
        #expect(try bench.changes(try request(["Plain": "hush-1", "Hidden": "hush-2"])) == ["update C"])
        let writes = bench.scene.calls.filter { $0.service == .stacks }.map {
            String(decoding: $0.request.content, as: UTF8.self)
        }
        #expect(writes.count > 6 && !(writes + [failure, "\(bench.progress)"]).contains { $0.contains("hush") })
    }

    @Test func aRecordThatWouldBeTooLargeIsRefused() throws {
        let resources = (1...270).map { "R\($0) Events::Rule 'EventPattern':{'source':[@Text]}" }.joined(
            separator: "\n"
        )
        let text = String(repeating: "x", count: 3_800)
        let request = try bench.request(resources, "'Parameters':{'Text':{'Type':'String','Default':'\(text)'}}")
        #expect(bench.failure { try bench.deploy(request) }.contains("record would need about"))
        #expect(bench.scene.calls.allSatisfy { $0.isRead })
    }

    @Test func aRecordIsUntrusted() throws {
        try bench.deploy(try bench.request("Q SQS::Queue 'QueueName':'q'", name: "victim"))
        let body = try #require(bench.record("victim")?["Body"]?.string)
        try bench.store(body: body)
        try bench.delete()
        #expect(try bench.inventory() == ["q", "victim"], "a copied record does not own what another stack has marked")

        let bodies = [
            body.replacing(#""format":1"#, with: #""format":2"#): "has format 2",
            body.replacing(#""generation":0"#, with: #""generation":9223372036854775807"#): "corrupt (generation)",
            "[": "corrupt (JSON)",
        ]
        for (text, reason) in bodies {
            try bench.store(body: text)
            let failures = [bench.failure { try bench.deploy("Q SQS::Queue") }, bench.failure { try bench.delete() }]
            #expect(failures.allSatisfy { $0.hasPrefix("refused") && $0.contains(reason) }, "\(failures)")
        }
        #expect(try bench.engine().list().map(\.status) == [.unreadable, .deployed])
        try bench.delete(abandoning: ["*"])
        #expect(bench.failure { try bench.delete() }.hasPrefix("missing"))
        #expect(bench.failure { try bench.delete("a/b") }.contains("begins with a letter"))
    }

    /// The resources of existing stacks have these names and marks.
    @Test func namesAndMarksFollowFromTheRecordAlone() throws {
        let empty = """
            'format':1,'token':'t','status':'deployed','resources':[],'generations':{},'parameters':{},'tags':{},
            'outputs':[],'imports':[],'pendingExports':[],'pendingImports':[]
            """
        try bench.store(body: JSONValue.object(try EngineBench.json(empty)).text)
        try bench.deploy("Q SQS::Queue")
        let tags = try bench.call(.sqs, "ListQueueTags", EngineBench.url("app-Q-U93VLR682NLC"))["Tags"]?.object
        #expect(tags?["busbar:stack"] == "app/Q/JA8RFO48C8KK-0")
    }
}
