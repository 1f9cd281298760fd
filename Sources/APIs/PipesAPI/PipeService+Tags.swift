import AWSWire
import Authorization
import EventModel
import Pipes
import ServiceHosting
import ServiceKit

extension PipeService {
    var tagOperations: [String: AuthorizedOperation] {
        let path = "/tags/{resourceArn}"
        return [
            "ListTagsForResource": AuthorizedOperation(
                action: "pipes:ListTagsForResource",
                audit: AuditRule(.read),
                rest: RESTBinding("GET", path),
                resource: tagged,
                run: listTags
            ),
            "TagResource": AuthorizedOperation(
                action: "pipes:TagResource",
                audit: AuditRule(.change, "resourceArn tags"),
                rest: RESTBinding("POST", path),
                conditions: { call throws(AWSError) in try Self.tags(call, "tags").requestContext },
                resource: tagged,
                run: tag
            ),
            "UntagResource": AuthorizedOperation(
                action: "pipes:UntagResource",
                audit: AuditRule(.change, "resourceArn tagKeys"),
                rest: RESTBinding("DELETE", path, query: [WireMember("tagKeys", .list(.text))]),
                conditions: { call throws(AWSError) in [("aws:TagKeys", try Self.tagKeys(call))] },
                resource: tagged,
                run: untag
            ),
        ]
    }

    private func tagged(_ call: APICall) throws(AWSError) -> Resolved<ResourceKey> {
        var input = ConstraintChecker(call.input)
        let text = input.string("resourceArn", required: true, length: 1...1_600) ?? ""
        try input.finish()
        guard let key = ARN(text).flatMap(ResourceKey.init(pipe:)), key.region == call.region else {
            throw .validation("\(text) is not the ARN of a pipe in \(call.region).")
        }
        return pipes.resolve(key)
    }

    private func listTags(_ key: ResourceKey, _ call: APICall, respond: @escaping Respond) throws(AWSError) {
        guard let pipe = pipes.table[key] else { throw .missingPipe(key) }
        respond(.success(["tags": Self.map(of: pipe.tags)]))
    }

    private func tag(_ key: ResourceKey, _ call: APICall, respond: @escaping Respond) throws(AWSError) {
        changeTags(of: key, adding: try Self.tags(call, "tags", required: true), removing: [], respond)
    }

    private func untag(_ key: ResourceKey, _ call: APICall, respond: @escaping Respond) throws(AWSError) {
        changeTags(of: key, adding: [], removing: try Self.tagKeys(call), respond)
    }

    private func changeTags(
        of key: ResourceKey,
        adding added: [Tag],
        removing removed: [String],
        _ respond: @escaping Respond
    ) {
        let respondEmpty: Respond = { respond($0.map { _ in [:] }) }
        modify(key, respondEmpty) { $0.tags = $0.tags.merging(added, removing: removed) }
    }

    /// Reads a map of tags by the rules for lists of tags.
    static func tags(_ call: APICall, _ field: String, required: Bool = false) throws(AWSError) -> [Tag] {
        var input = ConstraintChecker(call.input)
        let members = input.object(field, required: required)?.members.prefix(Pipe.maximumTags + 1) ?? []
        try input.finish()
        var list = ConstraintChecker([
            "Tags": .array(members.map { .object(["Key": .string($0.key), "Value": $0.value]) })
        ])
        let tags = TagList(&list, tooMany: .tooManyPipeTags)
        try list.finish()
        return try tags.checked()
    }

    private static func tagKeys(_ call: APICall) throws(AWSError) -> [String] {
        var input = ConstraintChecker(call.input)
        let keys = input.strings("tagKeys", length: 0...50, element: 1...128) ?? []
        try input.finish()
        return keys
    }

    static func map(of tags: [Tag]) -> JSONValue {
        .object(JSONObject(tags.map { JSONObject.Member(key: $0.key, value: .string($0.value)) }))
    }
}
