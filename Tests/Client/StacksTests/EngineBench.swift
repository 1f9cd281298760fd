import EventModel
import SansIO
import StackCalls
import StackResources
import StackTemplates
import Stacks
import TemplateTree

/// Runs the commands of stacks on a scene, each as a new process. Templates are JSON with single quotes.
final class EngineBench {
    static let lease = Duration.seconds(3)
    static let yes = StackConsent(deletes: true)
    static let all = StackConsent(deletes: true, destroysData: true, acceptsRisks: true)

    let scene: StackScene
    var progress: [StackProgress] = []
    /// Most tests are about what a replacement does once it is accepted.
    var accepts = ["*"]
    /// As with `--accept-risks`. A deployment follows its consent instead.
    var repairsDrift = true
    var isInterrupted = false
    private var seed: UInt64 = 0

    init() throws { scene = try StackScene() }

    /// It need not be slow here, but must not show the secret.
    private final class Digester: SecretDigester {
        func digest(of secret: [UInt8], salt: [UInt8]) -> [UInt8] {
            Array(String((salt + secret).reduce(UInt64(7)) { $0 &* 1_000_003 &+ UInt64($1) }).utf8)
        }
    }

    func engine(at site: ResourceSite? = nil) -> StackEngine {
        seed += 1
        return StackEngine(
            site: site ?? scene.site(),
            holder: "process \(seed)",
            digester: Digester(),
            random: SeededGenerator(seed: seed),
            leaseDuration: Self.lease,
            report: { [unowned self] in progress.append($0) },
            isInterrupted: { [unowned self] in isInterrupted }
        )
    }

    /// `resources` has one resource on a line: its logical id, its type without `AWS::`, its properties, and after `|` its attributes.
    func request(
        _ resources: String,
        _ sections: String = "",
        name: String = "app",
        parameters: KeyValuePairs<String, String> = [:],
        skips: [String] = [],
        abandons: [String] = []
    ) throws -> StackRequest {
        var members: [TemplateNode.Member] = []
        for (index, line) in resources.split(separator: "\n").enumerated() {
            let words = line.split(separator: " ", maxSplits: 2)
            let parts = (words.count > 2 ? words[2] : "").split(separator: "|", omittingEmptySubsequences: false)
            let text = "'Type':'AWS::\(words[1])','Properties':{\(parts[0])}" + (parts.count > 1 ? ",\(parts[1])" : "")
            members.append(
                .init(key: String(words[0]), value: TemplateNode(.object(try Self.json(text)), line: index + 1))
            )
        }
        let others = TemplateNode(.object(try Self.json(sections)), line: 900).members ?? []
        let root = others + [.init(key: "Resources", value: TemplateNode(line: 1, .mapping(members)))]
        var request = StackRequest(
            name: name,
            template: try StackTemplate(TemplateNode(line: 1, .mapping(root))),
            parameters: parameters.map { StackInputs.Value(name: $0.key, text: $0.value) },
            skips: skips,
            abandons: abandons
        )
        request.accepts = accepts
        request.repairsDrift = repairsDrift
        return request
    }

