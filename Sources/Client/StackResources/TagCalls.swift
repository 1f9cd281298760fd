import EventModel
import SansIO
import StackCalls

/// How tags are written in JSON.
package enum TagForm: Sendable {
    /// An object with a member for each tag.
    case map
    /// A list of objects with two fields.
    case pairs(key: String, value: String)

    package static let list: TagForm = .pairs(key: "Key", value: "Value")

    /// A secret value, which is null, is taken from the tag of that key in `known`.
    package func tags(in json: JSONValue?, secretsFrom known: [Tag] = []) -> [Tag] {
        func tag(_ key: String, _ value: JSONValue?) -> Tag {
            let kept: Tag? = value?.isNull == true ? known.first { TextKey($0.key) == TextKey(key) } : nil
            return kept ?? Tag(key: key, value: value?.spelling ?? "")
        }
        switch self {
        case .map:
            return (json?.object?.members ?? []).map { tag($0.key, $0.value) }
        case .pairs(let key, let value):
            return (json?.array ?? []).compactMap { pair in
                pair.object?[key]?.spelling.map { tag($0, pair.object?[value]) }
            }
        }
    }

    package func json(_ tags: [Tag]) -> JSONValue {
        switch self {
        case .map: .object(JSONObject(tags.map { JSONObject.Member(key: $0.key, value: .string($0.value)) }))
        case .pairs(let key, let value): .array(tags.map { .object([key: .string($0.key), value: .string($0.value)]) })
        }
    }

    static func keysOfSecrets(inTemplate json: JSONValue?) -> [String] {
        if let map = json?.object { return map.members.filter(\.value.isNull).map(\.key) }
        return (json?.array ?? []).compactMap(\.object).compactMap {
            $0["Value"]?.isNull == true ? $0["Key"]?.string : nil
        }
    }

    /// Reads the property `Tags` in either form.
    static func tags(inTemplate json: JSONValue?, secretsFrom known: [Tag] = []) -> [Tag] {
        (json?.object == nil ? TagForm.list : TagForm.map).tags(in: json, secretsFrom: known)
    }
}

/// The operations of a service on tags, and their fields.
package struct TagCalls: Sendable {
    private static let maximumTags: Int = 50

    package var service: StackService
    package var resourceField: String
    package var form: TagForm
    package var listing: String = "ListTagsForResource"
    package var adding: String = "TagResource"
    package var removing: String = "UntagResource"
    package var listedField: String = "Tags"
    package var addedField: String = "Tags"
    package var keysField: String = "TagKeys"
    /// Only for tags in a list.
    package var paging: Paging?

    package init(_ service: StackService, resourceField: String, form: TagForm) {
        self.service = service
        self.resourceField = resourceField
        self.form = form
    }

    /// All tags of a resource, with the mark.
    package func read(_ resource: String, at site: ResourceSite) throws(CallFailure) -> [Tag] {
        let input: JSONObject = [resourceField: .string(resource)]
        guard let paging else { return form.tags(in: try site.caller.call(service, listing, input)[listedField]) }
        return form.tags(in: .array(try site.caller.list(service, listing, input, items: listedField, paging: paging)))
    }

    /// Sets the tags of `spec`, and removes those that only `former` has. The tags of others stay.
    package func update(
        _ resource: String,
        live: LiveResource,
        from former: ResourceSpec,
        to spec: ResourceSpec,
        at site: ResourceSite
    ) throws(CallFailure) {
        let present: [Tag] = live.tags
        let wanted: [Tag] = TagForm.tags(inTemplate: spec.properties["Tags"], secretsFrom: present)
        // IAM ignores the case of keys, so removing the former spelling would remove the new one.
        let respelled: [String] = service == .iam ? former.tags.map(\.key).filter(wanted.map(\.key).hasIAMName) : []
        let removed: [JSONValue] = former.tags.merging([], removing: wanted.map(\.key) + respelled).map {
            .string($0.key)
        }
        // A secret value can only be kept. The rollback that finds its tag gone reports that.
        let secret: [String] = TagForm.keysOfSecrets(inTemplate: spec.properties["Tags"])
        var added: [Tag] = wanted.filter { !present.contains($0) }.merging([], removing: secret)
        if live.mark != .impossible, live.mark != .owner(spec.owner) { added = OwnerTag.adding(spec.owner, to: added) }
        func remove() throws(CallFailure) {
            guard !removed.isEmpty else { return }
            try site.caller.perform(service, removing, [resourceField: .string(resource), keysField: .array(removed)])
        }
        // A Deny may test a former tag or a new one, so there is no moment with neither. The mark takes one place.
        let removesFirst: Bool = site.acceptsGaps && present.merging(added, removing: []).count >= Self.maximumTags
        if removesFirst { try remove() }
        if !added.isEmpty {
            try site.caller.perform(service, adding, [resourceField: .string(resource), addedField: form.json(added)])
        }
        if !removesFirst { try remove() }
    }
}
