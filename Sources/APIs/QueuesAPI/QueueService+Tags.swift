import AWSWire
import EventModel
import Queues

/// The tags of queues (spec: control §3.2, §3.5).
extension QueueService {
    var tagOperations: [DeclaredOperation] {
        let tag = AWSOperation("TagQueue", on: byURL, audit: .change("QueueUrl Tags{}"), input: [.tags("Tags")]) {
            checker throws(AWSError) -> TagEdit in
            let input = QueueInput(checker)
            guard let pairs = try input.pairs("Tags") else { throw QueueInput.missing("Tags") }
            return TagEdit(added: Self.tagList(pairs, of: QueueURL.name(in: try input.required("QueueUrl"))))
        }
        let keys = WireMember("TagKeys", as: "TagKey", .list(.text))
        let untag = AWSOperation("UntagQueue", on: byURL, audit: .change("QueueUrl TagKeys"), input: [keys]) {
            input throws(AWSError) -> TagEdit in
            guard let keys = try QueueInput(input).strings("TagKeys") else { throw QueueInput.missing("TagKeys") }
            guard keys.count <= 1_000 else {
                throw AWSError(.invalidParameterValue, "A call can remove at most 1000 tag keys.")
            }
            return TagEdit(removed: keys)
        }
        return [
            tag.existing().addingTags().run(tagQueue),
            untag.existing().removingTags().run(untagQueue),
            AWSOperation("ListQueueTags", on: byURL, audit: .read, output: [.tags("Tags")]).existing()
                .returning { request throws(AWSError) in
                    let queue = try request.queue
                    let tags: [Tag] = PullTag.shownTags(of: queue)
                    return tags.isEmpty ? [:] : ["Tags": Self.tagDialect(of: queue.key.name).json(tags)]
                },
        ]
    }

    private func tagQueue(_ request: QueueRequest<TagEdit>, _ reply: @escaping Respond) throws(AWSError) {
        let key = try request.queue.key
        try Self.checkLengths(of: request.fields.added)
        try PullTag.check(adding: request.fields.added, to: request.queue)
        driver.tag(key, request.fields.added) { Self.answer($0, queue: key.name, reply) { .success(nil) } }
    }

    private func untagQueue(_ request: QueueRequest<TagEdit>, _ reply: @escaping Respond) throws(AWSError) {
        let key = try request.queue.key
        try PullTag.check(removing: request.fields.removed, from: request.queue)
        driver.untag(key, request.fields.removed) { Self.answer($0, queue: key.name, reply) { .success(nil) } }
    }

    /// The error for too many tags names the queue.
    private static func tagDialect(of queue: String) -> TagDialect {
        let tooMany = error(.tooManyTags(limit: TagList.maximumTags), queue: queue)
        var dialect = TagDialect(tooMany: tooMany)
        dialect.entry = nil
        dialect.refusal = { fault in
            switch fault {
            case .tooMany: tooMany
            case .repeated: nil
            case .reserved(let key): QueueInput.invalid(key, "TagKey", "Keys that begin with aws: are reserved.")
            }
        }
        return dialect
    }

    static func tagList(_ pairs: [(key: String, value: String)], of queue: String) -> TagList {
        tagDialect(of: queue).list(of: pairs.map { Tag(key: $0.key, value: $0.value) })
    }

    static func checkLengths(of tags: [Tag]) throws(AWSError) {
        for tag in tags {
            guard (1...128).contains(tag.key.utf16.count) else {
                throw QueueInput.invalid(tag.key, "TagKey", "Must be between 1 and 128 characters in length.")
            }
            guard tag.value.utf16.count <= 256 else {
                throw QueueInput.invalid(tag.value, "TagValue", "Must be at most 256 characters in length.")
            }
        }
    }
}
