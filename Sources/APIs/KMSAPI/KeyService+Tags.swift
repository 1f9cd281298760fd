import AWSWire
import Authorization
import EventModel
import KeyManagement
import ServiceKit

/// The tags of keys, whose fields are `TagKey` and `TagValue`.
extension KeyService {
    private static let tagging: TagDialect = {
        var dialect = TagDialect(tooMany: tooManyTags)
        (dialect.entry, dialect.maximumKeys) = (("TagKey", "TagValue"), ManagedKey.maximumTags)
        dialect.refusal = { fault in
            switch fault {
            case .tooMany: tooManyTags
            case .repeated: AWSError(.invalidTag, "Duplicate tag keys")
            case .reserved: AWSError(.invalidTag, "Tag keys beginning with aws: are reserved.")
            }
        }
        return dialect
    }()
    private static let tooManyTags: AWSError = AWSError(
        .invalidTag,
        "A key can have at most \(ManagedKey.maximumTags) tags."
    )

    var tagOperations: [DeclaredOperation] {
        [
            managing("TagResource", audit: .change("KeyId Tags")) { input throws(AWSError) in
                TagEdit(added: try Self.tags(&input, required: true))
            }
            .addingTags().run(editTags),
            managing("UntagResource", audit: .change("KeyId TagKeys"), decode: Self.tagging.removals).removingTags()
                .run(editTags),
            managing("ListResourceTags", audit: .read, decode: Self.page(defaultLimit: 50)).returning { request in
                request.fields.output("Tags", request.resource.tags, by: \.key) {
                    .object(["TagKey": .string($0.key), "TagValue": .string($0.value)])
                }
            },
        ]
    }

    /// KMS refuses faulty tags before it asks the policies.
    static func tags(_ input: inout ConstraintChecker, required: Bool) throws(AWSError) -> TagList {
        let list = tagging.read(&input, required: required)
        try input.finish()
        try list.check()
        return list
    }

    private func editTags(_ request: Request<ResourceKey, TagEdit>, _ respond: @escaping Respond) {
        change(request.address, respond) { key throws(AWSError) in
            try key.requireNoDeletion(request.address)
            key.tags = request.fields.apply(to: key.tags)
            guard key.tags.count <= ManagedKey.maximumTags else { throw Self.tooManyTags }
        }
    }
}
