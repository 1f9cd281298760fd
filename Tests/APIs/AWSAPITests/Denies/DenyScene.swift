import AWSWire
import Assembly
import Authorization
import Encryption
import EventModel
import Explain
import Functions
import HTTPTargets
import MemoryNode
import MemoryPorts
import Partners
import QueuesAPI
import SansIO
import ServiceKit
import SigV4
import Testing

@testable import Router
@testable import RuleCatalog
@testable import ServiceHosting

/// An account with one resource of each kind, tagged `env=prod` where possible, and with the user alice and the role
/// `team/admin`. Both may do everything except what ``deny(_:)`` says. JSON is written with single quotes.
final class DenyScene {
    private final class Secrets: SecretSealer, ServiceSigner {
        let secrets: [String] = []

        func seal(_ secret: String, of owner: String) -> String? { secret }
        func open(_ sealed: String, of owner: String) -> String? { sealed }
        func sign(_ request: inout HTTPClientRequest, service: String, region: String, at time: Timestamp) {}
    }

    static let regions = ["us-east-1", "cn-north-1"]
    static let account = "111122223333"
    /// An account whose services are at an external endpoint.
    static let external = "777788889999"
    static let byTag = "'Action':'*','Resource':'*','Condition':{'StringEquals':{'aws:ResourceTag/env':'prod'}}"

    let api: APIScene
    let client: ScriptedHTTPClient
    let broker: MemoryBroker
    let region: String
    let alice = "arn:aws:iam::\(account):user/alice"
    private(set) var connection = ""
    private(set) var destination = ""
    var router: EventRouter { api.router }
    var parts: AssembledNode { api.parts }
    var partition: String { ARN.partition(of: region) }
    var role: String { "arn:\(partition):iam::\(Self.account):role/team/admin" }

