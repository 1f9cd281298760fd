import EventModel
import SansIO
import TemplateTree

/// Resolves the names by which a SAM template refers to generated resources, such as `Handler.Alias`.
struct ServerlessReferences {
    private var ids: [TextKey: String] = [:]

    mutating func add(_ part: String, of function: String, as id: String) { ids[TextKey("\(function).\(part)")] = id }

    func resolved(in node: TemplateNode) -> TemplateNode {
        guard !ids.isEmpty else { return node }
        switch node.content {
        case .scalar:
            return node
        case .list(let elements):
            return TemplateNode(line: node.line, .list(elements.map { resolved(in: $0) }))
        case .mapping(var members):
            for index in members.indices { members[index].value = resolved(in: members[index].value) }
            if members.count == 1, let argument = argument(of: members[0]) { members[0].value = argument }
            return TemplateNode(line: node.line, .mapping(members))
        }
    }

    /// Nil if the argument stays as it is.
    private func argument(of call: TemplateNode.Member) -> TemplateNode? {
        let nodes: ServerlessNodes = ServerlessNodes(line: call.value.line)
        switch call.key {
        case "Ref":
            return call.value.text.flatMap { ids[TextKey($0)] }.map(nodes.text)
        case "Fn::GetAtt":
            let parts: [TemplateNode] = call.value.list ?? [call.value]
            let texts: [String] = parts.compactMap(\.text)
            guard texts.count == parts.count, let path = resolved(path: texts.joined(separator: ".")), path.count == 2
            else { return nil }
            return nodes.list(path.map(nodes.text))
        case "Fn::Sub":
            if let text = call.value.text { return nodes.text(resolved(substitution: text)) }
            guard let arguments = call.value.list, let text = arguments.first?.text else { return nil }
            return nodes.list([nodes.text(resolved(substitution: text))] + arguments.dropFirst())
        default:
            return nil
        }
    }

    /// The generated id, and the attribute if the path has one.
    private func resolved(path: String) -> [String]? {
        let parts: [String] = path.utf8.split(separator: UInt8(ascii: "."), maxSplits: 2).map {
            String(decoding: $0, as: UTF8.self)
        }
        guard parts.count >= 2, let id = ids[TextKey("\(parts[0]).\(parts[1])")] else { return nil }
        return [id] + parts.dropFirst(2)
    }

    private func resolved(substitution: String) -> String {
        var result: [UInt8] = []
        var start: Int?
        for byte in substitution.utf8 {
            if byte == UInt8(ascii: "}"), let first = start {
                if let path = resolved(path: String(decoding: result[first...], as: UTF8.self)) {
                    result.replaceSubrange(first..., with: Array(path.joined(separator: ".").utf8))
                }
                start = nil
            } else if byte == UInt8(ascii: "{"), result.last == UInt8(ascii: "$") {
                start = result.count + 1
            }
            result.append(byte)
        }
        return String(decoding: result, as: UTF8.self)
    }
}
