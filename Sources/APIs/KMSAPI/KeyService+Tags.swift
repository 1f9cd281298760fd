import AWSWire
import Authorization
import EventModel
import KeyManagement
import SansIO
import ServiceHosting
import ServiceKit

/// The tags of keys, whose fields are `TagKey` and `TagValue`.
extension KeyService {
    func tag(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        let added = try tags(in: call, required: true)
        let address = try ownKey(for: "TagResource", call, context: added.requestContext).address
        change(address, respond) { key throws(AWSError) in
            try key.requireNoDeletion(address)
            key.tags = key.tags.merging(added)
            guard key.tags.count <= ManagedKey.maximumTags else {
                throw AWSError(.limitExceeded, "A key can have at most \(ManagedKey.maximumTags) tags.")
            }
        }
    }

    func untag(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        var input = ConstraintChecker(call.input)
        let names = input.strings("TagKeys", required: true, length: 0...ManagedKey.maximumTags, element: 1...128) ?? []
        try input.finish()
        let address = try ownKey(for: "UntagResource", call, context: [("aws:TagKeys", names)]).address
        change(address, respond) { key throws(AWSError) in
            try key.requireNoDeletion(address)
            key.tags = key.tags.merging([], removing: names)
        }
    }

    func listTags(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        let page = try KeyPage(call, defaultLimit: 50)
        let tags = try ownKey(for: "ListResourceTags", call).key.tags
        let names = tags.map(\.key).sorted { $0.utf8.lexicographicallyPrecedes($1.utf8) }
        let output = page.output("Tags", names) { name in
            let value = tags.first { $0.key.utf8.elementsEqual(name.utf8) }?.value ?? ""
            return .object(["TagKey": .string(name), "TagValue": .string(value)])
        }
        respond(.success(output))
    }

    func tags(in call: APICall, required: Bool) throws(AWSError) -> [Tag] {
        var input = ConstraintChecker(call.input)
        let elements = input.list("Tags", required: required, length: 0...ManagedKey.maximumTags) ?? []
        var tags: [Tag] = []
        input.objects(elements.prefix(ManagedKey.maximumTags), of: "Tags") { input in
            let key = input.string("TagKey", required: true, length: 1...128) ?? ""
            tags.append(Tag(key: key, value: input.string("TagValue", required: true, length: 0...256) ?? ""))
        }
        try input.finish()
        let names = tags.map { $0.key.lowercased() }
        guard Set(names).count == tags.count else { throw AWSError(.invalidTag, "Duplicate tag keys") }
        guard !names.contains(where: { $0.hasPrefix("aws:") }) else {
            throw AWSError(.invalidTag, "Tag keys beginning with aws: are reserved.")
        }
        return tags
    }
}
