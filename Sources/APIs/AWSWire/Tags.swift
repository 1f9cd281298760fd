import Authorization
import EventModel
import SansIO

/// How a service writes tags, and its errors for them (spec: control §3.2, §3.5).
package struct TagDialect: Sendable {
    package enum Fault: Sendable {
        case tooMany
        /// Two keys differ at most in case.
        case repeated
        /// A key begins with `aws:`, in any case.
        case reserved(key: String)
    }

    /// The most tags of one resource.
    package var maximumTags: Int = TagList.maximumTags
    /// The field of the tags.
    package var field: String = "Tags"
    /// The field of the keys to remove.
    package var keysField: String = "TagKeys"
    /// The most keys that the service model lets a call remove. Without such a limit, it is that of the tags of a resource.
    package var maximumKeys: Int?
    package var removedKeyLength: ClosedRange<Int>? = 1...128
    /// The fields of each tag in a list; nil if the tags are a map.
    package var entry: (key: String, value: String)? = ("Key", "Value")
    /// The error for a fault; nil if the service accepts such tags.
    package var refusal: @Sendable (Fault) -> AWSError?

    /// The dialect of EventBridge, with the service's error for too many tags.
    package init(tooMany: AWSError) {
        refusal = { fault in
            switch fault {
            case .tooMany: tooMany
            case .repeated: .validation("Invalid parameter: Duplicated keys are not allowed.")
            case .reserved(let key) where !key.utf8.starts(with: "aws:".utf8): nil
            case .reserved: .validation("Invalid parameter: Tag keys beginning with aws: are reserved.")
            }
        }
    }

    /// Reads the tags of a request, from `field` if it is not the usual one.
    package func read(_ input: inout ConstraintChecker, field: String? = nil, required: Bool = false) -> TagList {
        let (field, (key, value)) = (field ?? self.field, entry ?? ("Key", "Value"))
        let elements: [JSONValue] =
            entry != nil
            ? input.list(field, required: required) ?? []
            : (input.object(field, required: required)?.members ?? []).prefix(maximumTags + 1).map {
                .object([key: .string($0.key), value: $0.value])
            }
        guard elements.count <= maximumTags else { return TagList(fault: refusal(.tooMany)) }
        var tags: [Tag] = []
        input.objects(elements[...], of: field) { input in
            let name = input.string(key, required: true, length: 1...128) ?? ""
            tags.append(Tag(key: name, value: input.string(value, required: true, length: 0...256) ?? ""))
        }
        return list(of: tags)
    }

    /// The list of tags that were read in another way.
    package func list(of tags: [Tag]) -> TagList {
        guard tags.count <= maximumTags else { return TagList(fault: refusal(.tooMany)) }
        var seen: Set<TextKey> = []
        let faults = tags.compactMap { tag -> AWSError? in
            let folded: TextKey = TextKey(tag.key.lowercased())
            if !seen.insert(folded).inserted, let error = refusal(.repeated) { return error }
            return folded.text.hasBytePrefix("aws:") ? refusal(.reserved(key: tag.key)) : nil
        }
        return TagList(tags: tags, fault: faults.first)
    }

    /// Tags as responses show them.
    package func json(_ tags: [Tag]) -> JSONValue {
        guard let entry else { return .object(JSONObject(tags.map { .init(key: $0.key, value: .string($0.value)) })) }
        return .array(tags.map { .object([entry.key: .string($0.key), entry.value: .string($0.value)]) })
    }

    /// Reads the fields of the operation that adds tags.
    package func additions(_ input: inout ConstraintChecker) -> TagEdit { TagEdit(added: read(&input, required: true)) }

    /// Reads the fields of the operation that removes tags.
    package func removals(_ input: inout ConstraintChecker) throws(AWSError) -> TagEdit {
        let length = maximumKeys.map { 0...$0 } ?? ConstraintChecker.defaultListLength
        let keys = input.strings(keysField, required: true, length: length, element: removedKeyLength) ?? []
        try input.finish()
        if maximumKeys == nil, keys.count > maximumTags, let error = refusal(.tooMany) { throw error }
        return TagEdit(removed: keys)
    }
}

/// The tags of a request.
package struct TagList: Sendable {
    /// The most tags of one resource in most services.
    package static let maximumTags: Int = 50
    package static let conditionKeys: [String] = ["aws:RequestTag/", "aws:TagKeys"]

    package fileprivate(set) var tags: [Tag] = []
    /// What the service model cannot express. It is reported after authorization.
    fileprivate var fault: AWSError?

    package var conditions: ConditionValues {
        tags.isEmpty ? [] : tags.map { ("aws:RequestTag/\($0.key)", [$0.value]) } + [("aws:TagKeys", tags.map(\.key))]
    }

    package func check() throws(AWSError) { if let fault { throw fault } }
}

/// What an operation does to the tags of a resource.
package struct TagEdit: Sendable {
    fileprivate var list: TagList
    package let removed: [String]
    package var added: [Tag] { list.tags }

    package init(added: TagList? = nil, removed: [String] = []) { (list, self.removed) = (added ?? TagList(), removed) }

    package func apply(to tags: [Tag]) -> [Tag] { tags.merging(added, removing: removed) }
}

extension AWSOperation where Fields == TagEdit {
    /// Shows policies the tags that the operation adds.
    package func addingTags() -> Self {
        conditions(TagList.conditionKeys) { $0.fields.list.conditions }
            .checking { request throws(AWSError) in try request.fields.list.check() }
    }

    /// Shows policies the keys that the operation removes.
    package func removingTags() -> Self { conditions(["aws:TagKeys"]) { [("aws:TagKeys", $0.fields.removed)] } }
}
