import EventModel
import SansIO
import StackCalls
import StackTemplates
import TemplateTree

extension ResourceTypes {
    static let logsTypes: [any ResourceType] = [
        LogGroupType(), LogStreamType(), LogPolicyType(), DeliverySourceType(), DeliveryDestinationType(),
        LogDeliveryType(),
    ]
}

extension TagCalls {
    static let logs: TagCalls = {
        var calls: TagCalls = TagCalls(.logs, resourceField: "resourceArn", form: .map)
        calls.listedField = "tags"
        calls.addedField = "tags"
        calls.keysField = "tagKeys"
        return calls
    }()
}

/// `AWS::Logs::LogGroup`. A retention or a key that the template never had is another's, and stays.
///
/// A group that a function has created by writing to it has no mark, so no stack takes it over or deletes it.
struct LogGroupType: CallSequenceType {
    private static let retentions: [Int] = [
        1, 3, 5, 7, 14, 30, 60, 90, 120, 150, 180, 365, 400, 545, 731, 1_096, 1_827, 2_192, 2_557, 2_922, 3_288, 3_653,
    ]
    private static let rules: [PropertyRule] = [
        PropertyRule("LogGroupName"),
        PropertyRule("RetentionInDays", .integer, allowed: .oneOf(retentions.map { String($0) })),
        PropertyRule("KmsKeyId"),
        PropertyRule(
            "LogGroupClass",
            replaces: true,
            default: "STANDARD",
            allowed: .oneOf(["STANDARD", "INFREQUENT_ACCESS", "ESSENTIALS"])
        ),
        PropertyRule("Tags", .tags),
        PropertyRule("DataProtectionPolicy", .unsupported("Busbar does not mask the data in log events")),
        PropertyRule("FieldIndexPolicies", .unsupported("log groups have no field indexes")),
        PropertyRule("ResourcePolicyDocument", .unsupported("use AWS::Logs::ResourcePolicy")),
        PropertyRule("DeletionProtectionEnabled", .unsupported("deny logs:DeleteLogGroup in a policy"), default: false),
        PropertyRule("BearerTokenAuthenticationEnabled", .unsupported("writers sign their calls"), default: false),
    ]

    let schema: ResourceSchema = ResourceSchema(
        "AWS::Logs::LogGroup",
        naming: ResourceSchema.Naming("LogGroupName", maximumLength: 512),
        properties: LogGroupType.rules,
        attributes: ["Arn"]
    )

    func prepare(_ properties: StackValue, at site: ResourceSite) throws(TemplateErrors) -> StackValue {
        let plain: StackValue = schema.omittingDefault(of: "LogGroupClass", in: properties)
        return plain["KmsKeyId"]?.text == "" ? plain.setting("KmsKeyId", to: nil) : plain
    }

    func read(_ spec: ResourceSpec, identity: ResourceIdentity?, at site: ResourceSite) throws(CallFailure)
        -> LiveResource?
    {
        let name: String = try spec.text("LogGroupName")
        guard let group = try Self.describe(name, at: site) else { return nil }
        var fields: JSONObject = ["LogGroupName": .string(name)]
        fields["RetentionInDays"] = group["retentionInDays"]
        fields["KmsKeyId"] = group["kmsKeyId"]
        fields["LogGroupClass"] = group["logGroupClass"]
        fields["DataProtectionPolicy"] = group["dataProtectionStatus"].flatMap { $0 == "ACTIVATED" ? $0 : nil }
        fields["DeletionProtectionEnabled"] = group["deletionProtectionEnabled"].flatMap { $0.bool == true ? $0 : nil }
        let tags: [Tag] = try TagCalls.logs.read(Self.arn(of: name, at: site), at: site)
        return LiveResource(
            identity: Self.identity(of: name, at: site),
            mark: OwnerTag.mark(in: tags),
            properties: schema.showing(tags, in: schema.templateForm(of: fields))
        )
    }

