import StackResources

/// What an export writes, in the order of creation. A resource refers only to earlier ones, so a template has no cycle and can be
/// split anywhere.
enum ResourceKind: Int, CaseIterable, Sendable {
    case connection
    case destination
    case logGroup
    case queue
    case bus
    case retainedBus
    case scheduleGroup
    case managedPolicy
    case role
    case logPolicy
    case queuePolicy
    case busStatement
    case retainedPolicy
    case subscriber
    case archive
    case rule
    case schedule
    case pipe

    struct Names {
        /// The CloudFormation type, without `AWS::`.
        let type: String
        let noun: String
        /// How its logical ids begin. None is a prefix of another.
        let prefix: String
        /// The property that names its bus, group or path.
        var parent: String? = nil
    }

    var names: Names {
        switch self {
        case .connection: Names(type: "Events::Connection", noun: "connection", prefix: "Connection")
        case .destination: Names(type: "Events::ApiDestination", noun: "API destination", prefix: "Destination")
        case .logGroup: Names(type: "Logs::LogGroup", noun: "log group", prefix: "LogGroup")
        case .queue: Names(type: "SQS::Queue", noun: "queue", prefix: "Queue")
        case .bus: Names(type: "Events::EventBus", noun: "bus", prefix: "Bus")
        case .retainedBus: Names(type: "EventsV2::EventBus", noun: "retained bus", prefix: "RetainedBus")
        case .retainedPolicy:
            Names(type: "EventsV2::ResourcePolicy", noun: "policy of the retained bus", prefix: "SharingOf")
        case .subscriber: Names(type: "EventsV2::Subscriber", noun: "subscriber", prefix: "Subscriber")
        case .scheduleGroup: Names(type: "Scheduler::ScheduleGroup", noun: "schedule group", prefix: "Group")
        case .managedPolicy: Names(type: "IAM::ManagedPolicy", noun: "policy", prefix: "Policy", parent: "Path")
        case .role: Names(type: "IAM::Role", noun: "role", prefix: "Role")
        case .logPolicy: Names(type: "Logs::ResourcePolicy", noun: "log policy", prefix: "LogPolicy")
        case .queuePolicy: Names(type: "SQS::QueuePolicy", noun: "policy of the queue", prefix: "AccessTo")
        case .busStatement:
            Names(type: "Events::EventBusPolicy", noun: "statement", prefix: "Statement", parent: "EventBusName")
        case .archive: Names(type: "Events::Archive", noun: "archive", prefix: "Archive")
        case .rule: Names(type: "Events::Rule", noun: "rule", prefix: "Rule", parent: "EventBusName")
        case .schedule: Names(type: "Scheduler::Schedule", noun: "schedule", prefix: "Schedule", parent: "GroupName")
        case .pipe: Names(type: "Pipes::Pipe", noun: "pipe", prefix: "Pipe")
        }
    }

    var type: any ResourceType { Self.types[rawValue] }

    /// The paths of the properties with the ARN of a resource that this one uses.
    var links: [String] {
        switch self {
        case .destination: ["ConnectionArn"]
        case .queue: ["RedrivePolicy.deadLetterTargetArn"]
        case .bus: ["DeadLetterConfig.Arn"]
        case .role: ["ManagedPolicyArns", "PermissionsBoundary"]
        case .retainedPolicy: ["EventBusArn"]
        case .subscriber: ["EventBusArn", "InvokeConfiguration.RoleArn", "OnFailureConfiguration.Arn"] + targets
        case .archive: ["SourceArn"]
        case .rule: ["RoleArn", "Targets.RoleArn", "Targets.DeadLetterConfig.Arn"] + targets
        case .schedule: ["Target.RoleArn", "Target.DeadLetterConfig.Arn"] + targets
        case .pipe: ["RoleArn", "Source", "LogConfiguration.CloudwatchLogsLogDestination.LogGroupArn"] + targets
        default: []
        }
    }

    /// The links to what gets its events.
    var targets: [String] {
        switch self {
        case .subscriber: ["InvokeConfiguration.TargetArn"]
        case .rule: ["Targets.Arn"]
        case .schedule: ["Target.Arn"]
        case .pipe: ["Enrichment", "Target"]
        default: []
        }
    }

    /// The path of the statements that name principals.
    var statements: String? {
        switch self {
        case .role: "AssumeRolePolicyDocument.Statement"
        case .logPolicy, .queuePolicy, .retainedPolicy: "PolicyDocument.Statement"
        case .busStatement: "Statement"
        default: nil
        }
    }

    /// Whether its ARN ends in a random id, and so cannot be derived from its name.
    var hasRandomARN: Bool { [.connection, .destination, .retainedBus, .subscriber].contains(self) }

    /// What follows a logical id to give the resource's ARN. Empty if `Ref` gives it.
    var arnSuffix: String {
        switch self {
        case .managedPolicy: ""
        case .retainedBus: ".EventBusArn"
        case .subscriber: ".SubscriberArn"
        default: ".Arn"
        }
    }

    private static let types: [any ResourceType] = allCases.map { (kind: ResourceKind) -> any ResourceType in
        guard let type = ResourceTypes.named("AWS::\(kind.names.type)") else {
            preconditionFailure("Stacks have the type \(kind.names.type).")
        }
        return type
    }
}
