import EventModel
import SansIO
import TemplateTree

/// Expands the functions of a SAM template into ordinary resources, with the logical ids that AWS gives them.
///
/// Resources of SAM's other types stay as they are, so that a plan lists them like any other unsupported type.
package enum ServerlessTransform {
    package struct Expansion: Sendable {
        /// Generated values have the line of their source.
        package var root: TemplateNode
        /// What the expansion has left out.
        package var unsupported: [TemplateError]
    }

    package static let name: String = "AWS::Serverless-2016-10-31"

    package static func expand(_ root: TemplateNode) throws(TemplateErrors) -> Expansion {
        // The reader of the result refuses a template without resources.
        guard let sections = root.members, let resources = root["Resources"]?.members else {
            return Expansion(root: root, unsupported: [])
        }
        let output: ServerlessOutput = ServerlessOutput(conditions: root["Conditions"]?.members ?? [])
        let globals: ServerlessGlobals = ServerlessGlobals(root["Globals"], output: output)
        output.reserve(resources.filter { !isFunction($0.value) })
        for resource in resources where !output.isFull {
            let plain: TemplateNode = withoutConnectors(resource.value, output: output)
            if isFunction(plain) {
                ServerlessFunction(id: resource.key, resource: plain, output: output).expand(globals: globals)
            } else {
                output.keep(resource.key, plain)
            }
        }
        guard output.errors.isEmpty else { throw TemplateErrors(output.errors) }
        let expanded: TemplateNode = TemplateNode(line: root.line, .mapping(assemble(sections, from: output)))
        return Expansion(root: expanded, unsupported: output.unsupported.sorted { ($0.line ?? 0) < ($1.line ?? 0) })
    }

    private static func isFunction(_ resource: TemplateNode) -> Bool {
        resource["Type"]?.text == "AWS::Serverless::Function"
    }

    private static func withoutConnectors(_ resource: TemplateNode, output: ServerlessOutput) -> TemplateNode {
        guard let connectors = resource["Connectors"], let members = resource.members else { return resource }
        output.leaveOut(connectors, "Connectors are not supported. Grant the access with Policies")
        return TemplateNode(line: resource.line, .mapping(members.filter { $0.key != "Connectors" }))
    }

    private static func assemble(_ sections: [TemplateNode.Member], from output: ServerlessOutput)
        -> [TemplateNode.Member]
    {
        var result: [TemplateNode.Member] = sections.filter { $0.key != "Globals" }
        if let first = output.generatedConditions.first, !result.contains(where: { $0.key == "Conditions" }) {
            result.append(.init(key: "Conditions", value: TemplateNode(line: first.value.line, .mapping([]))))
        }
        for index in result.indices {
            let section: TemplateNode = result[index].value
            switch result[index].key {
            case "Resources":
                let resources: TemplateNode = TemplateNode(line: section.line, .mapping(output.resources))
                result[index].value = output.references.resolved(in: resources)
            case "Outputs":
                result[index].value = output.references.resolved(in: section)
            case "Conditions":
                guard let declared = ServerlessNodes.isNull(section) ? [] : section.members else { continue }
                result[index].value.content = .mapping(declared + output.generatedConditions)
            default:
                continue
            }
        }
        return result
    }
}
