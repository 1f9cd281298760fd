import EventModel
import SansIO
import StackCalls
import StackTemplates
import TemplateTree

/// `AWS::Logs::DeliverySource`: the log of a bus.
struct DeliverySourceType: TableDrivenType {
    let schema: ResourceSchema = ResourceSchema(
        "AWS::Logs::DeliverySource",
        naming: ResourceSchema.Naming("Name", maximumLength: 60),
        properties: [
            PropertyRule("Name", isRequired: true), PropertyRule("ResourceArn", isRequired: true, replaces: true),
            PropertyRule("LogType", isRequired: true, allowed: .oneOf(["ERROR_LOGS", "INFO_LOGS", "TRACE_LOGS"])),
            PropertyRule("Tags", .tags),
        ],
        attributes: ["Arn", "Service"]
    )
    let row: OperationRow = OperationRow(
        deliveryEnd: "DeliverySource",
        fields: ["Name", "ResourceArn", "LogType", "Arn", "Service"]
    )

    func prepare(_ properties: StackValue, at site: ResourceSite) throws(TemplateErrors) -> StackValue {
        if let source = properties["ResourceArn"], let text = source.text, ARN(text)?.service != "events" {
            throw TemplateErrors([source.error("ResourceArn must be the ARN of an event bus")])
        }
        return properties
    }

    func adjust(request: inout JSONObject, live: JSONObject?) {
        request["tags"] = request["Tags"]
        request["Tags"] = nil
        if let live { request["resourceArn"] = live["ResourceArn"] }
    }

    func adjust(output: inout JSONObject) {
        output = output["deliverySource"]?.object ?? [:]
        output["resourceArn"] = output["resourceArns"]?.array?.first
    }
}

/// `AWS::Logs::DeliveryDestination`: a log group.
struct DeliveryDestinationType: TableDrivenType {
    let schema: ResourceSchema = ResourceSchema(
        "AWS::Logs::DeliveryDestination",
        naming: ResourceSchema.Naming("Name", maximumLength: 60),
        properties: [
            PropertyRule("Name", isRequired: true), PropertyRule("DestinationResourceArn", isRequired: true),
            PropertyRule("OutputFormat", allowed: .oneOf(["json"])),
            PropertyRule("DeliveryDestinationType", default: "CWL", allowed: .oneOf(["CWL"])),
            PropertyRule("Tags", .tags),
            PropertyRule("DeliveryDestinationPolicy", .unsupported("a delivery stays in its account, and needs none")),
        ],
        attributes: ["Arn"]
    )
    let row: OperationRow = OperationRow(
        deliveryEnd: "DeliveryDestination",
        fields: ["Name", "DestinationResourceArn", "OutputFormat", "DeliveryDestinationType", "Arn"]
    )

    func prepare(_ properties: StackValue, at site: ResourceSite) throws(TemplateErrors) -> StackValue {
        if let target = properties["DestinationResourceArn"], let text = target.text, ARN(text)?.service != "logs" {
            throw TemplateErrors([target.error("DestinationResourceArn must be the ARN of a log group")])
        }
        return properties
    }

    func adjust(request: inout JSONObject, live: JSONObject?) {
        request["tags"] = request["Tags"]
        request["Tags"] = nil
        request["deliveryDestinationConfiguration"] = .object(request.selecting(["destinationResourceArn"]))
        request["destinationResourceArn"] = nil
    }

    func adjust(output: inout JSONObject) {
        output = output["deliveryDestination"]?.object ?? [:]
        output.members += output["deliveryDestinationConfiguration"]?.object?.members ?? []
    }
}

extension OperationRow {
    /// One operation creates and updates, and the fields begin in lower case.
    fileprivate init(deliveryEnd noun: String, fields: [String]) {
        self.init(.logs, noun, readVerb: "Get")
        create = "Put" + noun
        update = "Put" + noun
        mergesUpdates = false
        tags = TagCalls.logs
        aliases = fields.map { Alias($0, field: $0.prefix(1).lowercased() + String($0.dropFirst())) }
    }
}
