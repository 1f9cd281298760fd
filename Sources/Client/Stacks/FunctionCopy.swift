import StackTemplates
import TemplateTree

/// The copy of a function's properties in the version that SAM generates for it. What is skipped of the function is skipped of the
/// copy too. Otherwise the version would claim code that the function does not have yet, and not be published when it does.
struct FunctionCopy {
    static let property: String = "FunctionProperties"
    private static let functionType: String = "AWS::Lambda::Function"

    private let function: String
    private let version: TemplateNode

    init?(in resource: TemplateResource) {
        guard resource.properties[Self.property] != nil,
            let function = resource.properties["FunctionName"]?["Ref"]?.text
        else { return nil }
        self.function = function
        version = resource.properties
    }

    func isSkipped(by skips: inout Skips) -> Bool { skips.coversResource(function, type: Self.functionType) }

    /// The properties of the version.
    func pruned(by skips: inout Skips) -> TemplateNode {
        var members: [TemplateNode.Member] = version.members ?? []
        for index in members.indices where members[index].key == Self.property {
            _ = skips.prune(&members[index].value, of: function, type: Self.functionType)
        }
        return TemplateNode(line: version.line, .mapping(members))
    }
}
