import AWSWire
import Authorization
import EventModel
import Functions

/// The tag operations, which serve every resource type of `lambda`.
extension FunctionService {
    func addTagOperations() {
        let path = "/2017-03-31/tags/{Resource}"
        let keys = [WireMember("TagKeys", as: "tagKeys", .list(.text))]
        let bindings = [
            ("ListTags", RESTBinding("GET", path)), ("TagResource", RESTBinding("POST", path, status: 204)),
            ("UntagResource", RESTBinding("DELETE", path, query: keys, status: 204)),
        ]
        for (name, binding) in bindings {
            addChange(name, binding) { [unowned self] call, answer throws(AWSError) in
                let type = call.input["Resource"]?.string.flatMap { ARN($0) }?.resource.prefix { $0 != ":" }
                if let other = parts.first(where: { $0.resourceType[...] == type })?.model.operations[name] {
                    return other.run(call, answer)
                }
                guard type == "function" else { throw .parameter("The ARN names no resource that can have tags.") }
                var call = call
                call.input["FunctionName"] = call.input["Resource"]
                try runOnFunction(name, call, answer)
            }
        }
    }

    private func runOnFunction(_ operation: String, _ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        var checker = ConstraintChecker(call.input)
        guard operation != "ListTags" else {
            let address = try existingFunction(call, operation, &checker)
            return respond(.success(["Tags": Self.json(router.function(address)?.deployment?.tags ?? [])]))
        }
        let adds = operation == "TagResource"
        let added = adds ? try Self.tags(checker.object("Tags", required: true)) : []
        let keys = adds ? added.map(\.key) : checker.strings("TagKeys", required: true, length: 0...200) ?? []
        let context: ConditionValues = adds ? added.requestContext : [("aws:TagKeys", keys)]
        change(try wholeFunction(call, operation, &checker, context: context), respond) {
            edit throws(DeploymentFault) in
            edit.deployment.tags.removeAll { tag in keys.contains { $0.utf8.elementsEqual(tag.key.utf8) } }
            edit.deployment.tags += added
            guard edit.deployment.tags.count <= TagList.maximumTags else { throw .invalid(Self.tooManyTags) }
            return nil
        }
    }

    private static let tooManyTags: String = "Number of tags exceeds resource tag limit."

    /// Reads Lambda's map of tags, with the rules for the lists of other services.
    static func tags(_ map: JSONObject?) throws(AWSError) -> [Tag] {
        let pairs = (map?.members ?? []).prefix(TagList.maximumTags + 1)
        var checker = ConstraintChecker([
            "Tags": .array(pairs.map { .object(["Key": .string($0.key), "Value": $0.value]) })
        ])
        let list = TagList(&checker, tooMany: .parameter(tooManyTags))
        try checker.finish()
        return try list.checked()
    }

    static func json(_ tags: [Tag]) -> JSONValue {
        .object(JSONObject(tags.map { .init(key: $0.key, value: .string($0.value)) }))
    }
}
