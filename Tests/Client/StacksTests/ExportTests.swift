import AWSWire
import EventModel
import Foundation
import MemoryPorts
import SansIO
import StackCalls
import StackClient
import StackExport
import StackResources
import TemplateTree
import TestSupport
import Testing

@Suite struct ExportTests {
    private static let trust = """
        '~AssumeRolePolicyDocument':{'Version':'2012-10-17','Statement':[{'Effect':'Allow','Action':'sts:AssumeRole',
         'Principal':{'Service':['events.amazonaws.com','pipes.amazonaws.com','scheduler.amazonaws.com']},
         'Condition':{'StringEquals':{'aws:SourceAccount':'#1'}}}]}
        """

    /// The role names the queue `orders`, whose policy names the role and the rule that names both.
    private static let shop = """
        events CreateEventBus 'Name':'shop','Tags':[{'Key':'team','Value':'no'}]
        events CreateEventBus 'Name':'audit'
        iam CreateRole 'RoleName':'router','Path':'/apps/',\(trust)
        iam PutRolePolicy 'RoleName':'router','PolicyName':'own','~PolicyDocument':{'Version':'2012-10-17','Statement':[
         {'Effect':'Allow','Action':'sqs:*','Resource':['arn:aws:sqs:#:orders','arn:aws:sqs:#:z*','arn:aws:sqs:#:${aws:username}']}]}
        iam CreatePolicy 'PolicyName':'put','Path':'/apps/','~PolicyDocument':{'Version':'2012-10-17','Statement':[
         {'Effect':'Allow','Action':'events:PutEvents','Resource':'arn:aws:events:#:event-bus/audit'}]}
        iam AttachRolePolicy 'RoleName':'router','PolicyArn':'arn:aws:iam::#1:policy/apps/put'
        iam AttachRolePolicy 'RoleName':'router','PolicyArn':'arn:aws:iam::aws:policy/AmazonSQSReadOnlyAccess'
        sqs CreateQueue 'QueueName':'zombies'
        sqs CreateQueue 'QueueName':'z-piped'
        sqs CreateQueue 'QueueName':'audit.fifo','Attributes':{'FifoQueue':'true'}
        sqs CreateQueue 'QueueName':'unrelated'
        sqs CreateQueue 'QueueName':'orders','Attributes':{'VisibilityTimeout':'40',
         '~RedrivePolicy':{'deadLetterTargetArn':'arn:aws:sqs:#:zombies','maxReceiveCount':3},
         '~Policy':{'Version':'2012-10-17','Statement':[{'Effect':'Allow','Principal':{'Service':'events.amazonaws.com'},
         'Action':'sqs:SendMessage','Resource':'arn:aws:sqs:#:orders',
         'Condition':{'ArnEquals':{'aws:SourceArn':'arn:aws:events:#:rule/shop/orders'}}},
         {'Effect':'Allow','Principal':{'AWS':'arn:aws:iam::#1:role/apps/router'},'Action':'sqs:*','Resource':'*'}]}}
        events PutRule 'Name':'orders','EventBusName':'shop','~EventPattern':{'account':['#1'],'region':['us-east-1'],
         'detail':{'price':[{'numeric':['>',100]}]}}
        events PutTargets 'Rule':'orders','EventBusName':'shop','Targets':[{'Id':'queue','Arn':'arn:aws:sqs:#:orders'},
         {'Id':'bus','Arn':'arn:aws:events:#:event-bus/audit','RoleArn':'arn:aws:iam::#1:role/apps/router'},
         {'Id':'log','Arn':'arn:aws:logs:#:log-group:/aws/events/shop'}]
        events PutRule 'Name':'all','EventBusName':'audit','~EventPattern':{'source':['shop']}
        events PutTargets 'Rule':'all','EventBusName':'audit','Targets':[{'Id':'q','Arn':'arn:aws:sqs:#:audit.fifo',
         'SqsParameters':{'MessageGroupId':'g'},'InputTransformer':{'InputPathsMap':{'Ref':'$.detail.price'},
         'InputTemplate':'[<Ref>,\\'${AWS::Region} {{resolve:ssm:x}} ${\\']'}}]
        pipes CreatePipe 'Name':'large','RoleArn':'arn:aws:iam::#1:role/apps/router','Source':'arn:aws:sqs:#:orders',
         'Target':'arn:aws:sqs:#:z-piped','TargetParameters':{'InputTemplate':'price <$.body.detail.price>'},
         'SourceParameters':{'FilterCriteria':{'Filters':[{'~Pattern':{'eventSourceARN':['arn:aws:sqs:#:orders'],
         'body':{'account':['#1']}}}]}}
        logs CreateLogGroup 'logGroupName':'/aws/events/shop'
        logs PutResourcePolicy 'policyName':'events','~policyDocument':{'Version':'2012-10-17','Statement':[{'Effect':'Allow',
         'Principal':{'Service':'events.amazonaws.com'},'Action':'logs:*','Resource':'arn:aws:logs:#:log-group:/aws/events/*'}]}
        events CreateArchive 'ArchiveName':'shop','EventSourceArn':'arn:aws:events:#:event-bus/shop','RetentionDays':3
        events PutPermission 'EventBusName':'shop','StatementId':'partner','Action':'events:PutEvents','Principal':'777788889999'
        events PutPermission 'StatementId':'partner','Action':'events:PutEvents','Principal':'777788889999'
        """

