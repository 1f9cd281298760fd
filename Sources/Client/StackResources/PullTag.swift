import EventModel
import SansIO
import StackCalls
import StackTemplates
import TemplateTree

/// The tag that makes a pull queue. It counts only in CreateQueue, so a change of it replaces the queue.
enum PullTag {
    static let key: String = "busbar:pull"
    /// Plans compare whole properties, so `prepared` repeats the tag as a property of this name.
    static let path: String = "Tags." + key

    static func isSet(in tags: [Tag]) -> Bool { tags.contains(Tag(key: key, value: "true")) }

    static func isSet(in properties: StackValue) -> Bool { entry(in: properties)?["Value"]?.text == "true" }

    static func errors(in properties: StackValue) -> [TemplateError] {
        guard let entry = entry(in: properties) else { return [] }
        let value: StackValue? = entry["Value"]
        if value?.isKnown == false || ["true", "false"].contains(value?.publicText ?? "") { return [] }
        return [entry.error("the tag \(key) must be true or false, and cannot be a secret")]
    }

    /// The value `false` is left out. It says no more than its absence, and an existing queue could not get it.
    static func prepared(_ properties: StackValue) -> StackValue {
        guard let entry = entry(in: properties), var tags = properties["Tags"] else { return properties }
        guard entry["Value"]?.text == "false" else { return properties.setting(path, to: entry["Value"]) }
        tags.content = .list(tags.children.filter { $0 != entry })
        return properties.setting("Tags", to: tags.children.isEmpty ? nil : tags)
    }

    private static func entry(in properties: StackValue) -> StackValue? {
        properties["Tags"]?.list?.first { $0["Key"]?.text == key }
    }
}

extension ResourceSite {
    /// The tag does not prove it, because a node without pull queues stores it like any other.
    func isPullQueue(at url: String) throws(CallFailure) -> Bool {
        let input: JSONObject = ["QueueUrl": .string(url), "AttributeNames": .array(["QueueArn"])]
        return try caller.callIfPresent(.sqs, "GetQueueAttributes", input)?["IsPull"]?.bool == true
    }
}
