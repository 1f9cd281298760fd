import EventModel
import StackTemplates
import TemplateTree

/// A resource as it is after a deployment, as far as the plan knows.
package struct PlannedResource {
    let logicalID: String
    let type: String
    /// Accepted by the schema, and with a generated name.
    let properties: StackValue
    let isNew: Bool
    let changes: Bool

    package init(logicalID: String, type: String, properties: StackValue, isNew: Bool, changes: Bool) {
        self.logicalID = logicalID
        self.type = type
        self.properties = properties
        self.isNew = isNew
        self.changes = changes
    }

    /// What the name of a new holder of policies tells about it; nil for other types. The URL of a queue lacks its host.
    package static func identity(of type: String, named name: String, at site: ResourceSite) -> ResourceIdentity? {
        switch type {
        case "AWS::Events::EventBus":
            return ResourceIdentity(
                reference: name,
                attributes: ["Name": .string(name), "Arn": .string(site.busARN(name))]
            )
        case "AWS::SQS::Queue":
            let url: String = "http://host/\(site.account)/\(name)"
            let arn: String = "arn:\(site.partition):sqs:\(site.region):\(site.account):\(name)"
            return ResourceIdentity(reference: url, attributes: ["QueueUrl": .string(url), "Arn": .string(arn)])
        case "AWS::IAM::Role", "AWS::IAM::User", "AWS::IAM::Group":
            return ResourceIdentity(reference: name)
        default:
            return nil
        }
    }

    /// The ARNs to which it sends its events.
    var targets: [StackValue] {
        let found: [StackValue?] =
            switch type {
            case "AWS::Events::Rule": (properties["Targets"]?.list ?? []).map { $0["Arn"] }
            case "AWS::EventsV2::Subscriber": [properties["InvokeConfiguration"]?["TargetArn"]]
            case "AWS::Scheduler::Schedule": [properties["Target"]?["Arn"]]
            case "AWS::Pipes::Pipe": [properties["Target"]]
            case "AWS::Lambda::Function": [properties["DeadLetterConfig"]?["TargetArn"]]
            case "AWS::Lambda::EventInvokeConfig":
                ["OnSuccess", "OnFailure"].map { properties["DestinationConfig"]?[$0]?["Destination"] }
            default: []
            }
        return Self.arns(among: found)
    }

    /// The ARNs from which a pipe gets what it sends.
    var pipeInputs: [StackValue] {
        Self.arns(among: type == "AWS::Pipes::Pipe" ? [properties["Source"], properties["Enrichment"]] : [])
    }

    /// That of a function is among its targets.
    var deadLetterQueues: [StackValue] {
        let holders: [StackValue?] = [properties, properties["Target"]] + (properties["Targets"]?.list ?? [])
        let others: [StackValue?] = [
            properties["OnFailureConfiguration"]?["Arn"], properties["RedrivePolicy"]?["deadLetterTargetArn"],
        ]
        return Self.arns(among: holders.map { $0?["DeadLetterConfig"]?["Arn"] } + others)
    }

    private static func arns(among values: [StackValue?]) -> [StackValue] {
        values.compactMap { $0 }.filter { TargetChecks.arn($0) != nil }
    }

    func error(at value: StackValue, _ message: String) -> TemplateError { value.error("\(logicalID): \(message)") }
}
