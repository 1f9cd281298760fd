import EventModel

/// Reads `Tags` of a request (spec: control §3.2, §3.5).
package struct TagList: Sendable {
    package private(set) var tags: [Tag] = []
    private var isTooLong = false
    private let tooMany: AWSError
    /// Tags of one resource (spec: control §3.5).
    package static let maximumTags = 50

    package init(
        _ checker: inout ConstraintChecker,
        required: Bool = false,
        tooMany: AWSError
    ) {
        self.tooMany = tooMany
        guard let elements = checker.list("Tags", required: required) else { return }
        guard elements.count <= Self.maximumTags else {
            isTooLong = true
            return
        }
        checker.objects(elements[...], of: "Tags") { checker in
            let key = checker.string("Key", required: true, length: 1...128) ?? ""
            let value = checker.string("Value", required: true, length: 0...256) ?? ""
            tags.append(Tag(key: key, value: value))
        }
    }

    /// The tags, after the rules that the model does not state.
    package func checked() throws(AWSError) -> [Tag] {
        guard !isTooLong else { throw tooMany }
        var seen: Set<[UInt8]> = []
        for tag in tags {
            // Condition keys do not tell cases apart, so two such keys in one request would hide each other from policies.
            guard seen.insert(Array(tag.key.lowercased().utf8)).inserted else {
                throw .validation("Invalid parameter: Duplicated keys are not allowed.")
            }
            guard !tag.key.utf8.starts(with: "aws:".utf8) else {
                throw .validation("Invalid parameter: Tag keys beginning with aws: are reserved.")
            }
        }
        return tags
    }
}
