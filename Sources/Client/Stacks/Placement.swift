import EventModel
import SansIO
import StackResources
import StackTemplates
import TemplateTree

/// The properties that say where a resource of one type is.
struct Placement {
    /// Lists of the resources to which a policy is attached.
    static let holderLists: [String] = ["Queues", "Roles", "Users", "Groups"]
    static let parentProperties: [String] =
        holderLists + [
            "RoleName", "UserName", "GroupName", "FunctionName", "EventBusName", "EventBusArn", "DeliverySourceName",
        ]

    private let type: String
    /// Together, they tell the resource from the others of its type.
    private let keys: [String]
    private let holders: [String]
    /// False if several resources can share a place, because their statements are merged.
    let isExclusive: Bool

    init(_ schema: ResourceSchema) {
        type = schema.type
        let name: [String] = schema.naming.map { [$0.property] } ?? []
        isExclusive = type != "AWS::SQS::QueuePolicy" && type != "AWS::SQS::QueueInlinePolicy"
        holders = type == "AWS::SQS::QueuePolicy" || type == "AWS::IAM::Policy" ? Self.holderLists : []
        keys =
            switch type {
            case "AWS::Events::Rule": ["Name", "EventBusName"]
            case "AWS::Events::EventBusPolicy": ["StatementId", "EventBusName"]
            case "AWS::EventsV2::ResourcePolicy": ["EventBusArn"]
            case "AWS::Scheduler::Schedule": ["Name", "GroupName"]
            case "AWS::SQS::QueuePolicy": []
            case "AWS::SQS::QueueInlinePolicy": ["Queue"]
            case "AWS::IAM::Policy", "AWS::Logs::ResourcePolicy": ["PolicyName"]
            case "AWS::IAM::RolePolicy": ["PolicyName", "RoleName"]
            case "AWS::IAM::UserPolicy": ["PolicyName", "UserName"]
            case "AWS::IAM::GroupPolicy": ["PolicyName", "GroupName"]
            case "AWS::KMS::Alias": ["AliasName"]
            case "AWS::Logs::LogStream": ["LogStreamName", "LogGroupName"]
            case "AWS::Logs::Delivery": ["DeliverySourceName", "DeliveryDestinationArn"]
            case "AWS::Lambda::Alias": ["Name", "FunctionName"]
            case "AWS::Lambda::Permission": name + ["FunctionName"]
            case "AWS::Lambda::EventInvokeConfig": ["FunctionName", "Qualifier"]
            case "AWS::Lambda::EventSourceMapping": ["FunctionName", "EventSourceArn"]
            default: name
            }
    }

    /// Empty if the service chooses the place, as for keys and versions.
    var properties: [String] { keys + holders }

    /// One for each place that the resource occupies. An unknown part is spelled as `node` has it.
    func places(of values: StackValue, node: TemplateNode? = nil) -> [TextKey] {
        guard !properties.isEmpty else { return [] }
        let parts: [String] = keys.map { spelling(of: values[$0], node: node?[$0]) }
        let base: String = ([type] + parts).joined(separator: "\n")
        guard !holders.isEmpty else { return [TextKey(base)] }
        return holders.flatMap { (list: String) -> [TextKey] in
            let elements: [StackValue] = values[list].map { $0.list ?? [$0] } ?? []
            let nodes: [TemplateNode] = node?[list]?.list ?? []
            return elements.enumerated().map { (index: Int, element: StackValue) -> TextKey in
                let source: TemplateNode? = nodes.count == elements.count ? nodes[index] : node?[list]
                return TextKey("\(base)\n\(list)\n\(spelling(of: element, node: source))")
            }
        }
    }

    func places(of settings: Settings) -> [TextKey] {
        let names: [String] = properties
        return places(
            of: StackValue(.object(JSONObject(settings.properties.members.filter { names.contains($0.key) })))
        )
    }

    /// Whether the resource is a part of the one with this reference.
    func isAttached(_ settings: Settings, to reference: String) -> Bool {
        let values: [JSONValue] = properties.compactMap { settings.properties[$0] }.flatMap { $0.array ?? [$0] }
        // A queue is recorded as the path of its URL.
        return values.compactMap(\.string).contains { (value: String) -> Bool in
            TextKey(Self.shortName(value)) == TextKey(reference)
                || (value.hasBytePrefix("/") && reference.hasSuffix(value))
        }
    }

