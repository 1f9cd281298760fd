import EventModel
import IAM
import ServiceKit

/// The three tag operations of a kind of entity.
enum TagOperations {
    static func all<Entity: TaggedRecord>(
        _ noun: String,
        find: @escaping (IAMRequest) throws(IAMError) -> Entity,
        save: @escaping (Entity, IAMTransaction) throws(IAMError) -> Void
    ) -> [String: IAMOperation] {
        let edit = IAMOperation.change { request, change throws(IAMError) in
            var entity = try find(request)
            let isRemoval = request.operation.hasPrefix("Untag")
            let added = isRemoval ? [] : try request.tags()
            let replaced = Set((isRemoval ? try request.tagKeys() : added.map(\.key)).map { $0.lowercased() })
            entity.tags = entity.tags.filter { !replaced.contains($0.key.lowercased()) } + added
            try save(entity, change)
        }
        let list = IAMOperation.read { request throws(IAMError) in
            try request.page().list("Tags", find(request).tags, by: \.key, show: JSONValue.tag)
        }
        return ["Tag\(noun)": edit, "Untag\(noun)": edit, "List\(noun)Tags": list]
    }
}
