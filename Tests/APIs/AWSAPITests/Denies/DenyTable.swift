import EventModel

/// One resource that an operation uses. An operation with several resources has several rows.
struct DenyRow {
    /// A resource with all the ways in which a request can name it.
    struct Resource {
        var arn: String
        var spellings = [""]
        var isTagged = false
    }

    var operation: String
    var action: String
    var resource: Resource
    /// The fields of the request, with `@` for the spelling.
    var fields: String
}

/// The table of ``OperationDenyTests``.
struct DenyTable {
    private typealias Resource = DenyRow.Resource

    private(set) var rows: [DenyRow] = []
    private let scene: DenyScene
    private var service = "events"
    private let none = Resource(arn: "*")
    private let tags = "'Tags':[{'Key':'k','Value':'v'}]"

    /// No policy can deny these, as on AWS. A web identity has no policies; web_identity.py tests a Deny in its trust policy.
    static let unauthorized = ["sts:GetCallerIdentity", "sts:AssumeRoleWithWebIdentity"]

    init(_ scene: DenyScene) {
        self.scene = scene
        addBus("b")
        addBus("default")
        addOtherEvents()
        addEventSources()
        addSessions()
        addQueues()
        addSchedules()
        addFunctions()
        addDeployedFunctions()
        addWebhookSources()
        addBrokerDestinations()
        addInspection()
        addMetrics()
        service = "organizations"
        add("DescribeOrganization ListAccounts", none)
        rows =
            Self.keyRows(scene) + Self.logRows(scene) + Self.pipeRows(scene) + Self.mappingRows(scene) + rows
            + Self.iamRows(scene) + Self.brokerSourceRows(scene) + Self.stackRows(scene) + Self.retainedRows(scene)
    }

    private mutating func add(
        _ operations: String,
        _ resource: Resource,
        _ fields: String = "",
        action: String? = nil
    ) {
        for name in operations.split(separator: " ").map({ "\(service):\($0)" }) {
            rows.append(DenyRow(operation: name, action: action ?? name, resource: resource, fields: fields))
        }
    }

    private func byARN(_ arn: String, isTagged: Bool = false, anyPartition: Bool = false) -> Resource {
        Resource(arn: arn, spellings: scene.spellings(arn, anyPartition: anyPartition), isTagged: isTagged)
    }

    private var replay: String { "'ReplayName':'p','EventStartTime':1,'EventEndTime':2" }
    private var role: Resource { byARN(scene.role, anyPartition: true) }

    private mutating func addSessions() {
        service = "sts"
        let fields = "'RoleArn':'@','RoleSessionName':'job'"
        add("AssumeRole", role, fields)
        add("AssumeRole", role, "\(fields),\(tags)", action: "sts:TagSession")
        add("AssumeRole", role, "\(fields),'SourceIdentity':'me'", action: "sts:SetSourceIdentity")
    }

