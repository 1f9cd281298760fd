import EventModel
import SansIO
import StackCalls

/// `AWS::Lambda::Function`. A limit of its concurrency that the template never had is another's, and stays.
struct FunctionType: CallSequenceType {
    private static let concurrency: String = "ReservedConcurrentExecutions"

    let schema: ResourceSchema = FunctionType.fullSchema

    func read(_ spec: ResourceSpec, identity: ResourceIdentity?, at site: ResourceSite) throws(CallFailure)
        -> LiveResource?
    {
        guard let output = try site.caller.callIfPresent(.lambda, "GetFunction", try Self.key(of: spec)) else {
            return nil
        }
        var fields: JSONObject = try output.requiredObject("Configuration")
        fields["Code"] = fields["CodeSha256"].map { .object([CodeProperty.digestField: $0]) }
        fields[Self.concurrency] = output["Concurrency"]?.object?[Self.concurrency]
        var tags: [Tag] = TagForm.map.tags(in: output["Tags"])
        // The response also lacks the tags if the caller may not list them, which must not look like a missing mark.
        if tags.isEmpty { tags = try ResourceSite.lambdaTags.read(try fields.requiredText("FunctionArn"), at: site) }
        return LiveResource(
            identity: try Self.identity(of: fields),
            mark: OwnerTag.mark(in: tags),
            properties: schema.showing(tags, in: schema.templateForm(of: fields))
        )
    }

    func create(_ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) -> ResourceIdentity {
        let wanted: JSONObject = try schema.restoringSecrets(in: spec.properties, from: [:])
        guard let digest = Self.digest(in: wanted), let archive = site.archives[digest] else {
            throw Self.codeUnavailable
        }
        var input: JSONObject = wanted.selecting(["FunctionName"] + Self.settings.map(\.name))
        // SAM's templates state the default, about which the node would log a warning.
        let architectures: JSONValue = Self.architectures(in: wanted)
        if architectures != Self.architectures(in: [:]) { input["Architectures"] = architectures }
        input["Code"] = .object(["ZipFile": .string(Base64.encode(archive.bytes))])
        input["Tags"] = TagForm.map.json(spec.markedTags)
        let created: JSONObject = try site.caller.call(.lambda, "CreateFunction", input)
        if wanted[Self.concurrency] != nil { try Self.reserve(wanted, at: site) }
        return try Self.identity(of: created)
    }

    func update(_ live: LiveResource, from former: ResourceSpec, to spec: ResourceSpec, at site: ResourceSite)
        throws(CallFailure) -> ResourceIdentity
    {
        let name: String = try spec.text("FunctionName")
        let wanted: JSONObject = try schema.restoringSecrets(in: spec.properties, from: live.properties)
        let changed: [String] = drift(of: live, from: spec)
        let present: String = Self.digest(in: live.properties) ?? ""
        let digest: String = Self.digest(in: wanted) ?? present
        let needsUpload: Bool = digest != present || changed.contains("Architectures")
        let archive: CodeArchive? = needsUpload ? try CodeProperty.archive(digest, of: name, at: site) : nil
        // Settings that are meant for other code could stop the function.
        if needsUpload, archive == nil { throw Self.codeUnavailable }
        if archive != nil, digest != present { try CodeProperty.keep(present, of: name, at: site) }
        var identity: ResourceIdentity = live.identity
        // A variable with an empty value is no drift, so the specs are compared too.
        let names: [String] = Self.settings.map(\.name).filter {
            changed.contains($0) || former.properties[$0] != spec.properties[$0]
        }
        let environment: JSONValue = wanted["Environment"] ?? .object([:])
        let interim: JSONValue? =
            needsUpload && names.contains("Environment") ? Self.keepingVariables(of: live, in: environment) : nil
        if !names.isEmpty {
            var input: JSONObject = schema.fields(names, of: Self.comparable(wanted), replacing: live.properties)
            if names.contains("Environment") { input["Environment"] = interim ?? environment }
            input["FunctionName"] = .string(name)
            identity = try Self.identity(of: try site.caller.call(.lambda, "UpdateFunctionConfiguration", input))
        }
        if let archive {
            var input: JSONObject = ["FunctionName": .string(name), "ZipFile": .string(Base64.encode(archive.bytes))]
            if changed.contains("Architectures") { input["Architectures"] = Self.architectures(in: wanted) }
            try site.caller.perform(.lambda, "UpdateFunctionCode", input)
            if interim != nil {
                try site.caller.perform(
                    .lambda,
                    "UpdateFunctionConfiguration",
                    ["FunctionName": .string(name), "Environment": environment]
                )
            }
        }
        if changed.contains(Self.concurrency) {
            try Self.reserve(wanted, at: site)
        } else if wanted[Self.concurrency] == nil, former.properties[Self.concurrency] != nil {
            try site.caller.perform(.lambda, "DeleteFunctionConcurrency", try Self.key(of: spec))
        }
        let arn: String = try identity.attributes.requiredText("Arn")
        try ResourceSite.lambdaTags.update(arn, live: live, from: former, to: spec, at: site)
        return identity
    }

