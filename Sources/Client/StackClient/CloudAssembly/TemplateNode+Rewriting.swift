import EventModel
import SansIO
import TemplateTree

extension TemplateNode {
    init(text: String, line: Int) { self.init(line: line, .scalar(.string(text))) }

    /// A mapping of those values that are not nil.
    init(pairs: KeyValuePairs<String, TemplateNode?>, line: Int) {
        self.init(
            line: line,
            .mapping(pairs.compactMap { pair in pair.value.map { Member(key: pair.key, value: $0) } })
        )
    }

    /// Replaces or adds the value at a path of keys, or removes it. The mappings that lead to it must exist.
    mutating func setMember(_ path: [String], to value: TemplateNode?) {
        guard var members = members, let key = path.first else { preconditionFailure("A mapping leads to the value.") }
        let index: Int? = members.firstIndex { TextKey($0.key) == TextKey(key) }
        if let index, path.count > 1 {
            members[index].value.setMember(Array(path.dropFirst()), to: value)
        } else if let index {
            members.replaceSubrange(index...index, with: value.map { [Member(key: key, value: $0)] } ?? [])
        } else {
            precondition(path.count == 1)
            if let value { members.append(Member(key: key, value: value)) }
        }
        content = .mapping(members)
    }

    /// Replaces each call of an intrinsic function for whose argument `replacement` gives a value.
    func replacingCalls(of function: String, with replacement: (TemplateNode) -> TemplateNode?) -> TemplateNode {
        switch content {
        case .scalar:
            return self
        case .list(let elements):
            return TemplateNode(line: line, .list(elements.map { $0.replacingCalls(of: function, with: replacement) }))
        case .mapping(var members):
            if members.count == 1, members[0].key == function, let value = replacement(members[0].value) {
                return value
            }
            for index in members.indices {
                members[index].value = members[index].value.replacingCalls(of: function, with: replacement)
            }
            return TemplateNode(line: line, .mapping(members))
        }
    }
}