    func create(_ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) -> ResourceIdentity {
        let name: String = try spec.text("LogGroupName")
        let wanted: JSONObject = try schema.restoringSecrets(in: spec.properties, from: [:])
        var input: JSONObject = ["logGroupName": .string(name), "tags": TagForm.map.json(spec.markedTags)]
        input["kmsKeyId"] = wanted["KmsKeyId"]
        input["logGroupClass"] = wanted["LogGroupClass"]
        try site.caller.perform(.logs, "CreateLogGroup", input)
        if let days = wanted["RetentionInDays"] {
            try site.caller.perform(
                .logs,
                "PutRetentionPolicy",
                ["logGroupName": .string(name), "retentionInDays": days]
            )
        }
        return Self.identity(of: name, at: site)
    }

    func update(_ live: LiveResource, from former: ResourceSpec, to spec: ResourceSpec, at site: ResourceSite)
        throws(CallFailure) -> ResourceIdentity
    {
        let name: String = try spec.text("LogGroupName")
        let wanted: JSONObject = try schema.restoringSecrets(in: spec.properties, from: live.properties)
        func change(_ property: String, field: String, setting: String, removing: String) throws(CallFailure) {
            guard wanted[property] != live.properties[property] else { return }
            guard wanted[property] != nil || former.properties[property] != nil else { return }
            var input: JSONObject = ["logGroupName": .string(name)]
            input[field] = wanted[property]
            try site.caller.perform(.logs, wanted[property] == nil ? removing : setting, input)
        }
        try change("KmsKeyId", field: "kmsKeyId", setting: "AssociateKmsKey", removing: "DisassociateKmsKey")
        try change(
            "RetentionInDays",
            field: "retentionInDays",
            setting: "PutRetentionPolicy",
            removing: "DeleteRetentionPolicy"
        )
        try TagCalls.logs.update(Self.arn(of: name, at: site), live: live, from: former, to: spec, at: site)
        return live.identity
    }

    func delete(_ live: LiveResource, _ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) {
        let input: JSONObject = [
            "logGroupName": .string(live.identity.reference), "onlyIfEmpty": .bool(spec.keepsData),
        ]
        try site.caller.callIfPresent(.logs, "DeleteLogGroup", input)
    }

    func contents(of live: LiveResource, at site: ResourceSite) throws(CallFailure) -> String? {
        let name: String = live.identity.reference
        let bytes: Int = try Self.describe(name, at: site)?["storedBytes"]?.integer ?? 0
        guard bytes == 0 else { return "\(bytes) bytes of log events" }
        // The size is measured some time after a write.
        let input: JSONObject = [
            "logGroupName": .string(name), "orderBy": "LastEventTime", "descending": true, "limit": 1,
        ]
        let streams: JSONValue? = try site.caller.callIfPresent(.logs, "DescribeLogStreams", input)?["logStreams"]
        return streams?.array?.first?.object?["firstEventTimestamp"] == nil ? nil : "log events"
    }

    func drift(of live: LiveResource, from spec: ResourceSpec) -> [String] {
        schema.differences(of: live.properties, from: spec.properties).filter { spec.properties[$0] != nil }
    }

    private static func describe(_ name: String, at site: ResourceSite) throws(CallFailure) -> JSONObject? {
        let input: JSONObject = ["logGroupNamePrefix": .string(name)]
        return try site.caller.list(.logs, "DescribeLogGroups", input, items: "logGroups", paging: .lowercaseToken)
            .first { $0.object?["logGroupName"] == .string(name) }?.object
    }

    private static func arn(of name: String, at site: ResourceSite) -> String {
        "arn:\(site.partition):logs:\(site.region):\(site.account):log-group:\(name)"
    }

    /// The attribute also covers the group's streams, as policies need it.
    private static func identity(of name: String, at site: ResourceSite) -> ResourceIdentity {
        ResourceIdentity(reference: name, attributes: ["Arn": .string("\(arn(of: name, at: site)):*")])
    }
}
