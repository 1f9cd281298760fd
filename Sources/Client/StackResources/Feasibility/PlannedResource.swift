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

    func error(at value: StackValue, _ message: String) -> TemplateError { value.error("\(logicalID): \(message)") }
}