    private mutating func addBus(_ name: String) {
        let arn = byARN(scene.arn("events", "event-bus/\(name)"), isTagged: true)
        // These spellings are JSON values, because a request can leave the default bus out.
        var named = Resource(arn: arn.arn, spellings: ["'\(name)'"], isTagged: true)
        add("CreateEventBus DeleteEventBus", named, "'Name':@")
        if name == "default" { named.spellings.append("null") }
        add("UpdateEventBus", named, "'Name':@")
        add("PutPermission", named, "'EventBusName':@,'StatementId':'s','Action':'events:PutEvents','Principal':'*'")
        add("RemovePermission", named, "'EventBusName':@,'RemoveAllPermissions':true")
        named.spellings += arn.spellings.map { "'\($0)'" }
        add("DescribeEventBus", named, "'Name':@")
        add("ListRules ListRuleNamesByTarget", named, "'EventBusName':@,'TargetArn':'x'")
        add("TailEvents", named, "'EventBusName':@", action: "busbar:TailEvents")
        add("PutEvents", named, "'Entries':[{\(DenyScene.event),'EventBusName':@}]")
        add("CreateArchive", arn, "'ArchiveName':'new','EventSourceArn':'@'")
        add(
            "StartReplay",
            arn,
            "\(replay),'EventSourceArn':'\(scene.arn("events", "archive/a"))','Destination':{'Arn':'@'}"
        )

        var rule = byARN(scene.arn("events", name == "default" ? "rule/r" : "rule/b/r"), isTagged: true)
        if name == "default" { rule.spellings += scene.spellings(scene.arn("events", "rule/default/r")) }
        for resource in [arn, rule] {
            add("TagResource UntagResource ListTagsForResource", resource, "'ResourceARN':'@',\(tags),'TagKeys':['k']")
        }
        let order = "'Tags':[{'Key':'busbar:order-by','Value':'source'}],'TagKeys':['busbar:order-by']"
        add("TagResource UntagResource", rule, "'ResourceARN':'@',\(order)", action: "events:PutRule")
        rule.spellings = named.spellings
        let fields = "'Name':'r','EventBusName':@,\(DenyScene.pattern)"
        add("PutRule DescribeRule EnableRule DisableRule DeleteRule", rule, fields)
        add("PutRule", rule, "\(fields),\(tags)", action: "events:TagResource")
        let targets = "'Targets':[{'Id':'t','Arn':'\(scene.arn("sqs", "K"))'}],'Ids':['t']"
        add("PutTargets RemoveTargets ListTargetsByRule", rule, "'Rule':'r','EventBusName':@,\(targets)")
    }

    private mutating func addOtherEvents() {
        add("ListEventBuses ListArchives ListReplays ListConnections ListApiDestinations", none)
        add("TestEventPattern", none, "\(DenyScene.pattern),'Event':'{}'")
        add("PutRule", role, "'Name':'r',\(DenyScene.pattern),'RoleArn':'@'", action: "iam:PassRole")
        let target = "{'Id':'t','Arn':'\(scene.arn("sqs", "K"))','RoleArn':'@'}"
        add("PutTargets", role, "'Rule':'r','Targets':[\(target)]", action: "iam:PassRole")

        let (bus, archive) = (scene.arn("events", "event-bus/b"), scene.arn("events", "archive/a"))
        let fields = "'ArchiveName':'a','EventSourceArn':'\(bus)','Description':'x'"
        add("CreateArchive DescribeArchive UpdateArchive DeleteArchive", Resource(arn: archive), fields)
        let start = "\(replay),'EventSourceArn':'@','Destination':{'Arn':'\(bus)'}"
        add("StartReplay", byARN(archive), start)
        add(
            "StartReplay DescribeReplay CancelReplay",
            Resource(arn: scene.arn("events", "replay/p"), spellings: [archive]),
            start
        )

        let connections = "CreateConnection DescribeConnection UpdateConnection DeauthorizeConnection DeleteConnection"
        let destinations = "CreateApiDestination DescribeApiDestination UpdateApiDestination DeleteApiDestination"
        let destination = "'Name':'d','ConnectionArn':'@',\(DenyScene.endpoint)"
        for arn in [scene.connection, scene.arn("events", "connection/c")] {
            add(connections, Resource(arn: arn), "'Name':'c',\(DenyScene.apiKey)")
            let spelled = Resource(arn: arn, spellings: scene.spellings(scene.connection, anyPartition: true))
            add("CreateApiDestination UpdateApiDestination", spelled, destination)
            add(
                "UpdateApiDestination",
                Resource(arn: arn),
                "'Name':'d','InvocationEndpoint':'https://other.example.com'"
            )
        }
        add("CreateConnection", Resource(arn: scene.arn("events", "connection/n/*")), "'Name':'n',\(DenyScene.apiKey)")
        for arn in [scene.destination, scene.arn("events", "api-destination/d")] {
            add(destinations, Resource(arn: arn, spellings: [scene.connection]), destination)
        }
    }

