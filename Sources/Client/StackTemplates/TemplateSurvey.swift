import SansIO
import TemplateTree

/// Bounds the size and depth of a tree before anything recurses into it, and finds keys that occur twice.
///
/// It stops at the limit, so a tree whose parts are shared, as with YAML's aliases, takes no longer than another one.
struct TemplateSurvey {
    private var bytes: Int = 0
    private var mistakes: Mistakes = Mistakes()

    /// The size is about that of the template as JSON without spaces.
    static func check(_ root: TemplateNode, maximumBytes: Int, subject: String) throws(TemplateErrors) {
        var survey: TemplateSurvey = TemplateSurvey()
        var levels: [ArraySlice<TemplateNode>] = [[root]]
        while !levels.isEmpty {
            guard let node = levels[levels.count - 1].popFirst() else {
                levels.removeLast()
                continue
            }
            guard levels.count <= StackTemplate.maximumDepth else {
                let limit: Int = StackTemplate.maximumDepth
                throw TemplateErrors([node.error("\(subject) is nested more than \(limit) levels deep")])
            }
            survey.visit(node)
            guard survey.bytes <= maximumBytes else {
                let message: String =
                    "\(subject) is larger than \(maximumBytes >> 20) MiB; split it into several stacks"
                throw TemplateErrors([TemplateError(line: nil, message)])
            }
            let children: [TemplateNode] = node.children
            if !children.isEmpty { levels.append(children[...]) }
        }
        try survey.mistakes.check()
    }

    private mutating func visit(_ node: TemplateNode) {
        bytes += 3 + (node.text?.utf8.count ?? 0)
        guard let members = node.members else { return }
        for member in members { bytes += member.key.utf8.count + 3 }
        guard members.count > 1 else { return }
        var keys: Set<TextKey> = []
        for member in members where !keys.insert(TextKey(member.key)).inserted {
            mistakes.add(member.value, "the key \(Mistakes.quote(member.key)) occurs twice")
        }
    }
}
