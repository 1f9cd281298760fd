import AWSWire
import EventModel
import Queues

/// The tag with which CreateQueue makes a pull queue. No later call may suggest that the kind of a queue has changed.
enum PullTag {
    private static let key: String = QueueAttributes.pullTag

    static func asksForPull(_ tags: [Tag]) throws(AWSError) -> Bool {
        guard let value = tags.last(where: { $0.key == key })?.value else { return false }
        guard value == "true" || value == "false" else {
            throw QueueInput.invalid(value, "TagValue", "The tag \(key) must be true or false.")
        }
        return value == "true"
    }

    static func check(adding tags: [Tag], to queue: Queue) throws(AWSError) {
        // A queue of an earlier format can have the tag with any value.
        let new: [Tag] = tags.filter { $0.key == key && !queue.tags.contains($0) }
        guard !new.isEmpty else { return }
        guard try asksForPull(new) == queue.attributes.isPull else { throw unchangeable }
    }

    static func check(removing keys: [String], from queue: Queue) throws(AWSError) {
        if queue.attributes.isPull, keys.contains(key) { throw unchangeable }
    }

    /// A restore gives a queue the tags of its later namesake, which may be of the other kind.
    static func shownTags(of queue: Queue) -> [Tag] {
        let tag = Tag(key: key, value: "true")
        guard queue.attributes.isPull, !queue.tags.contains(tag) else { return queue.tags }
        return queue.tags.filter { $0.key != key } + [tag]
    }

    private static var unchangeable: AWSError {
        QueueInput.invalid(
            key,
            "TagKey",
            "This tag counts only in CreateQueue, and cannot change. Create another queue."
        )
    }
}