    init(
        _ region: String = "us-east-1",
        isStrict: Bool = false,
        prepare: (inout MemoryEnvironment) -> Void = { _ in }
    ) {
        var client: ScriptedHTTPClient!
        var broker: MemoryBroker!
        api = APIScene(isStrict: isStrict, regions: Set(Self.regions + ["eu-west-1"])) { environment in
            client = ScriptedHTTPClient(clock: environment.clock) { _ in
                .response(HTTPResponse(status: 200, body: Array(#"{"access_token":"t"}"#.utf8)))
            }
            environment.clients = TargetClients(client)
            broker = MemoryBroker(clock: environment.clock)
            environment.brokers = broker
            prepare(&environment)
        }
        (self.client, self.broker, self.region, api.region) = (client, broker, region, region)
        router.sealer = Secrets()
        parts.partners.registry = PartnerRegistry(["aws.partner/example.com": api.accounts[0]])
        let endpoints = AccountID(Self.external).map {
            [
                ServiceEndpoint(
                    account: $0,
                    services: Set(HTTPTargets.ServiceDirectory.names),
                    url: "https://services.example.com",
                    users: Set(api.accounts),
                    signer: Secrets()
                )
            ]
        }
        parts.outbound.services = HTTPTargets.ServiceDirectory(endpoints ?? [])
        api.front.keys["AKIABBBBBBBBBBBBBBBB"] = APIScene.key(of: .user(alice, name: "alice", of: api.accounts[0]))
        deny(nil)
        createResources()
    }

    private func createResources() {
        let tags = "'Tags':[{'Key':'env','Value':'prod'}]"
        root("events:CreateEventBus", "'Name':'b',\(tags)")
        root("events:TagResource", "'ResourceARN':'\(arn("events", "event-bus/default"))',\(tags)")
        for bus in ["b", "default"] {
            root("events:PutRule", "'Name':'r','EventBusName':'\(bus)',\(Self.pattern),\(tags)")
        }
        root("events:CreateArchive", "'ArchiveName':'a','EventSourceArn':'\(arn("events", "event-bus/b"))'")
        connection = root("events:CreateConnection", "'Name':'c',\(Self.apiKey)")["ConnectionArn"]?.string ?? ""
        let made = root("events:CreateApiDestination", "'Name':'d','ConnectionArn':'\(connection)',\(Self.endpoint)")
        destination = made["ApiDestinationArn"]?.string ?? ""
        root("sqs:CreateQueue", "'QueueName':'K','tags':{'env':'prod'}")
        root("sqs:CreateQueue", "'QueueName':'dead'")
        root("sources:CreateSource", "'Name':'w','Kind':'bearer','EventBusName':'b'")
        let redrive = #"{\'deadLetterTargetArn\':\'\#(arn("sqs", "K"))\',\'maxReceiveCount\':1}"#
        root("sqs:CreateQueue", "'QueueName':'source','Attributes':{'RedrivePolicy':'\(redrive)'}")
        root("scheduler:CreateScheduleGroup", "'Name':'g',\(tags)")
        root("lambda:ReceiveInvocation", Self.worker)
        root("lambda:CreateFunction", "'FunctionName':'deployed','Role':'\(role)','Tags':{'env':'prod'},\(Self.code)")
    }

    static let pattern = #"'EventPattern':'{\'source\':[\'s\']}'"#
    static let event = "'Source':'s','DetailType':'t','Detail':'{}'"
    static let code = "'Runtime':'provided','Handler':'h','Code':{'ZipFile':'AAAA'}"
    static let worker = "'FunctionName':'f','Worker':'w','TimeoutSeconds':60"
    static let endpoint = "'InvocationEndpoint':'https://hooks.example.com/in','HttpMethod':'POST'"
    static let apiKey =
        "'AuthorizationType':'API_KEY','AuthParameters':{'ApiKeyAuthParameters':{'ApiKeyName':'k','ApiKeyValue':'v'}}"
    static let timing = "'ScheduleExpression':'rate(1 minute)','FlexibleTimeWindow':{'Mode':'OFF'}"

    func arn(_ service: String, _ resource: String, of account: String = account) -> String {
        "arn:\(partition):\(service):\(region):\(account):\(resource)"
    }

    /// An ARN in the partition of the region and in `aws`, or in others too.
    func spellings(_ arn: String, anyPartition: Bool = false) -> [String] {
        Set([partition, "aws"] + (anyPartition ? ["aws-cn", "aws-x"] : [])).sorted().map {
            arn.replacing("arn:\(partition):", with: "arn:\($0):")
        }
    }

    /// Gives alice and the role a Deny with these fields, or none.
    func deny(_ fields: String?) {
        permit("{'Effect':'Allow','Action':'*','Resource':'*'}" + (fields.map { ",{'Effect':'Deny',\($0)}" } ?? ""))
    }

    /// Gives alice and the role exactly these statements.
    func permit(_ statements: String) {
        let policy = { (text: String) in "{'Version':'2012-10-17','Statement':[\(text)]}".replacing("'", with: "\"") }
        var user = PrincipalDeclaration(kind: .user, name: "alice")
        var role = PrincipalDeclaration(kind: .role, name: "admin", path: "/team/")
        user.policies = [policy(statements)]
        role.policies = user.policies
        let services =
            "{'Service':['events.amazonaws.com','scheduler.amazonaws.com','pipes.amazonaws.com','lambda.amazonaws.com'],'AWS':'\(Self.account)'}"
        role.trustPolicy = policy("{'Effect':'Allow','Action':'sts:*','Principal':\(services)}")
        var declaration = AccountDeclaration(account: api.accounts[0])
        declaration.principals = [user, role]
        router.decider.directory = IdentityDirectory([declaration])
    }

    /// Declares these users alone, as if the account had never had a role.
    func usePlaceholders(users: [PrincipalDeclaration] = []) {
        var declaration = AccountDeclaration(account: api.accounts[0])
        declaration.principals = users
        router.decider.directory = IdentityDirectory(users.isEmpty ? [] : [declaration])
        router.durableServices["iam-placeholders"]?.remove(api.accounts[0]) {
            #expect(throws: Never.self, performing: $0.get)
        }
        api.shard.advance(by: .milliseconds(20))
    }

    /// All operations that a node serves, by `service:Operation`.
    private(set) lazy var operations = Dictionary(
        uniqueKeysWithValues: api.front.services.all.map(\.model).flatMap { model in
            model.operations.map { ("\(model.name):\($0.key)", $0.value) }
        }
    )

    static func object(_ fields: String) -> JSONObject {
        let text = "{\(fields)}".utf8.map { $0 == UInt8(ascii: "'") ? UInt8(ascii: "\"") : $0 }
        let object = (try? JSONValue(parsing: text))?.object
        #expect(object != nil, "\(fields)")
        return object ?? [:]
    }

    /// Begins a call, without running the shard.
    func begin(_ name: String, _ fields: String, asRoot: Bool, then: @escaping (APIResult) -> Void) {
        let caller = asRoot ? Caller.root(of: api.accounts[0]) : .user(alice, name: "alice", of: api.accounts[0])
        let call = APICall(
            caller: caller.named(in: api.region),
            region: api.region,
            requestID: "id",
            now: api.shard.now,
            input: Self.object(fields),
            endpoint: "",
            work: WorkBudget()
        )
        operations[name]?.run(call, then)
    }

    func call(_ name: String, _ fields: String, asRoot: Bool) -> APIResult {
        var result = APIResult.failure(.validation("\(name) did not respond"))
        begin(name, fields, asRoot: asRoot) { result = $0 }
        api.shard.run()
        api.shard.advance(by: .milliseconds(20))
        return result
    }

    /// Calls an operation as the root, which must succeed.
    @discardableResult
    func root(_ name: String, _ fields: String) -> JSONObject {
        let result = call(name, fields, asRoot: true)
        if case .failure(let error) = result { Issue.record("\(name) \(fields): \(error.message)") }
        return (try? result.get()) ?? [:]
    }

    /// Calls an operation as alice, and returns the error's message; empty on success.
    func error(_ name: String, _ fields: String) -> String {
        guard case .failure(let error) = call(name, fields, asRoot: false) else { return "" }
        return error.message
    }

    func explain(
        _ action: String,
        _ resource: String,
        as principal: String? = nil,
        _ context: ConditionValues = []
    ) throws -> Bool {
        let question = AccessQuestion(
            principal: principal ?? alice,
            action: action,
            resource: resource,
            context: context
        )
        return try parts.explainer.explain(question).verdict.isAllowed
    }

    /// The messages of a queue with their attributes, as text.
    func receive(_ queue: String) -> String {
        let fields = "'MessageAttributeNames':['All'],'MaxNumberOfMessages':10,'VisibilityTimeout':9000"
        let messages = root("sqs:ReceiveMessage", "'QueueUrl':'\(queue)',\(fields)")["Messages"]?.array ?? []
        return messages.map(\.text).joined()
    }

    /// Makes `arn` the only target of the default bus's rule.
    func putTarget(_ arn: String, role: String?) {
        let fields =
            "'DeadLetterConfig':{'Arn':'\(self.arn("sqs", "dead"))'}" + (role.map { ",'RoleArn':'\($0)'" } ?? "")
        root("events:PutTargets", "'Rule':'r','Targets':[{'Id':'t','Arn':'\(arn)',\(fields)}]")
    }

    /// Puts an event, and returns the dead letters and what a simulation predicts.
    func deliver() throws -> (letters: String, simulation: String) {
        let account = api.accounts[0]
        let text = #"{"source":"s","detail-type":"t","detail":{}}"#
        let event = try HypotheticalEvent(Array(text.utf8), from: account, region: region, now: api.shard.now)
        let bus = BusAddress(region: region, account: account, name: "default")
        let walk = parts.explainer.simulate(event, by: Caller.root(of: account).arn, of: account, to: bus)
        root("lambda:ReceiveInvocation", Self.worker)
        root("events:PutEvents", "'Entries':[{\(Self.event)}]")
        api.shard.advance(by: .seconds(1))
        return (receive("dead"), walk.lines.joined(separator: "\n"))
    }
}
