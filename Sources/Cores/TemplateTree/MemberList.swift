import SansIO

/// The members of a mapping that is being read. It refuses a repeated key, which would silently replace a resource or a value.
package struct MemberList {
    package private(set) var members: [TemplateNode.Member] = []
    private var lines: [TextKey: Int] = [:]

    package init() {}

    package func contains(_ key: String) -> Bool { lines[TextKey(key)] != nil }

    package mutating func append(_ key: String, _ value: TemplateNode) throws(TemplateError) {
        if let first = lines.updateValue(value.line, forKey: TextKey(key)) {
            throw value.error("this key stands twice (first on line \(first)): rename or remove one")
        }
        members.append(TemplateNode.Member(key: key, value: value))
    }
}
