import EventModel
import SansIO
import StackCalls
import StackTemplates
import TemplateTree

/// `AWS::Lambda::Version`. A version has no tags, so its description ends with a short form of the mark.
struct FunctionVersionType: CallSequenceType {
    /// Lambda allows 256 characters, of which the mark takes up to 25.
    private static let maximumDescription: Int = 231

    let schema: ResourceSchema = ResourceSchema(
        "AWS::Lambda::Version",
        properties: [
            PropertyRule("FunctionName", isRequired: true, replaces: true), PropertyRule("Description", replaces: true),
            PropertyRule("CodeSha256", replaces: true),
            // Not AWS's. The Serverless transform copies the function's properties here, so that their change publishes a version.
            PropertyRule("FunctionProperties", .any, replaces: true),
            PropertyRule("ProvisionedConcurrencyConfig", .unsupported("your workers run the function")),
            PropertyRule("FunctionScalingConfig", .unsupported("your workers run the function")),
            PropertyRule("RuntimePolicy", .unsupported("the worker's host decides which runtime runs")),
        ],
        attributes: ["Version", "FunctionArn"]
    )

    func prepare(_ properties: StackValue, at site: ResourceSite) throws(TemplateErrors) -> StackValue {
        if let description = properties["Description"],
            description.text?.unicodeScalars.count ?? 0 > Self.maximumDescription
        {
            let text: String = "Description can have \(Self.maximumDescription) characters besides the stack's mark"
            throw TemplateErrors([description.error(text)])
        }
        let named: StackValue = try site.namingFunction(in: properties)
        guard let function = named["FunctionProperties"] else { return named }
        do throws(TemplateError) {
            return named.setting("FunctionProperties", to: try CodeProperty.packing(function, at: site))
        } catch {
            throw TemplateErrors([error])
        }
    }

    func read(_ spec: ResourceSpec, identity: ResourceIdentity?, at site: ResourceSite) throws(CallFailure)
        -> LiveResource?
    {
        guard let function = spec.properties["FunctionName"]?.string else { return nil }
        let found: JSONObject?
        if let number = identity?.attributes["Version"]?.string.flatMap({ Int($0) }) {
            let input: JSONObject = ["FunctionName": .string(function), "Qualifier": .string(String(number))]
            found = try site.caller.callIfPresent(.lambda, "GetFunctionConfiguration", input)
        } else {
            // A version of an earlier state of the function, which a rollback may have retained, is not the wanted one.
            let all: [JSONObject] = try site.versions(ofFunction: function)
            let revision: JSONValue? = all.first { $0["Version"] == "$LATEST" }?["RevisionId"]
            found = all.last { $0["Version"] != "$LATEST" && $0["RevisionId"] == revision && Self.isMarked($0, spec) }
        }
        guard let found else { return nil }
        return LiveResource(
            identity: try Self.identity(of: found),
            mark: Self.isMarked(found, spec) ? .owner(spec.owner) : .absent,
            properties: found.selecting(["FunctionName", "CodeSha256"])
        )
    }

    func create(_ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) -> ResourceIdentity {
        let given: JSONObject = spec.properties.selecting(["FunctionName", "Description", "CodeSha256"])
        var input: JSONObject = try schema.restoringSecrets(in: given, from: [:])
        let description: String = input["Description"]?.string ?? ""
        input["Description"] = .string((description.isEmpty ? "" : "\(description) ") + Self.mark(of: spec))
        var version: JSONObject = try site.caller.call(.lambda, "PublishVersion", input)
        if !Self.isMarked(version, spec) {
            // For an unchanged function, Lambda returns its last version. That is another resource, which may be deleted soon.
            try Self.revise(input.selecting(["FunctionName"]), at: site)
            version = try site.caller.call(.lambda, "PublishVersion", input)
        }
        guard Self.isMarked(version, spec) else {
            throw CallFailure(.conflict, "Somebody else has published a version of the function at the same time.")
        }
        return try Self.identity(of: version)
    }

    func update(_ live: LiveResource, from former: ResourceSpec, to spec: ResourceSpec, at site: ResourceSite)
        throws(CallFailure) -> ResourceIdentity
    {
        live.identity
    }

    func delete(_ live: LiveResource, _ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) {
        // Without its qualifier, this call would delete the whole function.
        let number: String = try live.identity.attributes.requiredText("Version")
        guard Int(number) != nil else { throw CallFailure(.refused, "The version has no number.") }
        let input: JSONObject = ["FunctionName": .string(try spec.text("FunctionName")), "Qualifier": .string(number)]
        try site.caller.callIfPresent(.lambda, "DeleteFunction", input)
    }

    /// A version cannot change.
    func drift(of live: LiveResource, from spec: ResourceSpec) -> [String] { [] }

    /// Gives `$LATEST` a new revision, by changing its description and changing it back.
    private static func revise(_ function: JSONObject, at site: ResourceSite) throws(CallFailure) {
        let latest: JSONObject = try site.caller.call(.lambda, "GetFunctionConfiguration", function)
        let description: String = latest["Description"]?.string ?? ""
        let passing: String = description.isEmpty ? " " : String(description.dropLast())
        for text in [passing, description] {
            var input: JSONObject = function
            input["Description"] = .string(text)
            try site.caller.perform(.lambda, "UpdateFunctionConfiguration", input)
        }
    }

    /// It has the FNV-1a hash of the owner, which alone could fill the description.
    private static func mark(of spec: ResourceSpec) -> String {
        var hash: UInt64 = 0xCBF2_9CE4_8422_2325
        for byte in spec.owner.utf8 { hash = (hash ^ UInt64(byte)) &* 0x0000_0100_0000_01B3 }
        return "[stack \(Hexadecimal.text(hash))]"
    }

    private static func isMarked(_ version: JSONObject, _ spec: ResourceSpec) -> Bool {
        let ending: [UInt8] = Array(mark(of: spec).utf8)
        return (version["Description"]?.string ?? "").utf8.suffix(ending.count).elementsEqual(ending)
    }

    private static func identity(of version: JSONObject) throws(CallFailure) -> ResourceIdentity {
        ResourceIdentity(
            reference: try version.requiredText("FunctionArn"),
            attributes: version.selecting(["Version", "FunctionArn"])
        )
    }
}