    private mutating func addEventSources() {
        let name = "aws.partner/example.com/s"
        let source = Resource(arn: scene.arn("events", "event-source/\(name)", of: ""))
        let fields = "'Name':'\(name)','EventSourceName':'\(name)','Account':'\(DenyScene.account)'"
        add("CreatePartnerEventSource DescribePartnerEventSource ListPartnerEventSourceAccounts", source, fields)
        add("CreateEventBus DescribeEventSource DeactivateEventSource ActivateEventSource", source, fields)
        add("ListEventSources ListPartnerEventSources", none, "'NamePrefix':'\(name)'")
        add("PutPartnerEvents", none, "'Entries':[{'Source':'\(name)','DetailType':'t','Detail':'{}'}]")
        add("CreateEventBus DeleteEventBus", Resource(arn: scene.arn("events", "event-bus/\(name)")), fields)
        add("DeletePartnerEventSource", source, fields)
    }

    private mutating func addQueues() {
        service = "sqs"
        let arn = byARN(scene.arn("sqs", "K"), isTagged: true)
        var queue = Resource(arn: arn.arn, spellings: ["K"], isTagged: true)
        add("CreateQueue", queue, "'QueueName':'@'")
        add("CreateQueue", queue, "'QueueName':'@','tags':{'k':'v'}", action: "sqs:TagQueue")
        add("GetQueueUrl", queue, "'QueueName':'@'")
        queue.spellings += [
            "/K", "\(DenyScene.account)/K", "https://sqs.eu-west-1.example.com/x/\(DenyScene.account)/K",
        ]
        add("DeleteQueue PurgeQueue ListDeadLetterSourceQueues ListQueueTags ReceiveMessage", queue, "'QueueUrl':'@'")
        add("GetQueueAttributes SetQueueAttributes", queue, "'QueueUrl':'@','Attributes':{}")
        add("TagQueue UntagQueue", queue, "'QueueUrl':'@','Tags':{'k':'v'},'TagKeys':['k']")
        add("AddPermission RemovePermission", queue, "'QueueUrl':'@','Label':'l'")
        let message = "'MessageBody':'m','ReceiptHandle':'h','VisibilityTimeout':1"
        for name in ["SendMessage", "DeleteMessage", "ChangeMessageVisibility"] {
            add(name, queue, "'QueueUrl':'@',\(message)")
            add(name + "Batch", queue, "'QueueUrl':'@','Entries':[{'Id':'i',\(message)}]", action: "sqs:\(name)")
        }
        add("ListQueues", Resource(arn: scene.arn("sqs", "*")))
        add("StartMessageMoveTask ListMessageMoveTasks", arn, "'SourceArn':'@'")
        add("StartMessageMoveTask", arn, "'SourceArn':'@'", action: "sqs:ReceiveMessage")
        add("StartMessageMoveTask", arn, "'SourceArn':'@'", action: "sqs:DeleteMessage")
        let move = "'SourceArn':'\(scene.arn("sqs", "dead"))','DestinationArn':'@'"
        add("StartMessageMoveTask", arn, move, action: "sqs:SendMessage")
        let redrive = { (target: String) in
            #"'Attributes':{'RedrivePolicy':'{\'deadLetterTargetArn\':\'\#(target)\',\'maxReceiveCount\':1}'}"#
        }
        let other = "'QueueName':'new','QueueUrl':'dead',\(redrive("@"))"
        add("CreateQueue SetQueueAttributes", arn, other, action: "sqs:SendMessage")
        let drain = "'QueueUrl':'@',\(redrive(scene.arn("sqs", "dead")))"
        add("SetQueueAttributes", queue, drain, action: "sqs:ReceiveMessage")
        queue.spellings = [
            scene.root("sqs:StartMessageMoveTask", "'SourceArn':'\(arn.arn)'")["TaskHandle"]?.string ?? ""
        ]
        add("CancelMessageMoveTask", queue, "'TaskHandle':'@'")
    }