    private static func webhook(_ name: String, in bench: ExportBench) throws -> String {
        let connection = try bench.run(
            """
            events CreateConnection 'Name':'\(name)','AuthorizationType':'BASIC','AuthParameters':{
             'BasicAuthParameters':{'Username':'me','Password':'hush-1'},'InvocationHttpParameters':{'HeaderParameters':[
             {'Key':'X-Tenant','Value':'plain','IsValueSecret':false},{'Key':'X-Own','Value':'hush-2','IsValueSecret':true},
             {'Key':'X-Token','Value':'hush-3','IsValueSecret':false}]}}
            """
        )
        let destination = try bench.run(
            """
            events CreateApiDestination 'Name':'\(name)','HttpMethod':'POST','InvocationEndpoint':'https://example.com/?sig=hush-4',
             'ConnectionArn':'\(connection["ConnectionArn"]?.string ?? "")'
            """
        )
        return destination["ApiDestinationArn"]?.string ?? ""
    }

    @Test func aCopyInAnotherAccountRoutesTheSameEvents() throws {
        let bench = try ExportBench()
        try bench.run(Self.shop)
        let export = try bench.export()
        #expect(bench.scene.calls.allSatisfy(\.isRead) && export.isComplete)
        #expect(!export.body.contains(StackScene.first) && !export.body.contains(StackScene.region), "\(export.body)")
        let parts = [
            "Arn: !GetAtt QueueOrders.Arn", "DependsOn: [LogPolicyEvents, AccessToOrders]",
            "EventBusName: !Ref BusShop",
            "arn:aws:iam::777788889999:root", "AWS: !GetAtt RoleRouter.Arn", "Value: 'no'",
            "#     - the events in the archive shop", "#     - rule shop/Events-Archive-shop",
        ]
        #expect(ExportBench.missing(parts, in: export.text) == [], "\(export.text)")
        #expect(try bench.deploy(export))

        for account in [StackScene.first, StackScene.second] {
            let entries = [50, 250].map {
                "{'EventBusName':'shop','Source':'shop','DetailType':'t','~Detail':{'price':\($0)}}"
            }
            try bench.run("events PutEvents 'Entries':[\(entries.joined(separator: ","))]", as: account)
            let arrived = try ["z-piped", "audit.fifo"].flatMap { try bench.receive($0, as: account) }
            let logged = try bench.run("logs FilterLogEvents 'logGroupName':'/aws/events/shop'", as: account)["events"]
            #expect(
                arrived == ["price 250", #"[250,"${AWS::Region} {{resolve:ssm:x}} ${"]"#] && logged?.array?.count == 1
            )
        }
        #expect(try bench.export(from: bench.scene.site(for: StackScene.second)).body == export.body)
    }