    func delete(_ live: LiveResource, _ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) {
        // The service would delete its aliases and their versions. Those of the stack are gone by now.
        let aliases: JSONValue? = try site.caller.callIfPresent(.lambda, "ListAliases", try Self.key(of: spec))?[
            "Aliases"
        ]
        if let name = aliases?.array?.first?.object?["Name"]?.string {
            throw CallFailure(.conflict, "The function still has aliases, such as \(name). Delete them first.")
        }
        try site.caller.callIfPresent(.lambda, "DeleteFunction", try Self.key(of: spec))
    }

    func drift(of live: LiveResource, from spec: ResourceSpec) -> [String] {
        schema.differences(of: Self.comparable(live.properties), from: Self.comparable(spec.properties)).filter {
            $0 != Self.concurrency || spec.properties[$0] != nil
        }
    }

    /// The code that runs until the upload may need the variables that go. Nil if there are none, or if both sets exceed Lambda's 4 KB.
    private static func keepingVariables(of live: LiveResource, in environment: JSONValue) -> JSONValue? {
        let wanted: JSONObject = environment.object?["Variables"]?.object ?? [:]
        let present: [JSONObject.Member] = live.properties["Environment"]?.object?["Variables"]?.object?.members ?? []
        let leaving: [JSONObject.Member] = present.filter { wanted[$0.key] == nil && $0.value.string != nil }
        let both: JSONValue = .object(JSONObject(wanted.members + leaving))
        return leaving.isEmpty || both.bytes.count > 4_096 ? nil : .object(["Variables": both])
    }

    private static let codeUnavailable: CallFailure = CallFailure(
        .refused,
        code: CodeProperty.unavailable,
        "The former code of the function cannot be restored: an earlier command has replaced it, or downloading it needs "
            + "lambda:RunFunction. Deploy the code that the function should have."
    )

    private static func key(of spec: ResourceSpec) throws(CallFailure) -> JSONObject {
        ["FunctionName": .string(try spec.text("FunctionName"))]
    }

    private static func digest(in properties: JSONObject) -> String? {
        properties["Code"]?.object?[CodeProperty.digestField]?.string
    }

    private static func architectures(in properties: JSONObject) -> JSONValue {
        properties["Architectures"].flatMap { $0.isBlank ? nil : $0 } ?? .array(["x86_64"])
    }

    private static func reserve(_ wanted: JSONObject, at site: ResourceSite) throws(CallFailure) {
        try site.caller.perform(.lambda, "PutFunctionConcurrency", wanted.selecting(["FunctionName", concurrency]))
    }

    private static func identity(of configuration: JSONObject) throws(CallFailure) -> ResourceIdentity {
        var attributes: JSONObject = ["Arn": .string(try configuration.requiredText("FunctionArn"))]
        for member in configuration["SnapStart"]?.object?.members ?? [] {
            attributes["SnapStartResponse.\(member.key)"] = member.value
        }
        return ResourceIdentity(reference: try configuration.requiredText("FunctionName"), attributes: attributes)
    }

    /// With the defaults that a schema cannot state.
    private static func comparable(_ properties: JSONObject) -> JSONObject {
        var result: JSONObject = properties
        var logging: JSONObject = properties["LoggingConfig"]?.object ?? [:]
        if logging["LogGroup"]?.isBlank != false {
            logging["LogGroup"] = .string("/aws/lambda/\(properties["FunctionName"]?.string ?? "")")
        }
        result["LoggingConfig"] = .object(logging)
        result["Architectures"] = architectures(in: properties)
        return result
    }
}