    private mutating func addBrokerDestinations() {
        service = "sources"
        add("ListDestinations", none, action: "busbar:ListDestinations")
        let fields = "'Name':'m','Url':'mqtts://broker.example.com','Topic':'t'"
        for name in ["Create", "Update", "Describe", "Delete"].map({ $0 + "Destination" }) {
            add(name, Resource(arn: scene.brokerDestination), fields, action: "busbar:\(name)")
        }
        let pausable = [
            ("Destination", "busbar", scene.brokerDestination, "m"), ("Connection", "events", scene.connection, "c"),
            ("ApiDestination", "events", scene.destination, "d"),
        ]
        for (noun, prefix, arn, name) in pausable {
            add("Pause\(noun) Resume\(noun)", Resource(arn: arn), "'Name':'\(name)'", action: "\(prefix):Update\(noun)")
        }
        for name in ["UpdateApiDestination", "DescribeApiDestination"] {
            add("\(name)Settings", Resource(arn: scene.destination), "'Name':'d'", action: "events:\(name)")
        }
    }

    private mutating func addSchedules() {
        service = "scheduler"
        add("ListSchedules ListScheduleGroups", none)
        let group = byARN(scene.arn("scheduler", "schedule-group/g"), isTagged: true, anyPartition: true)
        add("TagResource UntagResource ListTagsForResource", group, "'ResourceArn':'@',\(tags),'TagKeys':['k']")
        add(
            "CreateScheduleGroup GetScheduleGroup DeleteScheduleGroup",
            Resource(arn: group.arn, isTagged: true),
            "'Name':'g'"
        )
        let all = Resource(arn: scene.arn("scheduler", "schedule/g/*"), isTagged: true)
        add("DeleteScheduleGroup", all, "'Name':'g'", action: "scheduler:DeleteSchedule")
        let fields = "'Name':'s',\(DenyScene.timing),'Target':{'Arn':'\(scene.arn("sqs", "K"))','RoleArn':'@'}"
        add("CreateSchedule UpdateSchedule", role, fields, action: "iam:PassRole")
        for (name, spellings) in [("g", ["'g'"]), ("default", ["'default'", "null"])] {
            let schedule = Resource(
                arn: scene.arn("scheduler", "schedule/\(name)/s"),
                spellings: spellings,
                isTagged: name == "g"
            )
            let named = fields.replacing("@", with: scene.role) + ",'GroupName':@"
            add("CreateSchedule GetSchedule UpdateSchedule DeleteSchedule", schedule, named)
        }
    }

