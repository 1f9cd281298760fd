import AWSWire
import Authorization
import EventModel
import MemoryNode
import MemoryPorts
import Router
import SansIO
import SigV4
import Testing

/// Causes the effect of a route again and again, under different policies. JSON is written with single quotes.
final class EffectScene {
    static let organization = "o-a1b2c3d4e5"
    static let organizationPath = "o-a1b2c3d4e5/r-ab12/ou-ab12-11111111/"
    static let client = [
        "aws:SourceIp": "192.0.2.7", "aws:SecureTransport": "false", "aws:UserAgent": "agent/1",
        "aws:Referer": "https://example.com/",
    ]

    let route: EffectRoute
    let base: DenyScene
    let start: Timestamp
    private let key: String
    private var invocations = 0
    private var replays = 0

    init(_ route: EffectRoute) {
        let keys = route.destination == .key ? KeyScene() : nil
        self.route = route
        base = keys?.base ?? DenyScene()
        key = keys?.key ?? ""
        start = base.api.shard.now
        declare([], trust: [])
        let settings = "'tags':{'env':'prod'},'Attributes':{'VisibilityTimeout':'43200'}"
        for name in ["in", "out"] { base.root("sqs:CreateQueue", "'QueueName':'\(name)',\(settings)") }
        base.root(
            "events:PutTargets",
            "'Rule':'r','EventBusName':'b','Targets':[{'Id':'t','Arn':'\(queue("out"))'}]"
        )
        if let keys {
            keys.kms("TagResource", "'Tags':[{'TagKey':'env','TagValue':'prod'}]")
            base.root("kms:CreateAlias", "'AliasName':'alias/k','TargetKeyId':'\(key)'")
            keys.bindQueue("out", to: key)
        }
        if route.destination == .broker { base.createBrokerDestination() }
        _ = effects()
        connect()
    }

    /// The ARN of the destination.
    var resource: String {
        switch route.destination {
        case .key: key
        case .role: base.role
        case .source: queue("in")
        case .deadLetterQueue: queue("out")
        default: target
        }
    }

    /// Whether the effect occurs although the policy has a Deny with each of these conditions.
    func occurs(despite conditions: [String]) -> Bool {
        prepare()
        deny(conditions)
        return occurs()
    }

    /// Whether the effect occurs although a guardrail with this document is attached to a target.
    func occurs(underGuardrail document: String, on target: String) -> Bool {
        GuardrailOperator().enforce(nil, in: base.router.decider)
        prepare()
        deny([])
        GuardrailOperator().enforce(document, on: target, in: base.router.decider)
        return occurs()
    }

    private func occurs() -> Bool {
        let before = effects()
        cause()
        // Long enough for a schedule, and for a poller that has backed off. A mapping reads only while its worker polls.
        let pauses = route.cause == .mapping ? Array(repeating: 1, count: 13) : [1, 3, 60, 3]
        return pauses.contains { seconds in
            base.api.shard.advance(by: .seconds(seconds))
            return effects() > before
        }
    }

    private func queue(_ name: String) -> String { base.arn("sqs", name) }

    private var target: String {
        switch route.destination {
        case .queue, .key, .source, .role: queue("out")
        case .deadLetterQueue: queue("missing")
        case .bus: base.arn("events", "event-bus/b")
        case .function: base.arn("lambda", "function:deployed")
        case .endpoint: base.destination
        case .broker: base.brokerDestination
        case .external: base.arn("sns", "n", of: DenyScene.external)
        }
    }

    /// A number that grows with each effect.
    private func effects() -> Int {
        if route.destination == .broker { return base.broker.published.count }
        if route.destination == .endpoint || route.destination == .external { return base.client.sent.count }
        guard route.destination == .function || route.cause == .mapping else {
            let found = base.root("sqs:GetQueueAttributes", "'QueueUrl':'out','AttributeNames':['All']")["Attributes"]
            return found?.object?["ApproximateNumberOfMessages"]?.string.flatMap { Int($0) } ?? 0
        }
        let worker = "'FunctionName':'deployed','Worker':'w','TimeoutSeconds':60"
        while let id = base.root("lambda:ReceiveInvocation", worker)["RequestId"]?.string {
            base.root("lambda:ReportInvocation", "\(worker),'RequestId':'\(id)','Answer':'[]'")
            invocations += 1
        }
        return invocations
    }
}

/// Policies.
extension EffectScene {
    private static func policy(_ statements: [String]) -> String {
        "{'Version':'2012-10-17','Statement':[\(statements.map { "{\($0)}" }.joined(separator: ","))]}"
    }