    /// Whether the resource is attached to others, and all of them have one of these references.
    func isPart(_ settings: Settings, onlyOf references: [String]) -> Bool {
        let parents: [String] = properties.filter(Self.parentProperties.contains)
            .compactMap { settings.properties[$0] }.flatMap { $0.array ?? [$0] }.compactMap(\.string)
        let own: Set<TextKey> = Set(references.map { TextKey(Self.shortName($0)) })
        return !parents.isEmpty && parents.allSatisfy { own.contains(TextKey(Self.shortName($0))) }
    }

    static func isInlinePolicy(_ type: String) -> Bool {
        type.hasBytePrefix("AWS::IAM::") && type.hasSuffix("Policy") && type != "AWS::IAM::ManagedPolicy"
    }

    private func spelling(of value: StackValue?, node: TemplateNode?) -> String {
        guard let value else { return "default" }
        guard let text = value.text else { return "?" + (node?.value.text ?? "") }
        return type.hasBytePrefix("AWS::IAM::") ? text.lowercased() : Self.shortName(text)
    }

    /// A template may name a function by its ARN.
    private static func shortName(_ text: String) -> String {
        guard text.hasBytePrefix("arn:"), let range = text.firstRange(of: ":function:") else { return text }
        return String(text[range.upperBound...])
    }
}

/// What the order of a deployment needs to know about a type.
enum Activity {
    static let rule: String = "AWS::Events::Rule"
    static let archive: String = "AWS::Events::Archive"
    static let retainedBus: String = "AWS::EventsV2::EventBus"
    static let subscriber: String = "AWS::EventsV2::Subscriber"
    static let function: String = "AWS::Lambda::Function"
    static let managedPolicy: String = "AWS::IAM::ManagedPolicy"
    static let invokeConfig: String = "AWS::Lambda::EventInvokeConfig"

    /// Whether it makes the present code and variables of a function available under a qualifier.
    static func publishesCode(_ type: String) -> Bool { type == "AWS::Lambda::Version" || type == "AWS::Lambda::Alias" }

    /// Whether it moves events, or names the destinations of a function.
    static func sends(_ type: String) -> Bool { brake(of: type) != nil || type == invokeConfig }

    /// The property and value with which a resource that moves events does not start; nil for other types.
    static func brake(of type: String) -> JSONObject.Member? {
        switch type {
        case "AWS::Events::Rule", "AWS::Scheduler::Schedule": JSONObject.Member(key: "State", value: "DISABLED")
        case subscriber: JSONObject.Member(key: "State", value: "STOPPED")
        case "AWS::Pipes::Pipe": JSONObject.Member(key: "DesiredState", value: "STOPPED")
        case "AWS::Lambda::EventSourceMapping": JSONObject.Member(key: "Enabled", value: false)
        default: nil
        }
    }

    /// Templates often name a bus or a group of schedules without a reference, so these come first.
    static func isNamedLiterally(_ type: String) -> Bool {
        type == "AWS::Events::EventBus" || type == "AWS::Scheduler::ScheduleGroup"
    }

    /// Whether its statements or attachments can also be those of another resource of the template.
    static func sharesPolicies(_ type: String) -> Bool {
        type.hasSuffix("Policy") || type.hasBytePrefix("AWS::IAM::") || type == "AWS::Events::EventBus"
    }

    /// Whether it consists of statements in the policy of a queue or a bus.
    static func mergesStatements(_ type: String) -> Bool {
        type.hasSuffix("Policy") && (type.hasBytePrefix("AWS::SQS::") || type.hasBytePrefix("AWS::Events::"))
    }

    /// Whether deliveries can wait for it.
    static func isTarget(_ type: String) -> Bool {
        let others: [String] = [
            "AWS::Events::ApiDestination", "AWS::Events::EventBus", "AWS::Logs::LogGroup", "AWS::SQS::Queue",
        ]
        return publishesCode(type) || type == function || type == retainedBus || others.contains(type)
    }

    /// Whether it has data, or gives access to data, until it is deleted.
    static func holdsData(_ type: String) -> Bool {
        [archive, function, "AWS::SQS::Queue", "AWS::Events::EventBus", "AWS::Logs::LogGroup", "AWS::KMS::Key"]
            .contains(type) || type == retainedBus
    }

    /// Whether a read returns all its values, so that a secret can be compared. A connection hides its own.
    static func showsSecrets(_ type: String) -> Bool { type != "AWS::Events::Connection" }

    static func hasStatements(_ type: String) -> Bool {
        sharesPolicies(type) || grantsAccess(type) || type == "AWS::KMS::Key"
    }

    static func grantsAccess(_ type: String) -> Bool { type.hasSuffix("Policy") || type == "AWS::Lambda::Permission" }
}