    @Test func neitherPagesNorTheirOrderChangeTheText() throws {
        let bench = try ExportBench()
        try bench.run(Self.shop)
        let sizes = [
            "ListEventBuses": "Limit", "ListRules": "Limit", "ListTargetsByRule": "Limit", "ListQueues": "MaxResults",
            "ListAttachedRolePolicies": "MaxItems",
        ]
        var continued: Set<String> = []
        let paging = bench.site { operation, given, send in
            var input = given
            if let size = sizes[operation] { input[size] = 1 }
            if input["NextToken"] ?? input["Marker"] != nil { continued.insert(operation) }
            return try send(input)
        }
        let reversing = bench.site { operation, input, send in
            var output = try send(input)
            for index in output.members.indices where operation.hasPrefix("List") {
                if let list = output.members[index].value.array {
                    output.members[index].value = .array(list.reversed())
                }
            }
            return output
        }
        let texts = try [nil, paging, reversing].map { try bench.export(from: $0).text }
        #expect(Set(texts).count == 1 && continued == Set(sizes.keys))
    }

    @Test func aSelectionTakesWhatItsEventsReach() throws {
        let bench = try ExportBench()
        try bench.run(Self.shop)
        let everything = try bench.export().logicalIDs
        bench.request.buses = ["shop"]
        #expect(
            try bench.export().logicalIDs == everything.filter { !["QueueUnrelated", "StatementPartner"].contains($0) }
        )
        bench.request.buses = []
        bench.request.names = ["a*l", "unre*"]
        bench.request.exceptions = ["*.fifo"]
        let some = try bench.export()
        #expect(some.logicalIDs == ["QueueUnrelated", "BusAudit", "RuleAllOnAudit"])
        #expect(
            some.text.contains("${AWS::AccountId}:audit.fifo'")
                && some.report.contains("queue audit.fifo | It is excepted")
        )
        bench.request.buses = ["shopp"]
        bench.request.exceptions = ["x*"]
        #expect(bench.stacks.failure { _ = try bench.export() }.hasSuffix("matches --bus shopp, --except x*"))
    }

    @Test func secretsBecomeParametersAndLargeExportsSeveralTemplates() throws {
        let bench = try ExportBench()
        let arns = try ["a", "b"].map { try Self.webhook($0, in: bench) }
        try bench.run(
            """
            iam CreateRole 'RoleName':'caller',\(Self.trust)
            iam PutRolePolicy 'RoleName':'caller','PolicyName':'p','~PolicyDocument':{'Version':'2012-10-17','Statement':[
             {'Effect':'Allow','Action':'events:InvokeApiDestination','Resource':'\(arns[0])'}]}
            sqs CreateQueue 'QueueName':'failed'
            sqs AddPermission 'QueueUrl':'/#1/failed','Label':'l','AWSAccountIds':['777788889999'],'Actions':['SendMessage']
            events PutRule 'Name':'hook','~EventPattern':{'source':['shop']}
            events PutTargets 'Rule':'hook','Targets':[{'Id':'t','Arn':'\(arns[0])','RoleArn':'arn:aws:iam::#1:role/caller',
             'HttpParameters':{'HeaderParameters':{'X-Api-Key':'hush-5','X-Secret-Id':'$.id'}}}]
            sources UpdateApiDestinationSettings 'Name':'a','TimeoutSeconds':9
            """
        )
        bench.request.limits.parameters = 4
        bench.request.limits.resources = 2
        // An emulator returns what AWS hides.
        let site = bench.site { operation, input, send in
            let text = JSONValue.object(try send(input)).text.replacing(#""me""#, with: #""me","Password":"hush-1""#)
            return try JSONValue(parsing: text).object ?? [:]
        }
        let export = try bench.export(from: site)
        let secrets = export.templates.map { $0.parameters.filter { $0.isSecret && $0.choices.isEmpty }.map(\.name) }
        let expected = [
            ["SecretAPassword", "SecretAXOwn", "SecretAXToken"],
            ["SecretBPassword", "SecretBXOwn", "SecretBXToken", "SecretAInvocationEndpoint"],
            ["SecretBInvocationEndpoint"], [],
            ["SecretHookTXApiKey"],
        ]
        #expect(
            secrets == expected && !export.text.contains("hush") && !export.text.contains("Default:"),
            "\(export.text)"
        )
        let parts = [
            "Value: plain", "'$.id'", "NoEcho: true", #"API destination a: {"TimeoutSeconds":9}"#, "Part 5 of 5",
        ]
        #expect(ExportBench.missing(parts, in: export.text) == [])
        #expect(try bench.deploy(export))
        let copy = try bench.run("events DescribeApiDestination 'Name':'a'", as: StackScene.second)["ApiDestinationArn"]
        let users = try [
            "events ListTargetsByRule 'Rule':'hook'", "iam GetRolePolicy 'RoleName':'caller','PolicyName':'p'",
        ]
        .map { JSONValue.object(try bench.run($0, as: StackScene.second)).text }
        #expect(users.allSatisfy { $0.contains(copy?.string ?? "no ARN") })
    }

    @Test func plainHTTPParametersAreHiddenOrRemarked() throws {
        let bench = try ExportBench()
        let headers = [
            "X-Auth": "hush", "X-Pwd": "hush", "X-PIN": "hush", "X-A": "Bearer hush", "X-B": "hush4Zq81LmW07xKp2",
            "X-Shipping": "plain", "Content-Type": "text/plain",
        ]
        let list = headers.keys.sorted().map { "{'Key':'\($0)','Value':'\(headers[$0] ?? "")','IsValueSecret':false}" }
        let connection = try bench.run(
            """
            events CreateConnection 'Name':'c','AuthorizationType':'BASIC','AuthParameters':{'BasicAuthParameters':
             {'Username':'me','Password':'hush'},'InvocationHttpParameters':{'HeaderParameters':[\(list.joined(separator: ","))]}}
            """
        )
        for (index, path) in ["in/hush4Zq81LmW07xKp2", "?pw=hush", "v2/orders?lang=de"].enumerated() {
            try bench.run(
                """
                events CreateApiDestination 'Name':'d\(index)','HttpMethod':'POST','InvocationEndpoint':'https://example.com/\(path)',
                 'ConnectionArn':'\(connection["ConnectionArn"]?.string ?? "")'
                """
            )
        }
        let export = try bench.export()
        #expect(!export.text.contains("hush") && export.templates.flatMap(\.parameters).count == 8, "\(export.text)")
        let copied = ["HTTP parameter X-Shipping of the connection c", "HTTP parameter lang of the API destination d2"]
        #expect(export.remarks.filter { $0.kind == .attention }.map(\.subject) == copied)
    }

    @Test func anInputThatMayHaveASecretIsRemarked() throws {
        let bench = try ExportBench()
        try bench.run(
            """
            sqs CreateQueue 'QueueName':'q'
            events PutRule 'Name':'a','~EventPattern':{'source':['s']}
            events PutTargets 'Rule':'a','Targets':[{'Id':'t','Arn':'arn:aws:sqs:#:q','~Input':{'password':'hush'}}]
            events PutRule 'Name':'b','~EventPattern':{'source':['s']}
            events PutTargets 'Rule':'b','Targets':[{'Id':'t','Arn':'arn:aws:sqs:#:q','~Input':{'colour':'red'}}]
            """
        )
        #expect(try bench.export().remarks.filter { $0.kind == .attention }.map(\.subject) == ["Input of the rule a"])
    }

    @Test func aTestOfAPartOfTheAccountOrRegionIsRemarked() throws {
        let bench = try ExportBench()
        let patterns = [
            "'account':[{'prefix':'11112222'}]",
            "'$or':[{'region':[{'anything-but':{'prefix':'eu-'}}]},{'source':['a']}]",
            "'resources':[{'wildcard':'arn:aws:sqs:*:1111*'}]", "'resources':[{'prefix':'arn:aws:sqs:us-east-1:'}]",
            "'resources':[{'prefix':'arn:aws:ec2:#:'},{'prefix':'arn:aws:sqs:#:'},{'prefix':'arn:aws:sqs:us-east-1:#2:'}]",
            "'account':['#1','#2'],'source':[{'prefix':'shop'}]",
        ]
        for (index, pattern) in patterns.enumerated() {
            try bench.run("events PutRule 'Name':'r\(index)','~EventPattern':{\(pattern)}")
        }
        try bench.run(
            """
            sqs CreateQueue 'QueueName':'q','Attributes':{'~Policy':{'Statement':{'Effect':'Allow','Principal':{'AWS':'*'},
             'Action':'sqs:*','Resource':'*','Condition':{'StringLike':{'aws:PrincipalAccount':'11*'}}}}}
            """
        )
        let expected =
            (0..<4).map { "EventPattern of the rule r\($0)" } + ["PolicyDocument of the policy of the queue q"]
        #expect(try bench.export().remarks.filter { $0.kind == .attention }.map(\.subject) == expected)
    }

    @Test func aTestOfAUniqueIDIsRemarked() throws {
        let bench = try ExportBench()
        try bench.run(
            """
            sqs CreateQueue 'QueueName':'q','Attributes':{'~Policy':{'Statement':{'Effect':'Deny','Principal':'*',
             'Action':'sqs:ReceiveMessage','Resource':'*','Condition':{'StringLike':{'aws:userid':'AROAEXAMPLEEXAMPLEEXA:*'}}}}}
            """
        )
        let subjects = try bench.export().remarks.filter { $0.kind == .attention }.map(\.subject)
        #expect(subjects == ["PolicyDocument of the policy of the queue q"])
    }

    @Test func nothingRunsTwiceUntilItsParameterSaysSo() throws {
        let bench = try ExportBench()
        let now = bench.scene.shard.now
        let role = "'RoleArn':'arn:aws:iam::#1:role/timer'"
        let plain = "'FlexibleTimeWindow':{'Mode':'OFF'},'Target':{'Arn':'arn:aws:sqs:#:ticks','Input':'plain',\(role)}"
        try bench.run("sqs CreateQueue 'QueueName':'in'", as: StackScene.second)
        try bench.run(
            """
            sqs CreateQueue 'QueueName':'ticks'
            iam CreateRole 'RoleName':'timer',\(Self.trust)
            iam PutRolePolicy 'RoleName':'timer','PolicyName':'p','~PolicyDocument':{'Version':'2012-10-17',
             'Statement':{'Effect':'Allow','Action':'sqs:*','Resource':'*'}}
            events PutRule 'Name':'tick','ScheduleExpression':'rate(1 minute)'
            events PutTargets 'Rule':'tick','Targets':[{'Id':'t','Arn':'arn:aws:sqs:#:ticks','Input':'\\'rule\\''}]
            scheduler CreateScheduleGroup 'Name':'nightly'
            scheduler CreateSchedule 'Name':'call','GroupName':'nightly','ScheduleExpression':'rate(1 hour)',
             'StartDate':\(now.seconds),'ActionAfterCompletion':'DELETE','FlexibleTimeWindow':{'Mode':'OFF'},'Target':{\(role),
             'Arn':'arn:aws:scheduler:::aws-sdk:sqs:sendMessage','~Input':{'QueueUrl':'/#1/ticks','MessageBody':'call'}}
            scheduler CreateSchedule 'Name':'off','State':'DISABLED','ScheduleExpression':'rate(1 minute)',\(plain)
            scheduler CreateSchedule 'Name':'done','ScheduleExpression':'at(\(CivilTime(now).iso8601.dropLast()))',\(plain)
            scheduler CreateSchedule 'Name':'over','ScheduleExpression':'rate(1 hour)','EndDate':\(now.seconds + 60),\(plain)
            pipes CreatePipe 'Name':'shared',\(role),'Source':'arn:aws:sqs:us-east-1:\(StackScene.second):in','Target':'arn:aws:sqs:#:ticks'
            """
        )
        bench.scene.advance(by: .seconds(400))
        bench.request.now = bench.scene.shard.now
        let export = try bench.export()
        let remarks = [
            "leftOut schedule done | The schedule has ended", "leftOut schedule over | The schedule has ended",
            "leftOut StartDate of the schedule nightly/call",
            "leftOut ActionAfterCompletion of the schedule nightly/call",
            "attention rule tick | It starts disabled", "attention pipe shared | It shares its queue",
        ]
        #expect(ExportBench.missing(remarks, in: export.report) == [], "\(export.report)")
        try bench.deploy(export)
        bench.scene.advance(by: .seconds(61))
        #expect(try bench.receive("ticks", as: StackScene.second) == [])
        #expect(try bench.run("pipes DescribePipe 'Name':'shared'", as: StackScene.second)["CurrentState"] == "STOPPED")
        try bench.deploy(export, choosing: ["StateOfSchedules": "ENABLED"])
        bench.scene.advance(by: .seconds(61))
        #expect(try bench.receive("ticks", as: StackScene.second) == [#""rule""#, "call"])
    }

    /// Roles that trust each other, a key, and a dead-letter queue that is gone.
    private static func tangle() throws -> ExportBench {
        let bench = try ExportBench()
        let trusting =
            "'~PolicyDocument':{'Version':'2012-10-17','Statement':{'Effect':'Allow','Action':'sts:AssumeRole'"
        let key = try bench.run("kms CreateKey 'Description':''")["KeyMetadata"]?.object?["Arn"]?.string ?? ""
        try bench.run(
            """
            iam CreateUser 'UserName':'ann'
            iam CreateRole 'RoleName':'a',\(Self.trust)
            iam CreateRole 'RoleName':'b',\(Self.trust)
            iam AttachRolePolicy 'RoleName':'a','PolicyArn':'arn:aws:iam::aws:policy/AmazonS3FullAccess'
            iam UpdateAssumeRolePolicy 'RoleName':'a',\(trusting),'Principal':{'AWS':'arn:aws:iam::#1:role/b'}}}
            iam UpdateAssumeRolePolicy 'RoleName':'b',\(trusting),'Principal':{'AWS':['arn:aws:iam::#1:role/a','arn:aws:iam::#1:user/ann']}}}
            sqs CreateQueue 'QueueName':'gone'
            sqs CreateQueue 'QueueName':'q','Attributes':{'KmsMasterKeyId':'\(key)',
             '~RedrivePolicy':{'deadLetterTargetArn':'arn:aws:sqs:#:gone','maxReceiveCount':3},
             '~Policy':{'Statement':{'Effect':'Allow','Principal':{'AWS':'arn:aws:iam::#1:role/a'},'Action':'sqs:*','Resource':'*'}}}
            sqs DeleteQueue 'QueueUrl':'/#1/gone'
            events PutRule 'Name':'r','~EventPattern':{'source':['aws.s3'],'detail':{'owner':['#1']}}
            events PutRule 'Name':'foreign','~EventPattern':{'source':['x']}
            """
        )
        return bench
    }

    @Test func whatCannotMoveIsListedAndTheRestDeploys() throws {
        let bench = try Self.tangle()
        let added = try ExportBench.json(
            """
            'Targets':[{'Id':'ecs','Arn':'arn:aws:ecs:#:cluster/c','EcsParameters':{'TaskDefinitionArn':'t'}},
            {'Id':'sns','Arn':'arn:aws:sns:#:topic'},{'Id':'code','Arn':'arn:aws:lambda:#:function:f'},
            {'Id':'q','Arn':'arn:aws:sqs:#:q','Novelty':1},{'Id':'role','Arn':'arn:aws:sqs:#:q','RoleArn':'arn:aws:iam::#1:role/x'}],
            'Tags':[{'Key':'aws:cloudformation:stack-name','Value':'s'}],'Functions':[{'FunctionName':'f'}],
            'Endpoints':[{'Name':'global'}],'EventBuses':[{'Name':'aws.partner/example.com/a'}],'Name':'aws.partner/example.com/a'
            """
        )
        bench.request.origin = .aws
        let site = bench.site { operation, input, send in
            let lists = [
                "ListTargetsByRule", "ListTagsForResource", "ListFunctions", "ListEndpoints", "ListEventBuses",
            ]
            if lists.contains(operation) { return added }
            if input["Name"] == added["Name"] { return ["Name": added["Name"] ?? "", "Arn": "arn"] }
            if input["EventBusName"] == added["Name"] { return [:] }
            var output = try send(input)
            if input["Name"] == "foreign" { output["CreatedBy"] = "777788889999" }
            return output
        }
        let export = try bench.export(from: site)
        let remarks = [
            "target ecs of the rule r: arn:aws:ecs:us-east-1:#1:cluster/c | Busbar does not support ecs",
            "ServiceTargets=keep",
            "Targets.Novelty of the rule r", "target role of the rule r | It needs the role x", "function f |",
            "endpoint global",
            "KmsMasterKeyId of the queue q", "RedrivePolicy of the queue q", "AmazonS3FullAccess of the role a",
            "tags that begin",
            "user/ann of the role b", "role/a of the role b", "rule foreign | The account 777788889999",
            "bus aws.partner/",
            "attention rule r | It matches events of AWS", "EventPattern of the rule r | It still has the id",
            "messages in queues",
        ]
        #expect(ExportBench.missing(remarks, in: export.report) == [], "\(export.report)")
        #expect(
            export.remarks.allSatisfy {
                export.text.contains("# \("  " + $0.reason)") && export.text.contains($0.subject)
            }
        )
        #expect(export.text.contains("Arn: arn:aws:sns:us-east-1:\(StackScene.first):topic"))
        for (choices, ids) in [([:], ["q"]), (["FunctionTargets": "keep"], ["code", "q"])] {
            try bench.deploy(export, choosing: choices)
            let targets = try bench.run("events ListTargetsByRule 'Rule':'r'", as: StackScene.second)["Targets"]?.array
            #expect(targets?.compactMap { $0.object?["Id"]?.string } == ids)
        }
    }

    @Test func theManualsPolicySufficesAndEachDenialIsListed() throws {
        let bench = try ExportBench()
        try bench.run(Self.shop + "\nscheduler CreateScheduleGroup 'Name':'g'")
        _ = try Self.webhook("a", in: bench)
        let page = try String(
            contentsOf: ProjectRoot.url.appending(path: "docs/reference/stack-export.md"),
            encoding: .utf8
        )
        let policy = page.components(separatedBy: "```json")[1].components(separatedBy: "```")[0]
        let actions = try JSONValue(parsing: policy).object?["Statement"]?.array?.first?.object?["Action"]?.array ?? []
        let needed = ReadOnlyCaller.operations.filter { !$0.hasSuffix("Settings") }.map {
            $0.replacing("sources:", with: "busbar:").replacing("eventbridgev2:", with: "events:")
        }
        #expect(actions.compactMap(\.string).sorted() == Set(needed).sorted())

        let user = try bench.run("iam CreateUser 'UserName':'reader'")["User"]?.object
        try bench.scene.call(
            .iam,
            "PutUserPolicy",
            ["UserName": "reader", "PolicyName": "p", "PolicyDocument": .string(policy)]
        )
        let reader = Caller.user(
            user?["Arn"]?.string ?? "",
            name: user?["UserId"]?.string ?? "",
            of: StackScene.id(StackScene.first)
        )
        #expect(try bench.export(from: bench.scene.site(as: reader)).text == bench.export().text)

        // Responses are replayed, since each operation needs an export of its own.
        var responses: [String: JSONObject] = [:]
        var operations: Set<String> = []
        var denied = ""
        let site = bench.site { operation, input, send in
            operations.insert(operation)
            if operation == denied { throw CallFailure(.denied, code: "AccessDenied", "no") }
            let key = operation + JSONValue.object(input).text
            responses[key] = try responses[key] ?? send(input)
            return responses[key] ?? [:]
        }
        _ = try bench.export(from: site)
        let silent = try operations.sorted().filter { operation in
            denied = operation
            let export = try bench.export(from: site)
            return export.isComplete || !export.text.contains(":\(operation) was denied")
        }
        #expect(operations.count > 30 && silent == [])
    }

    @Test func anOutageEndsTheExportAndNoCallWrites() throws {
        let bench = try ExportBench()
        for failure in [CallFailure(.uncertain, "down"), CallFailure(.denied, code: "ExpiredToken", "old")] {
            let site = bench.site { operation, input, send in
                guard operation != "ListQueues" else { throw failure }
                return try send(input)
            }
            #expect(bench.stacks.failure { _ = try bench.export(from: site) } == "sqs:ListQueues failed: \(failure)")
        }
        let before = bench.scene.callCount
        let refusal = bench.stacks.failure {
            _ = try ReadOnlyCaller(bench.scene.site().caller).call(.sqs, "CreateQueue", ["QueueName": "q"])
        }
        #expect(refusal == "an export does not call sqs:CreateQueue" && bench.scene.callCount == before)
    }

    @Test func patternsThatATemplateWouldMisreadStayExact() throws {
        let bench = try ExportBench()
        let patterns = [
            "'detail':{'Ref':['a']},'account':['#1']", "'detail':{'Fn::Sub':['${x}'],'b':['{{resolve:ssm:y}}']}",
            "'detail':{'a':[null,1.50,1e3,-0]}", "'detail':{'\\ufeffa':['\\ufeffb']}",
            "'detail':{'\\u00e9':['1'],'e\\u0301':['2']}",
            "'$or':[{'account':[{'anything-but':'#1'}]},{'resources':[{'prefix':'arn:aws:sqs:#:${'}]}]",
        ]
        // These names would get the same logical id.
        let names = ["a-b", "a_b", "aB", "a.b", "A-b", "A-B"]
        let description = "\u{FEFF}\u{FEFF}{{resolve:ssm:a}}{{resolve:"
        for (name, pattern) in zip(names, patterns) {
            try bench.run("events PutRule 'Name':'\(name)','Description':'\(description)','~EventPattern':{\(pattern)}")
        }
        #expect(try bench.deploy(try bench.export()))
        for (name, pattern) in zip(names, patterns) {
            let rule = try bench.run("events DescribeRule 'Name':'\(name)'", as: StackScene.second)
            let copy = rule["Description"] == .string(description) ? rule["EventPattern"]?.string : "{}"
            let moved = pattern.replacing("#1", with: "#2").replacing("#:", with: "us-east-1:#2:")
            #expect(try JSONValue(parsing: copy ?? "").object == ExportBench.json(moved))
        }
    }

    @Test func theReaderGetsBackWhatTheWriterWrote() throws {
        let parts = [
            "", " ", "a", "No", "y", "null", "~", "012", "1e3", "2012-10-17", "1:30", ": ", ":", " #", "'", "\"", "\\",
            "\n", "\r\n",
            "\t", "\u{0}", "\u{7F}", "\u{85}", "\u{A0}", "\u{2028}", "a\u{FEFF}", "\u{202E}", "é", "e\u{301}", "日本",
            "😀",
            "- ", "? ",
            "!Ref", "*a", "&a", "{", "[", ",", "]", "|", ">", "%", "@", "`", "<<", "=", "---", "“", "(",
        ]
        var random = SeededGenerator(seed: 90)
        let mixed = (0..<300).map { _ in (0..<3).map { _ in parts.randomElement(using: &random) ?? "" }.joined() }
        let values = (parts + mixed).map { text -> JSONValue in
            .object([text: .string(text), "list": .array([.string(text), .object(["Fn::Sub": .string(text)])])])
        }
        let nested: JSONValue = .array([.array([.object([:]), .array([]), .object(["a": .null, "b": true, "c": 7])])])
        let root: JSONObject = ["values": .array(values), "nested": nested]
        let text = (parts + mixed).map(YAMLWriter.comment).joined() + YAMLWriter.text(of: root)
        let read = try TemplateDocument.parse(text).value.object
        let wrong = zip(values, read?["values"]?.array ?? []).filter { $0 != $1 }.map(\.0.text)
        #expect(wrong == [] && read == root)
    }
}
