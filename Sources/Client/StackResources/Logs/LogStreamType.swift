import EventModel
import StackCalls
import StackTemplates
import TemplateTree

/// `AWS::Logs::LogStream`.
struct LogStreamType: CallSequenceType {
    let schema: ResourceSchema = ResourceSchema(
        "AWS::Logs::LogStream",
        naming: ResourceSchema.Naming("LogStreamName", maximumLength: 512),
        properties: [PropertyRule("LogStreamName"), PropertyRule("LogGroupName", isRequired: true, replaces: true)]
    )

    func prepare(_ properties: StackValue, at site: ResourceSite) throws(TemplateErrors) -> StackValue {
        try TemplateErrors.throwIfAny(properties.secrecyErrors(in: ["LogGroupName"]))
        return properties
    }

    func read(_ spec: ResourceSpec, identity: ResourceIdentity?, at site: ResourceSite) throws(CallFailure)
        -> LiveResource?
    {
        guard let stream = try Self.describe(spec.properties, at: site) else { return nil }
        return LiveResource(identity: try Self.identity(of: stream), mark: .impossible, properties: spec.properties)
    }

    func create(_ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) -> ResourceIdentity {
        try site.caller.perform(.logs, "CreateLogStream", try Self.key(of: spec))
        guard let stream = try Self.describe(spec.properties, at: site) else {
            throw CallFailure(.missing, "The log stream was deleted meanwhile.")
        }
        return try Self.identity(of: stream)
    }

    func update(_ live: LiveResource, from former: ResourceSpec, to spec: ResourceSpec, at site: ResourceSite)
        throws(CallFailure) -> ResourceIdentity
    {
        live.identity
    }

    func delete(_ live: LiveResource, _ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) {
        var input: JSONObject = try Self.key(of: spec)
        input["onlyIfEmpty"] = .bool(spec.keepsData)
        try site.caller.callIfPresent(.logs, "DeleteLogStream", input)
    }

    func contents(of live: LiveResource, at site: ResourceSite) throws(CallFailure) -> String? {
        try Self.describe(live.properties, at: site)?["firstEventTimestamp"] == nil ? nil : "log events"
    }

    private static func key(of spec: ResourceSpec) throws(CallFailure) -> JSONObject {
        [
            "logGroupName": .string(try spec.text("LogGroupName")),
            "logStreamName": .string(try spec.text("LogStreamName")),
        ]
    }

    /// Streams are listed by name, so the wanted one is the first with its prefix.
    private static func describe(_ properties: JSONObject, at site: ResourceSite) throws(CallFailure) -> JSONObject? {
        guard let group = properties["LogGroupName"], let name = properties["LogStreamName"] else { return nil }
        let input: JSONObject = ["logGroupName": group, "logStreamNamePrefix": name, "limit": 1]
        let streams: JSONValue? = try site.caller.callIfPresent(.logs, "DescribeLogStreams", input)?["logStreams"]
        return streams?.array?.first { $0.object?["logStreamName"] == name }?.object
    }

    private static func identity(of stream: JSONObject) throws(CallFailure) -> ResourceIdentity {
        ResourceIdentity(
            reference: try stream.requiredText("logStreamName"),
            fingerprint: try stream.requiredText("creationTime")
        )
    }
}