    private mutating func addInspection() {
        service = "inspect"
        let queue = Resource(arn: scene.arn("sqs", "K"), spellings: ["K", scene.arn("sqs", "K")], isTagged: true)
        let rule = Resource(arn: scene.arn("events", "rule/b/r"), isTagged: true)
        let schedule = Resource(arn: scene.arn("scheduler", "schedule/default/s"))
        let archive = Resource(
            arn: scene.arn("events", "archive/a"),
            spellings: ["a", scene.arn("events", "archive/a")]
        )
        let bus = Resource(arn: scene.arn("events", "event-bus/b"), isTagged: true)
        for name in ["SampleArchive", "SearchArchive"] {
            for action in [name, "TailEvents"] { add(name, bus, "'archive':'a'", action: "busbar:\(action)") }
        }
        add("SearchArchive", bus, "'archive':'a'", action: "events:StartReplay")
        for action in ["events:StartReplay", "busbar:SampleArchive"] {
            add("SearchArchive", archive, "'archive':'@'", action: action)
        }
        add("TestReplay", archive, "'archive':'@','from':1,'before':2000", action: "events:StartReplay")
        for action in ["events:StartReplay", "events:ListRules"] {
            add("TestReplay", bus, "'archive':'a','from':1,'before':2000", action: action)
        }
        // Each needs its own action, and some an action of the ordinary API too.
        let table: [(String, Resource, String, String?)] = [
            ("GetMap ExplainEvent TestPattern TestPolicy TestSchedule TestTransformer", none, "", nil),
            ("ListQueueSizes ListDeadLetterQueues ListPollers GetLetterKeeping SetLetterKeeping", none, "", nil),
            ("ListEvents", none, "", "busbar:ExplainEvent"), ("ListEvents", bus, "'bus':'b'", "events:ListRules"),
            ("ListRoleBindings ListTargetHealth ListSubscriptions ListAccountNames", none, "", nil),
            ("RetryRule", rule, "'bus':'b','rule':'r'", nil),
            ("DeleteRoleBindings", none, "'rule':'\(rule.arn)'", nil),
            ("ListSubscribers", bus, "'bus':'b'", "events:ListRules"),
            (
                "DescribeSubscription GetSubscriptionLetterCauses PeekSubscriptionLetters ExportSubscriptionLetters "
                    + "TestSubscriptionRedrive RedriveSubscriptionLetters ExplainSubscription",
                rule, "'rule':'\(rule.arn)'", "events:DescribeRule"
            ),
            ("GetLinkPolicy", rule, "'bus':'b','rule':'r','target':'t'", "events:ListTargetsByRule"),
            (
                "ListFunctionWorkers PeekFunctionFailures",
                Resource(arn: scene.arn("lambda", "function:deployed"), isTagged: true), "'function':'deployed'",
                "lambda:GetFunction"
            ),
            ("GetScheduleTimes", schedule, "'schedule':'s'", "scheduler:GetSchedule"),
            ("SampleArchive SearchArchive", archive, "'archive':'@'", "events:DescribeArchive"),
            ("TestReplay", archive, "'archive':'@','from':1,'before':2000", nil),
            ("GetDeadLetterCauses TestRedrive", queue, "'queue':'@'", "sqs:GetQueueAttributes"),
            ("PeekMessages PeekDeadLetters ExportDeadLetters", queue, "'queue':'@'", "sqs:ReceiveMessage"),
            ("RedriveDeadLetters PurgeDeadLetters SendDeadLetters", queue, "'queue':'@'", "sqs:DeleteMessage"),
        ]
        add("ExportDeadLetters SendDeadLetters", queue, "'queue':'@'", action: "busbar:PeekDeadLetters")
        add("ExportSubscriptionLetters", rule, "'rule':'\(rule.arn)'", action: "busbar:PeekSubscriptionLetters")
        add("SendDeadLetters", queue, "'queue':'@'", action: "busbar:RedriveDeadLetters")
        let kept = Resource(arn: bus.arn, spellings: ["kept:bus/b", scene.arn("sqs", "kept:bus/b")], isTagged: true)
        for name in LetterScene.operations {
            for action in [name, "TailEvents"] { add(name, kept, "'queue':'@'", action: "busbar:\(action)") }
        }
        add("RedriveDeadLetters SendDeadLetters", queue, "'queue':'@'", action: "sqs:ReceiveMessage")
        add("ListQueueSizes ListDeadLetterQueues", Resource(arn: scene.arn("sqs", "*")), action: "sqs:ListQueues")
        for (names, resource, fields, other) in table {
            for name in names.split(separator: " ") { add(String(name), resource, fields, action: "busbar:\(name)") }
            if let other { add(names, resource, fields, action: other) }
        }
    }

    private mutating func addWebhookSources() {
        service = "sources"
        var bus = byARN(scene.arn("events", "event-bus/b"), isTagged: true)
        bus.spellings = ["b", bus.arn]
        add(
            "CreateSource UpdateSource RotateSourceSecret ResumeSource",
            bus,
            "'Name':'w','Kind':'bearer','EventBusName':'@'",
            action: "events:PutEvents"
        )
        add("ListSources", none, action: "busbar:ListSources")
        for name in [
            "CreateSource", "UpdateSource", "DescribeSource", "RotateSourceSecret", "PauseSource", "ResumeSource",
            "DeleteSource",
        ] {
            add(
                name,
                Resource(arn: scene.arn("events", "webhook-source/w")),
                "'Name':'w','Kind':'bearer'",
                action: "busbar:\(name)"
            )
        }
    }

