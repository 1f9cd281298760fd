import EventModel
import StackCalls
import StackTemplates
import TemplateTree

/// `AWS::Logs::Delivery`. A source and a destination have at most one delivery, so they find it.
struct LogDeliveryType: CallSequenceType {
    let schema: ResourceSchema = ResourceSchema(
        "AWS::Logs::Delivery",
        properties: [
            PropertyRule("DeliverySourceName", isRequired: true, replaces: true),
            PropertyRule("DeliveryDestinationArn", isRequired: true, replaces: true),
            PropertyRule("RecordFields", .list(.text)), PropertyRule("Tags", .tags),
            PropertyRule("FieldDelimiter", .unsupported("log groups get records in JSON")),
            PropertyRule("S3SuffixPath", .unsupported("Busbar delivers only to log groups")),
            PropertyRule(
                "S3EnableHiveCompatiblePath",
                .unsupported("Busbar delivers only to log groups"),
                default: false
            ),
        ],
        attributes: ["DeliveryId", "Arn", "DeliveryDestinationType"]
    )

    func prepare(_ properties: StackValue, at site: ResourceSite) throws(TemplateErrors) -> StackValue {
        try TemplateErrors.throwIfAny(properties.secrecyErrors(in: ["DeliverySourceName", "DeliveryDestinationArn"]))
        return properties
    }

    func read(_ spec: ResourceSpec, identity: ResourceIdentity?, at site: ResourceSite) throws(CallFailure)
        -> LiveResource?
    {
        let all: [JSONValue] = try site.caller.list(
            .logs,
            "DescribeDeliveries",
            items: "deliveries",
            paging: .lowercaseToken
        )
        let found: JSONObject? = all.compactMap(\.object).first { (delivery: JSONObject) -> Bool in
            delivery["deliverySourceName"] == spec.properties["DeliverySourceName"]
                && delivery["deliveryDestinationArn"] == spec.properties["DeliveryDestinationArn"]
        }
        guard let found else { return nil }
        var properties: JSONObject = spec.properties.selecting(["DeliverySourceName", "DeliveryDestinationArn"])
        properties["RecordFields"] = found["recordFields"]
        let tags: [Tag] = TagForm.map.tags(in: found["tags"])
        return LiveResource(
            identity: try Self.identity(of: found),
            mark: OwnerTag.mark(in: tags),
            properties: schema.showing(tags, in: properties)
        )
    }

    func create(_ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) -> ResourceIdentity {
        let wanted: JSONObject = try schema.restoringSecrets(in: spec.properties, from: [:])
        var input: JSONObject = ["tags": TagForm.map.json(spec.markedTags)]
        input["deliverySourceName"] = wanted["DeliverySourceName"]
        input["deliveryDestinationArn"] = wanted["DeliveryDestinationArn"]
        input["recordFields"] = wanted["RecordFields"]
        return try Self.identity(of: try site.caller.call(.logs, "CreateDelivery", input).requiredObject("delivery"))
    }

    func update(_ live: LiveResource, from former: ResourceSpec, to spec: ResourceSpec, at site: ResourceSite)
        throws(CallFailure) -> ResourceIdentity
    {
        let wanted: JSONObject = try schema.restoringSecrets(in: spec.properties, from: live.properties)
        let fields: JSONValue = wanted["RecordFields"] ?? .array([])
        let input: JSONObject = ["id": .string(live.identity.reference), "recordFields": fields]
        try site.caller.perform(.logs, "UpdateDeliveryConfiguration", input)
        let arn: String = try live.identity.attributes.requiredText("Arn")
        try TagCalls.logs.update(arn, live: live, from: former, to: spec, at: site)
        return live.identity
    }

    func delete(_ live: LiveResource, _ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) {
        try site.caller.callIfPresent(.logs, "DeleteDelivery", ["id": .string(live.identity.reference)])
    }

    /// Without `RecordFields`, the service lists all that it has.
    func drift(of live: LiveResource, from spec: ResourceSpec) -> [String] {
        schema.differences(of: live.properties, from: spec.properties).filter { spec.properties[$0]?.isBlank == false }
    }

    private static func identity(of delivery: JSONObject) throws(CallFailure) -> ResourceIdentity {
        let id: String = try delivery.requiredText("id")
        var attributes: JSONObject = ["DeliveryId": .string(id), "Arn": .string(try delivery.requiredText("arn"))]
        attributes["DeliveryDestinationType"] = delivery["deliveryDestinationType"]
        return ResourceIdentity(reference: id, attributes: attributes)
    }
}