    private func deny(_ conditions: [String]) {
        let action = "'Action':'\(route.destination.action)'"
        let denials = conditions.map { "'Effect':'Deny',\(action),'Condition':{\($0)}" }
        guard route.isResourcePolicy else { return declare(denials.map { $0 + ",'Resource':'*'" }, trust: []) }
        let name = route.isByUser ? base.alice : base.role
        let principal = route.isByRoot || route.isByService ? "'Principal':'*'" : "'Principal':{'AWS':'\(name)'}"
        declare([], trust: route.destination == .role ? denials.map { "\($0),\(principal)" } : [])
        var statements = denials.map { "\($0),\(principal)" }
        statements.append("'Effect':'Allow','Principal':{'Service':'events.amazonaws.com'},\(action)")
        if route.destination == .key {
            statements.append("'Effect':'Allow','Principal':{'Service':'events.amazonaws.com'},'Action':'kms:Decrypt'")
            statements.append("'Effect':'Allow',\(KeyScene.owner)")
        }
        let on = ",'Resource':'\(route.destination == .key ? "*" : resource)'"
        let policy = "'Policy':" + PipeScene.quoted(Self.policy(statements.map { $0 + on }))
        switch route.destination {
        case .role: break
        case .key: base.root("kms:PutKeyPolicy", "'KeyId':'\(key)',\(policy)")
        case .bus: base.root("events:PutPermission", "'EventBusName':'b',\(policy)")
        case .source: base.root("sqs:SetQueueAttributes", "'QueueUrl':'in','Attributes':{\(policy)}")
        default: base.root("sqs:SetQueueAttributes", "'QueueUrl':'out','Attributes':{\(policy)}")
        }
    }

    /// Configures alice and the role, who may do everything except what the statements deny.
    private func declare(_ statements: [String], trust: [String]) {
        let text = { (statements: [String]) in Self.policy(statements).replacing("'", with: "\"") }
        var user = PrincipalDeclaration(kind: .user, name: "alice")
        var role = PrincipalDeclaration(kind: .role, name: "admin", path: "/team/")
        user.policies = [text(["'Effect':'Allow','Action':'*','Resource':'*'"] + statements)]
        user.tags = [EventModel.Tag(key: "team", value: "blue"), EventModel.Tag(key: "env", value: "prod")]
        (role.policies, role.tags) = (user.policies, user.tags)
        let services = ["events", "scheduler", "pipes", "lambda"].map { "'\($0).amazonaws.com'" }.joined(separator: ",")
        let trusted = "'Principal':{'Service':[\(services)],'AWS':'\(DenyScene.account)'}"
        role.trustPolicy = text(["'Effect':'Allow','Action':'sts:*',\(trusted)"] + trust)
        var account = AccountDeclaration(account: base.api.accounts[0])
        account.principals = [user, role]
        (account.organizationID, account.organizationPaths) = (Self.organization, [Self.organizationPath])
        base.router.decider.directory = IdentityDirectory([account])
    }
}

/// Causes.
extension EffectScene {
    private static let entries = "'Entries':[{\(DenyScene.event),'EventBusName':'b'}]"
    private static let message = "'QueueUrl':'out','MessageBody':'m'"
    private static let kind = "{'Source':'s','DetailType':'t'}"

    /// Creates the rule's target, the schedule, the pipe or whatever else leads to the destination.
    private func connect() {
        let role = "'RoleArn':'\(base.role)'"
        let letters = "'DeadLetterConfig':{'Arn':'\(queue(route.destination == .deadLetterQueue ? "out" : "dead"))'}"
        let isBus = route.destination == .bus
        switch route.cause {
        case .call, .sessionCall: break
        case .ruleWithRole, .ruleWithoutRole, .redrive:
            let fields = route.cause == .ruleWithoutRole ? letters : "\(letters),\(role)"
            base.root("events:PutTargets", "'Rule':'r','Targets':[{'Id':'t','Arn':'\(target)',\(fields)}]")
        case .schedule, .universalTarget:
            let plain = "'Arn':'\(target)','Input':'{}'" + (isBus ? ",'EventBridgeParameters':\(Self.kind)" : "")
            let fields = "\(route.cause == .schedule ? plain : universalTarget),\(role),\(letters)"
            base.root("scheduler:CreateSchedule", "'Name':'s',\(DenyScene.timing),'Target':{\(fields)}")
        case .pipeSource, .pipeEnrichment, .pipeTarget:
            var fields = "'Target':'\(target)'"
            if route.cause == .pipeEnrichment { fields = "'Enrichment':'\(target)','Target':'\(queue("out"))'" }
            if isBus { fields += ",'TargetParameters':{'EventBridgeEventBusParameters':\(Self.kind)}" }
            base.root("pipes:CreatePipe", "'Name':'x',\(role),'Source':'\(queue("in"))',\(fields)")
        case .mapping:
            base.root("lambda:CreateEventSourceMapping", "'FunctionName':'deployed','EventSourceArn':'\(queue("in"))'")
        case .replay: base.root("events:PutEvents", Self.entries)
        case .move, .moveBack:
            let policy = PipeScene.quoted("{'deadLetterTargetArn':'\(queue("in"))','maxReceiveCount':1}")
            base.root("sqs:SetQueueAttributes", "'QueueUrl':'out','Attributes':{'RedrivePolicy':\(policy)}")
        }
        base.api.shard.advance(by: .seconds(2))
    }

