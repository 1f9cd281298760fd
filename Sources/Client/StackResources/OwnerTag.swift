import EventModel
import SansIO
import StackTemplates
import TemplateTree

/// The tag that marks a resource as that of one logical id in one stack.
package enum OwnerTag {
    package static let key: String = "busbar:stack"
    /// The tags that a resource can have besides this one.
    package static let maximumOtherTags: Int = 49

    package static func mark(in tags: [Tag]) -> LiveResource.Mark {
        tags.first { TextKey($0.key) == TextKey(key) }.map { .owner($0.value) } ?? .absent
    }

    package static func adding(_ owner: String, to tags: [Tag]) -> [Tag] {
        tags.merging([Tag(key: key, value: owner)])
    }

    package static func removed(from tags: [Tag]) -> [Tag] { tags.merging([], removing: [key]) }
}

extension ResourceSpec {
    package var tags: [Tag] { TagForm.tags(inTemplate: properties["Tags"]) }

    package var markedTags: [Tag] { OwnerTag.adding(owner, to: tags) }
}

extension LiveResource {
    /// Without the mark.
    package var tags: [Tag] { TagForm.tags(inTemplate: properties["Tags"]) }
}

extension ResourceSchema {
    /// How a template writes the tags; nil if the type has none.
    private var tagForm: TagForm? {
        switch self["Tags"]?.shape {
        case .list: .list
        case .map: .map
        default: nil
        }
    }

    /// The properties of a resource with its tags, except the mark.
    package func showing(_ tags: [Tag], in properties: JSONObject) -> JSONObject {
        let shown: [Tag] = OwnerTag.removed(from: tags)
        var result: JSONObject = properties
        result["Tags"] = shown.isEmpty ? nil : tagForm?.json(shown)
        return result
    }

    /// Adds the tags of a stack to the properties of a resource, whose own tags take precedence.
    package func adding(_ tags: [Tag], to properties: StackValue) -> StackValue {
        guard let form = tagForm, !tags.isEmpty else { return properties }
        let base: StackValue = properties.isNull ? StackValue(line: properties.line, .mapping([])) : properties
        let taken: Set<TextKey> = Set(Self.tagKeys(in: base).compactMap { $0.text.map { TextKey($0) } })
        let added: StackValue = StackValue(form.json(tags.filter { !taken.contains(TextKey($0.key)) }), line: base.line)
        guard var own = base["Tags"], !own.isNull else { return base.setting("Tags", to: added) }
        if let list = own.list, let more = added.list { own.content = .list(list + more) }
        if let members = own.members, let more = added.members { own.content = .mapping(members + more) }
        return base.setting("Tags", to: own)
    }

    func tagErrors(in properties: StackValue) -> [TemplateError] {
        guard tagForm != nil, let tags = properties["Tags"] else { return [] }
        var errors: [TemplateError] = tags.list?.flatMap { $0.secrecyErrors(in: ["Key"]) } ?? []
        if tags.children.count > OwnerTag.maximumOtherTags {
            errors.append(tags.error("a resource can have \(OwnerTag.maximumOtherTags) tags besides \(OwnerTag.key)"))
        }
        var seen: Set<TextKey> = []
        for key in Self.tagKeys(in: properties) {
            guard let text = key.text else { continue }
            if text == OwnerTag.key { errors.append(key.error("the tag \(OwnerTag.key) is set by the stack itself")) }
            if !seen.insert(TextKey(text)).inserted { errors.append(key.error("two tags have the same key")) }
        }
        return errors
    }

    private static func tagKeys(in properties: StackValue) -> [StackValue] {
        if let list = properties["Tags"]?.list { return list.compactMap { $0["Key"] } }
        return properties["Tags"]?.members?.map { StackValue(.string($0.key), line: $0.value.line) } ?? []
    }
}
