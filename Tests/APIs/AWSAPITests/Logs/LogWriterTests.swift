import Accounting
import EventModel
import MemoryPorts
import Router
import SansIO
import Testing

/// What rules, buses, pipes and functions write to log groups.
@Suite struct LogWriterTests {
    @Test(arguments: DenyScene.regions, ["", ":*", ":log-stream:*"])
    func aRuleNeedsAPolicyAndNoDeny(region: String, denied: String) throws {
        let scene = LogScene(DenyScene(region))
        let expect = { (failure: String?) in
            let (letters, simulation) = try scene.base.deliver()
            #expect(failure.map { letters.contains($0) && simulation.contains($0) } ?? letters.isEmpty, "\(letters)")
            let source = [("aws:SourceArn", [scene.base.arn("events", "rule/r")])]
            let isAllowed = try scene.base.explain(
                "logs:PutLogEvents",
                "\(scene.arn):*",
                as: "events.amazonaws.com",
                source
            )
            #expect(isAllowed == (failure == nil || failure == "NO_RESOURCE"))
        }
        scene.base.putTarget(scene.arn, role: nil)
        try expect("NO_PERMISSIONS")
        scene.putPolicy("Allow", "events", on: "\(scene.arn):*")
        try expect(nil)
        #expect(scene.records().map { $0["source"] } == ["s"])
        scene.putPolicy("Deny", "events", on: scene.arn + denied)
        for spelling in scene.base.spellings(scene.arn, anyPartition: true).flatMap({ [$0, "\($0):*"] }) {
            scene.base.putTarget(spelling, role: nil)
            try expect("explicit deny")
        }
        #expect(scene.messages().count == 1)
        scene.call("DeleteResourcePolicy", "'policyName':'Deny'")
        scene.call("DeleteLogGroup")
        try expect("NO_RESOURCE")
    }

    @Test func aTransformerSetsTheMessage() {
        let scene = LogScene()
        scene.putPolicy("Allow", "events", on: "*")
        let template = PipeScene.quoted("{'timestamp':<time>,'message':<source>}")
        let transformer = "{'InputPathsMap':{'time':'$.time','source':'$.source'},'InputTemplate':\(template)}"
        scene.base.root(
            "events:PutTargets",
            "'Rule':'r','Targets':[{'Id':'t','Arn':'\(scene.arn)','InputTransformer':\(transformer)}]"
        )
        scene.base.root("events:PutEvents", "'Entries':[{\(DenyScene.event)}]")
        #expect(scene.messages("'logStreamNames':['default/r/t']") == ["s"])
    }