    /// `@Id` is a `Ref`, and `@Id.Attribute` a `Fn::GetAtt`.
    static func json(_ members: String) throws -> JSONObject {
        var text = ""
        for (index, part) in members.split(separator: "@", omittingEmptySubsequences: false).enumerated() {
            let name = index == 0 ? "" : part.prefix { $0.isLetter || $0.isNumber || $0 == "." }
            if !name.isEmpty { text += "{'\(name.contains(".") ? "Fn::GetAtt" : "Ref")':'\(name)'}" }
            text += part.dropFirst(name.count)
        }
        return try JSONValue(parsing: "{\(String(text.map { $0 == "'" ? "\"" : $0 }))}").object ?? [:]
    }

    @discardableResult
    func deploy(_ request: StackRequest, consent: StackConsent = all) throws -> [StackOutput] {
        let engine = engine()
        var request = request
        request.repairsDrift = consent.acceptsRisks
        return try engine.apply(try engine.plan(request), consent: consent)
    }

    func deploy(_ resources: String, consent: StackConsent = all) throws {
        try deploy(try request(resources), consent: consent)
    }

    func delete(_ name: String = "app", abandoning: [String] = [], consent: StackConsent = all) throws {
        let engine = engine()
        _ = try engine.apply(try engine.planDeletion(of: name, abandoning: abandoning), consent: consent)
    }

    /// Such as `update Rule`; nil for an empty plan.
    func changes(_ request: StackRequest) throws -> [String]? {
        let plan = try engine().plan(request)
        return plan.isEmpty ? nil : plan.changes.map { "\($0.action.rawValue) \($0.logicalID)" }
    }

    func changes(_ resources: String) throws -> [String]? { try changes(try request(resources)) }

    /// The kind of the error and its text; empty without one.
    func failure(_ command: () throws -> Void) -> String {
        do { try command() } catch let error as StackError { return "\(error.kind): \(error)" } catch {
            return "\(error)"
        }
        return ""
    }

    @discardableResult
    func call(_ service: StackService, _ operation: String, _ members: String = "") throws -> JSONObject {
        try scene.call(service, operation, try Self.json(members))
    }

    static func url(_ queue: String) -> String { "'QueueUrl':'\(StackScene.endpoint)/\(StackScene.first)/\(queue)'" }

    func attribute(_ name: String, of queue: String) throws -> String? {
        try call(.sqs, "GetQueueAttributes", "\(Self.url(queue)),'AttributeNames':['All']")["Attributes"]?.object?[
            name
        ]?.string
    }

    /// The whole record, as the node returns it.
    func record(_ name: String = "app") -> JSONObject? { try? call(.stacks, "GetStack", "'Name':'\(name)'") }

    /// Writes a record as a colleague could.
    func store(body: String, name: String = "app") throws {
        var input = try Self.json("'Name':'\(name)','LeaseToken':'t','LeaseSeconds':0")
        input["ExpectedVersion"] = record(name)?["Version"] ?? 0
        input["Body"] = .string(body)
        try scene.call(.stacks, "PutStack", input)
    }

    /// The names of the account's queues, buses, rules, archives and stacks; with `isComplete`, of all resources.
    func inventory(isComplete: Bool = false) throws -> [String] {
        func names(
            _ service: StackService,
            _ operation: String,
            _ list: String,
            _ field: String = "Name",
            _ input: String = ""
        )
            throws -> [String]
        {
            (try call(service, operation, input)[list]?.array ?? []).map {
                String(($0.string ?? $0.object?[field]?.string ?? "?").split(separator: "/").last ?? "")
            }
        }
        let buses = try names(.events, "ListEventBuses", "EventBuses")
        var found = try buses.filter { $0 != "default" } + names(.sqs, "ListQueues", "QueueUrls")
        for bus in buses { found += try names(.events, "ListRules", "Rules", "Name", "'EventBusName':'\(bus)'") }
        found.removeAll { $0.hasPrefix("Events-Archive-") }
        found += try names(.events, "ListArchives", "Archives", "ArchiveName")
        found += try names(.stacks, "ListStacks", "Stacks")
        guard isComplete else { return found.sorted() }
        found += try names(.events, "ListConnections", "Connections")
        found += try names(.events, "ListApiDestinations", "ApiDestinations")
        found += try names(.eventsV2, "ListEventBuses", "EventBuses")
        found += try names(.eventsV2, "ListSubscribers", "Subscribers")
        found += try names(.scheduler, "ListSchedules", "Schedules")
        found += try names(.scheduler, "ListScheduleGroups", "ScheduleGroups").filter { $0 != "default" }
        found += try names(.pipes, "ListPipes", "Pipes")
        found += try names(.iam, "ListRoles", "Roles", "RoleName")
        found += try names(.iam, "ListUsers", "Users", "UserName")
        found += try names(.iam, "ListGroups", "Groups", "GroupName")
        found += try names(.iam, "ListPolicies", "Policies", "PolicyName", "'Scope':'Local'")
        found += try names(.lambda, "ListFunctions", "Functions", "FunctionName")
        found += try names(.lambda, "ListEventSourceMappings", "EventSourceMappings", "UUID")
        found += try names(.logs, "DescribeLogGroups", "logGroups", "logGroupName")
        found += try names(.logs, "DescribeResourcePolicies", "resourcePolicies", "policyName")
        found += try names(.kms, "ListAliases", "Aliases", "AliasName")
        for key in try names(.kms, "ListKeys", "Keys", "KeyId") {
            let state = try call(.kms, "DescribeKey", "'KeyId':'\(key)'")["KeyMetadata"]?.object?["KeyState"]
            if state != "PendingDeletion" { found.append(key) }
        }
        if try call(.events, "DescribeEventBus")["Policy"] != nil { found.append("the policy of the default bus") }
        return found.sorted()
    }
}

extension StackScene.Call {
    var isRead: Bool { ["Get", "List", "Describe", "GET "].contains { operation.hasPrefix($0) } }
}