    private mutating func addDeployedFunctions() {
        service = "lambda"
        var function = byARN(scene.arn("lambda", "function:deployed"), isTagged: true)
        add("ListTags TagResource UntagResource", function, "'Resource':'@','Tags':{'k':'v'},'TagKeys':['k']")
        function.spellings.append("deployed")
        let part = "'FunctionName':'@','Part':0,'CodeSha256':'x'"
        for action in ["lambda:RunFunction", "lambda:GetFunction"] {
            add("LaunchFunction GetCodePart", function, part, action: action)
        }
        let output = "'Stream':'s','Now':0"
        add("WriteFunctionOutput", function, "'FunctionName':'@',\(output)", action: "lambda:RunFunction")
        let launching = "'FunctionName':'deployed',\(output)"
        add("LaunchFunction WriteFunctionOutput", Resource(arn: scene.role), launching, action: "iam:PassRole")
        let passing = "'FunctionName':'deployed','Role':'@',\(DenyScene.code)"
        add("CreateFunction UpdateFunctionConfiguration", role, passing, action: "iam:PassRole")
        let configuring = "PutFunctionEventInvokeConfig UpdateFunctionEventInvokeConfig"
        let destination = "'DestinationConfig':{'OnFailure':{'Destination':'\(scene.arn("sqs", "dead"))'}}"
        add(configuring, Resource(arn: scene.role), "'FunctionName':'deployed',\(destination)", action: "iam:PassRole")
        function.spellings.append("deployed:$LATEST")
        let creation = "'FunctionName':'@','Role':'\(scene.role)','Tags':{'k':'v'},\(DenyScene.code)"
        for action in ["lambda:CreateFunction", "lambda:TagResource"] {
            add("CreateFunction", function, creation, action: action)
        }
        add("CreateFunction", byARN(scene.arn("lambda", "function:f")), creation, action: "lambda:UpdateFunctionCode")
        add(
            "UpdateFunctionCode UpdateFunctionConfiguration GetFunctionConfiguration GetFunctionCodeSigningConfig PublishVersion "
                + "ListVersionsByFunction CreateAlias UpdateAlias GetAlias ListAliases DeleteAlias PutFunctionConcurrency "
                + "GetFunctionConcurrency DeleteFunctionConcurrency \(configuring) GetFunctionEventInvokeConfig "
                + "ListFunctionEventInvokeConfigs DeleteFunctionEventInvokeConfig",
            function,
            "'FunctionName':'@','Name':'live','FunctionVersion':'1','ReservedConcurrentExecutions':1"
        )
    }

    private mutating func addFunctions() {
        service = "lambda"
        add("ListFunctions", none)
        var function = byARN(scene.arn("lambda", "function:f"))
        function.spellings += ["f", "function:f", "\(DenyScene.account):function:f"]
        add("DeleteFunction", function, "'FunctionName':'@'")
        let worker = "'FunctionName':'@','Worker':'w','TimeoutSeconds':1,'RequestId':'r'"
        add(
            "ReceiveInvocation BeginInvocation ReportInvocation ReportResult LeaveFunction",
            function,
            worker,
            action: "lambda:RunFunction"
        )
        function.spellings += function.spellings.map { $0 + ":madeup" } + ["f:$LATEST", "f','Qualifier':'1"]
        add("Invoke", function, "'FunctionName':'@','InvocationType':'DryRun'", action: "lambda:InvokeFunction")
        let permission = "'StatementId':'s','Action':'lambda:InvokeFunction','Principal':'events.amazonaws.com'"
        add("GetFunction GetPolicy AddPermission RemovePermission", function, "'FunctionName':'@',\(permission)")
    }

    private mutating func addMetrics() {
        service = "cloudwatch"
        let (metric, times) = ("'Namespace':'AWS/Events','MetricName':'Invocations'", "'StartTime':60,'EndTime':120")
        add("ListMetrics", none)
        add("GetMetricStatistics", none, "\(metric),\(times),'Period':60,'Statistics':['Sum']")
        let query = "{'Id':'q','MetricStat':{'Metric':{\(metric)},'Period':60,'Stat':'Sum'}}"
        add("GetMetricData", none, "\(times),'MetricDataQueries':[\(query)]")
    }
}