    private var universalTarget: String {
        let (operation, input) =
            switch route.destination {
            case .bus: ("eventbridge:putEvents", Self.entries)
            case .function: ("lambda:invoke", "'FunctionName':'deployed','InvocationType':'Event','Payload':'{}'")
            case .external: ("sns:publish", "'TopicArn':'\(target)','Message':'m'")
            default: ("sqs:sendMessage", Self.message)
            }
        return "'Arn':'arn:aws:scheduler:::aws-sdk:\(operation)','Input':\(PipeScene.quoted("{\(input)}"))"
    }

    /// Makes a dead letter for the routes that need one.
    private func prepare() {
        if route.cause == .redrive {
            declare(["'Effect':'Deny','Action':'*','Resource':'*'"], trust: [])
            base.root("events:PutEvents", "'Entries':[{\(DenyScene.event)}]")
            base.api.shard.advance(by: .seconds(1))
        } else if route.cause == .moveBack {
            deny([])
            base.root("sqs:SendMessage", Self.message)
            // Each message is received once, and then moves to the dead-letter queue.
            let fields = "'QueueUrl':'out','MaxNumberOfMessages':10,'VisibilityTimeout':0"
            while base.root("sqs:ReceiveMessage", fields)["Messages"]?.array?.isEmpty == false {}
        }
    }

    private func cause() {
        let source = "'SourceArn':'\(queue("in"))'"
        switch route.cause {
        case .call, .sessionCall:
            switch route.destination {
            case .bus: call("events", "AWSEvents.PutEvents", Self.entries)
            case .function: call("lambda", "/2015-03-31/functions/deployed/invocations", "")
            default: call("sqs", "AmazonSQS.SendMessage", Self.message)
            }
        case .ruleWithRole, .ruleWithoutRole: base.root("events:PutEvents", "'Entries':[{\(DenyScene.event)}]")
        case .schedule, .universalTarget: break
        case .pipeSource, .pipeEnrichment, .pipeTarget, .mapping:
            base.root("sqs:SendMessage", "'QueueUrl':'in','MessageBody':'m'")
        case .replay:
            replays += 1
            let times = "'EventStartTime':\(start.seconds - 1),'EventEndTime':\(start.seconds + 2)"
            let ends = "'EventSourceArn':'\(base.arn("events", "archive/a"))','Destination':{'Arn':'\(target)'}"
            begin("events:StartReplay", "'ReplayName':'p\(replays)',\(times),\(ends)")
        case .move:
            base.root("sqs:SendMessage", "'QueueUrl':'in','MessageBody':'m'")
            call("sqs", "AmazonSQS.StartMessageMoveTask", "\(source),'DestinationArn':'\(queue("out"))'")
        case .moveBack: call("sqs", "AmazonSQS.StartMessageMoveTask", source)
        case .redrive: begin("inspect:RedriveDeadLetters", "'queue':'dead'")
        }
    }

    /// Calls an operation as the root, whom only a guardrail may refuse.
    private func begin(_ name: String, _ fields: String) {
        guard case .failure(let error) = base.call(name, fields, asRoot: true) else { return }
        #expect(error.message.contains("control policy: guardrail"), "\(name): \(error.message)")
    }

    func assumeRole() -> JSONObject {
        base.root("sts:AssumeRole", "'RoleArn':'\(base.role)','RoleSessionName':'job','SourceIdentity':'me'")
    }

    /// Sends a signed request of alice or of a session. `operation` is a path for the asynchronous invocation of a function.
    private func call(_ service: String, _ operation: String, _ fields: String) {
        var request = base.api.plain(operation, "{\(fields)}".replacing("'", with: "\""))
        if operation.hasPrefix("/") {
            request.target = operation
            request.headers = [request.headers[0], HTTPField("x-amz-invocation-type", "Event")]
        }
        request.connection.remoteAddress = Self.client["aws:SourceIp"] ?? ""
        request.headers.append(HTTPField("user-agent", Self.client["aws:UserAgent"] ?? ""))
        request.headers.append(HTTPField("referer", Self.client["aws:Referer"] ?? ""))
        let session = route.cause == .sessionCall ? assumeRole()["Credentials"]?.object : nil
        var signer = SigV4Signer(
            accessKeyID: session?["AccessKeyId"]?.string ?? "AKIABBBBBBBBBBBBBBBB",
            secret: session?["SecretAccessKey"]?.string ?? APIScene.secret,
            sessionToken: session?["SessionToken"]?.string,
            region: base.region,
            service: service
        )
        signer.sign(&request, at: base.api.shard.now, digest: WeakDigest())
        let answer = base.api.call(request)
        #expect(answer.status < 300 || answer.text.contains("explicit deny"), "\(answer.text)")
    }
}