    private func connect(_ scene: LogScene, type: String, config: String) -> String {
        let bus = scene.base.arn("events", "event-bus/default")
        scene.base.root("events:UpdateEventBus", "'Name':'default','LogConfig':{\(config)}")
        scene.call("PutDeliverySource", "'name':'s','resourceArn':'\(bus)','logType':'\(type)_LOGS'")
        scene.call(
            "PutDeliveryDestination",
            "'name':'d','deliveryDestinationConfiguration':{'destinationResourceArn':'\(scene.arn)'}"
        )
        let fields =
            "'deliverySourceName':'s','deliveryDestinationArn':'\(scene.base.arn("logs", "delivery-destination:d"))'"
        defer { #expect(scene.error("CreateDelivery", fields).contains("already exists")) }
        return scene.call("CreateDelivery", fields)["delivery"]?.object?["id"]?.string ?? ""
    }

    @Test(arguments: [
        ("OFF", "TRACE", 0), ("ERROR", "TRACE", 2), ("TRACE", "ERROR", 2), ("INFO", "INFO", 7), ("TRACE", "TRACE", 10),
    ])
    func aBusLogsUpToItsLevelAndThatOfItsSource(level: String, type: String, count: Int) {
        let scene = LogScene()
        _ = connect(scene, type: type, config: "'Level':'\(level)'")
        let targets = ["K", "missing"].map { "{'Id':'\($0)','Arn':'\(scene.base.arn("sqs", $0))'}" }.joined(
            separator: ","
        )
        scene.base.root("events:PutTargets", "'Rule':'r','Targets':[\(targets)]")
        scene.base.root("events:PutEvents", "'Entries':[{\(DenyScene.event)},{\(DenyScene.event),'Source':'other'}]")
        let types = [
            "INVOCATION_ATTEMPT_PERMANENT_FAILURE", "INVOCATION_FAILURE", "EVENT_INGEST_SUCCESS",
            "EVENT_INGEST_SUCCESS",
            "RULE_MATCH", "NO_STANDARD_RULES_MATCHED", "INVOCATION_SUCCESS", "EVENT_RECEIPT", "EVENT_RECEIPT",
            "INVOCATION_ATTEMPT_SUCCESS",
        ]
        let records = scene.records()
        #expect(records.compactMap { $0["message_type"]?.string }.sorted() == types.prefix(count).sorted())
        #expect(records.allSatisfy { $0["event_id"] != nil && $0["details"]?.object?["event_detail"] == nil })
    }

    @Test func theRecordsOfManyRulesShareOneParseWithTheirTargets() throws {
        let scene = LogScene()
        _ = connect(scene, type: "TRACE", config: "'Level':'TRACE','IncludeDetail':'FULL'")
        let targets = (1...3).map { "{'Id':'t\($0)','Arn':'\(scene.base.arn("sqs", "K"))','InputPath':'$.id'}" }
        for rule in ["r"] + (2...20).map({ "r\($0)" }) {
            scene.base.root("events:PutRule", "'Name':'\(rule)',\(DenyScene.pattern)")
            scene.base.root("events:PutTargets", "'Rule':'\(rule)','Targets':[\(targets.joined(separator: ","))]")
        }
        let detail = PipeScene.quoted("{'a':'\(String(repeating: "x", count: 5_000))'}")
        scene.base.root("events:PutEvents", "'Entries':[{\(DenyScene.event),'Detail':\(detail)}]")
        let details = scene.records().compactMap { $0["details"]?.object }
        #expect(details.compactMap { $0["target_arns"]?.array?.count } == Array(repeating: 3, count: 20))
        #expect(details.compactMap { $0["event_detail"]?.string?.utf8.count } == [5_008, 5_008])
        #expect(scene.base.router.targets.kinds.events(of: try #require(AccountID("111122223333"))).parses == 1)
    }

    @Test func aDeliveryEndsWithADenyOrItsDeletion() {
        let scene = LogScene()
        let id = connect(scene, type: "INFO", config: "'Level':'INFO','IncludeDetail':'FULL'")
        let put = { (detail: String) -> Bool in
            scene.base.root(
                "events:PutEvents",
                "'Entries':[{\(DenyScene.event),'Source':'\(detail)-source','Detail':\(PipeScene.quoted("{'\(detail)-detail':1}"))}]"
            )
            scene.wait(1)
            return !scene.messages("'filterPattern':'\(detail)-source'").isEmpty
        }
        #expect(put("plain") && scene.messages("'filterPattern':'plain-detail'").count == 1)
        scene.putPolicy("Deny", "delivery.logs", on: "\(scene.arn):*")
        #expect(!put("denied"))
        scene.call("DeleteResourcePolicy", "'policyName':'Deny'")
        #expect(scene.error("DeleteDeliverySource", "'name':'s'").contains("Delete the delivery first"))
        scene.call("DeleteDelivery", "'id':'\(id)'")
        #expect(!put("deleted"))
    }

    @Test func theLogOfABusWithAKeyHasNoDetails() {
        let keys = KeyScene()
        let scene = LogScene(keys.base)
        _ = connect(scene, type: "INFO", config: "'Level':'INFO','IncludeDetail':'FULL'")
        scene.base.root("events:UpdateEventBus", "'Name':'default','KmsKeyIdentifier':'\(keys.key)'")
        scene.base.root("events:PutEvents", "'Entries':[{\(DenyScene.event)}]")
        #expect(!scene.records().isEmpty && scene.messages("'filterPattern':'event_detail'").isEmpty)
    }

    private func write(_ scene: LogScene, _ lines: [String], dropped: Int = 0) -> String? {
        let lines = lines.map { "{'Time':\(scene.now - 600_000),'Text':'\($0)'}" }.joined(separator: ",")
        let fields =
            "'FunctionName':'deployed','Stream':'w','Now':\(scene.now - 600_000),'Dropped':\(dropped),'Lines':[\(lines)]"
        return scene.base.root("lambda:WriteFunctionOutput", fields)["Problem"]?.string
    }

    @Test(arguments: ["CreateLogGroup", "CreateLogStream", "PutLogEvents"]) func aFunctionWritesAsItsRole(
        action: String
    ) {
        let scene = LogScene()
        let group = "'logGroupName':'/aws/lambda/deployed'"
        scene.base.deny("'Action':'logs:\(action)','Resource':'*'")
        #expect(write(scene, ["denied"])?.contains("logs:\(action)") == true)
        scene.base.permit("{'Effect':'Allow','NotAction':'logs:\(action)','Resource':'*'}")
        #expect(write(scene, ["not allowed"])?.contains("logs:\(action)") == true)
        scene.base.deny(nil)
        let start = scene.now
        #expect(write(scene, ["one", "two"]) == nil)
        scene.wait(1)
        // The worker's clock is ten minutes late.
        #expect(scene.messages("\(group),'startTime':\(start)") == ["one", "two"])
        scene.call("PutRetentionPolicy", "\(group),'retentionInDays':1")
        scene.wait(90_000)
        #expect(scene.call("DescribeLogStreams", group)["logStreams"]?.array == [])
    }

    @Test func aFloodIsDroppedAndCounted() {
        let scene = LogScene()
        scene.base.root(
            "lambda:UpdateFunctionConfiguration",
            "'FunctionName':'deployed','LoggingConfig':{'LogGroup':'g'}"
        )
        let line = String(repeating: "x", count: 100_000)
        for _ in 0..<4 { #expect(write(scene, Array(repeating: line, count: 10), dropped: 5) == nil) }
        let dropped = scene.records().compactMap { $0["record"]?.object?["droppedRecords"]?.integer }.reduce(0, +)
        let kept = scene.messages("'filterPattern':'xxx'").count
        #expect((20...22).contains(kept) && kept + dropped == 60)
        #expect(scene.base.router.ledger[scene.base.api.accounts[0]].memory.bytes(for: .logs) == 0)
        _ = write(scene, ["later"])
        scene.wait(1)
        #expect(scene.messages("'filterPattern':'later'").count == 1)
    }

    @Test func aPipeDeliversToAGroupAsItsRole() {
        let pipe = PipeScene()
        let scene = LogScene(pipe.base)
        let parameters = PipeScene.template("<$.body>", "'CloudWatchLogsParameters':{'LogStreamName':'piped'}")
        pipe.create("'Target':'\(scene.arn)',\(parameters)")
        pipe.send("one")
        scene.base.deny("'Action':'logs:PutLogEvents','Resource':'\(scene.arn)'")
        pipe.send("two")
        #expect(scene.messages("'logStreamNames':['piped']") == ["one"] && pipe.left.reduce(0, +) == 1)
    }

    @Test(arguments: [("ERROR", 2), ("INFO", 5), ("TRACE", 8)]) func aPipeLogsItsExecutions(level: String, count: Int) {
        let pipe = PipeScene()
        let scene = LogScene(pipe.base)
        let destination = "'CloudwatchLogsLogDestination':{'LogGroupArn':'\(scene.arn)'}"
        pipe.create("'LogConfiguration':{'Level':'\(level)','IncludeExecutionData':['ALL'],\(destination)}")
        pipe.send("one")
        scene.base.deny("'Action':'sqs:SendMessage','Resource':'\(scene.base.arn("sqs", pipe.target))'")
        pipe.send("two")
        let types = [
            "TargetInvocationFailed", "ExecutionFailed", "ExecutionStarted", "ExecutionStarted", "ExecutionSucceeded",
            "TargetInvocationStarted", "TargetInvocationStarted", "TargetInvocationSucceeded",
        ]
        let records = scene.records()
        #expect(records.compactMap { $0["messageType"]?.string }.sorted() == types.prefix(count).sorted())
        #expect(records.last?["error"]?.text.contains("explicit deny") == true)
        #expect(records.contains { $0["payload"]?.string?.contains("two") == true })
    }
}
