import SansIO
import TemplateTree

/// A mapping that the transform reads. Members that it does not take are listed as unsupported, so none is dropped silently.
final class ServerlessFields {
    let node: TemplateNode
    private let subject: String
    private let output: ServerlessOutput
    private var rest: [TemplateNode.Member]

    private init(_ node: TemplateNode, subject: String, output: ServerlessOutput) {
        self.node = node
        self.subject = subject
        self.output = output
        rest = (node.members ?? []).filter { !ServerlessNodes.isNull($0.value) }
    }

    /// Gives nil if `node` is missing or no mapping. `subject` names it in messages.
    static func read<Value>(
        _ node: TemplateNode?,
        of subject: String,
        output: ServerlessOutput,
        with body: (ServerlessFields) -> Value?
    ) -> Value? {
        guard let node, members(of: node, subject, output: output) != nil else { return nil }
        let fields: ServerlessFields = ServerlessFields(node, subject: subject, output: output)
        let value: Value? = body(fields)
        for member in fields.rest {
            output.leaveOut(member.value, "\(ServerlessOutput.shown(member.key)) of \(subject) is not supported")
        }
        return value
    }

    /// Refuses anything but a literal mapping, because the transform runs before intrinsic functions are evaluated.
    static func members(of node: TemplateNode?, _ subject: String, output: ServerlessOutput) -> [TemplateNode.Member]? {
        guard let node, !ServerlessNodes.isNull(node) else { return [] }
        guard let members = node.members, !ServerlessNodes.isIntrinsic(node) else {
            output.refuse(node, "SAM needs a mapping for \(subject), without an intrinsic function around it")
            return nil
        }
        return members
    }

    /// An empty value counts as missing.
    func take(_ key: String) -> TemplateNode? {
        guard let index = rest.firstIndex(where: { TextKey($0.key) == TextKey(key) }) else { return nil }
        return rest.remove(at: index).value
    }

    /// Those of the keys, which spaces separate, that are present.
    func take(all keys: String) -> [TemplateNode.Member] {
        keys.split(separator: " ").compactMap { key in
            take(String(key)).map { TemplateNode.Member(key: String(key), value: $0) }
        }
    }

    func require(_ key: String) -> TemplateNode? {
        if let value = take(key) { return value }
        output.refuse(node, "\(key) of \(subject) is missing")
        return nil
    }

    func flag(_ key: String) -> Bool {
        guard let value = take(key) else { return false }
        if value.text != "true", value.text != "false" {
            output.refuse(value, "\(key) of \(subject) must be true or false")
        }
        return value.text == "true"
    }
}
