import Brokers
import EventModel
import Queues
import Router
import SansIO

struct QueueKind: PieceKind {
    let service: String = "sqs"
    let part: ManagedPart = .queues

    private static let retention: String = "MessageRetentionPeriod"

    func creation(of piece: Piece, at site: EdgeSite) -> Timestamp? {
        site.router.queues.queue(piece.queueKey)?.createdAt
    }

    func steps(to wanted: WantedPiece, from former: Claims, at site: EdgeSite) -> [Step] {
        guard let queue = site.router.queues.queue(wanted.piece.queueKey) else {
            return [Step("CreateQueue", wanted.fields)]
        }
        let (url, attributes) = (url(of: wanted.piece), attributes(of: wanted))
        var changed = JSONObject()
        for name in former.union(wanted.claims).attributes.sorted() where name != "FifoQueue" {
            let value = Self.value(of: name, in: attributes)
            if !isSame(value, Self.value(of: name, in: queue.attributes)) { changed[name] = .string(value) }
        }
        // A shorter retention deletes messages, like a rollback to a template that had the default.
        var shortening: [Step] = []
        if let seconds = changed[Self.retention], attributes.retention < queue.attributes.retention {
            let input: JSONObject = ["QueueUrl": url, "Attributes": .object([Self.retention: seconds])]
            shortening = [
                Step("SetQueueAttributes", input, unlessEmpty: "it keeps its retention while it has messages")
            ]
            changed[Self.retention] = nil
        }
        let (set, removed) = wanted.tagChanges(from: queue.tags, former)
        let tags = JSONObject(set.map { .init(key: $0.key, value: .string($0.value)) })
        let update = Step("SetQueueAttributes", ["QueueUrl": url, "Attributes": .object(changed)])
        let untag = Step("UntagQueue", ["QueueUrl": url, "TagKeys": .array(removed.map(JSONValue.string))])
        let tag = Step("TagQueue", ["QueueUrl": url, "Tags": .object(tags)])
        return (changed.members.isEmpty ? [] : [update]) + (removed.isEmpty ? [] : [untag]) + (set.isEmpty ? [] : [tag])
            + shortening
    }

    func deletion(of piece: Piece) -> Step {
        Step("DeleteQueue", ["QueueUrl": url(of: piece)], unlessEmpty: "it has messages")
    }

    func obstacle(toDeleting piece: Piece, at site: EdgeSite) -> String? {
        let source = site.router.queues.sources(ofDeadLetterQueue: piece.queueKey).first { $0 != piece.queueKey }
        let name = source?.name ?? site.brokers.source(beside: piece) { $0.settings.deadLetterQueue == piece.name }
        return name.map { "it is the dead-letter queue of \($0)" } ?? site.use(of: piece.queueKey.description)
    }

    /// A dead-letter queue comes before the queues that name it.
    func ordered(_ pieces: [WantedPiece]) -> [WantedPiece] {
        var unplaced = Dictionary(pieces.map { ($0.piece.queueKey, $0) }) { first, _ in first }
        return pieces.flatMap { wanted in
            var (chain, key): ([WantedPiece], QueueKey?) = ([], wanted.piece.queueKey)
            while let next = key.flatMap({ unplaced.removeValue(forKey: $0) }) {
                chain.append(next)
                key = attributes(of: next).redrive.flatMap { QueueKey($0.deadLetterTarget) }
            }
            return chain.reversed()
        }
    }

    private func url(of piece: Piece) -> JSONValue { .string("/\(piece.account)/\(piece.name)") }

    private func attributes(of wanted: WantedPiece) -> QueueAttributes {
        QueueAttributes(
            (wanted.fields["Attributes"]?.object?.members ?? []).map {
                let value = $0.value.string ?? $0.value.text
                // SQS takes truth values in any case.
                let isTruth = $0.key != "KmsMasterKeyId" && ["true", "false"].contains(value.lowercased())
                return QueueAttribute($0.key, isTruth ? value.lowercased() : value)
            }
        )
    }

    /// The value, or what restores the default.
    private static func value(of name: String, in attributes: QueueAttributes) -> String {
        attributes.effective(name) ?? (name == "KmsDataKeyReusePeriodSeconds" ? "300" : "")
    }
}
