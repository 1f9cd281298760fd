import SansIO
import TemplateTree

/// The defaults of all functions. Mappings are merged, lists are joined, and otherwise a function's own value wins.
struct ServerlessGlobals {
    private let defaults: [TemplateNode.Member]
    private let output: ServerlessOutput

    init(_ section: TemplateNode?, output: ServerlessOutput) {
        self.output = output
        let defaults: [TemplateNode.Member]? = ServerlessFields.read(section, of: "Globals", output: output) {
            ServerlessFields.members(of: $0.take("Function"), "Globals.Function", output: output)
        }
        self.defaults = defaults ?? []
    }

    /// The properties of a function with its defaults, apart from those that its `IgnoreGlobals` names.
    func properties(of resource: TemplateNode) -> TemplateNode? {
        let own: TemplateNode? = resource["Properties"]
        guard let members = ServerlessFields.members(of: own, "a function's Properties", output: output) else {
            return nil
        }
        output.charge(TemplateNode(line: resource.line, .mapping(defaults)))
        var inherited: [TemplateNode.Member] = defaults(ignoring: resource["IgnoreGlobals"])
        // A function has one architecture, so these lists are not joined.
        if own?["Architectures"] != nil { inherited.removeAll { $0.key == "Architectures" } }
        return TemplateNode(line: resource.line, .mapping(Self.merge(inherited, members)))
    }

    private func defaults(ignoring ignored: TemplateNode?) -> [TemplateNode.Member] {
        guard let ignored, !ServerlessNodes.isNull(ignored) else { return defaults }
        if ignored.text == "*" { return [] }
        let names: Set<TextKey> = Set((ignored.list ?? []).map { TextKey($0.text ?? "") })
        if ignored.list == nil || !names.isSubset(of: defaults.map { TextKey($0.key) }) {
            output.refuse(ignored, "IgnoreGlobals must be \"*\", or a list of properties that Globals.Function has")
        }
        return defaults.filter { !names.contains(TextKey($0.key)) }
    }

    private static func merge(_ inherited: [TemplateNode.Member], _ own: [TemplateNode.Member]) -> [TemplateNode.Member]
    {
        var result: [TemplateNode.Member] = inherited
        var positions: [TextKey: Int] = [:]
        for index in inherited.indices { positions[TextKey(inherited[index].key)] = index }
        for member in own {
            if let index = positions[TextKey(member.key)] {
                result[index].value = merge(value: result[index].value, with: member.value)
            } else {
                result.append(member)
            }
        }
        return result
    }

    private static func merge(value inherited: TemplateNode, with own: TemplateNode) -> TemplateNode {
        if let first = inherited.list, let second = own.list {
            return TemplateNode(line: own.line, .list(first + second))
        }
        guard let first = inherited.members, let second = own.members, !ServerlessNodes.isIntrinsic(inherited),
            !ServerlessNodes.isIntrinsic(own)
        else { return own }
        return TemplateNode(line: own.line, .mapping(merge(first, second)))
    }
}
