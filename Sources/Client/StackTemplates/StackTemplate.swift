import EventModel
import SansIO
import TemplateTree

/// A CloudFormation or SAM template whose structure is checked (spec: stacks §1).
package struct StackTemplate: Sendable {
    package static let maximumBytes: Int = 1 << 20
    package static let maximumDepth: Int = 64
    package static let maximumResources: Int = 500
    /// Of parameters, mappings and outputs.
    static let maximumEntries: Int = 200
    private static let maximumExpandedBytes: Int = 4 << 20
    private static let serverless: String = ServerlessTransform.name
    private static let sectionNames: [String] = [
        "AWSTemplateFormatVersion", "Conditions", "Description", "Globals", "Hooks", "Mappings", "Metadata", "Outputs",
        "Parameters", "Resources", "Rules", "Transform",
    ]

    package let description: String?
    let sections: TemplateSections

    package var parameters: [Parameter] { sections.parameters }

    package init(_ root: TemplateNode) throws(TemplateErrors) {
        try TemplateSurvey.check(root, maximumBytes: Self.maximumBytes, subject: "the template")
        var mistakes: Mistakes = Mistakes()
        guard mistakes.expect(root, "a template", keys: Self.sectionNames) else {
            throw TemplateErrors(mistakes.errors)
        }
        if let version = root["AWSTemplateFormatVersion"], version.text != "2010-09-09" {
            mistakes.add(version, "AWSTemplateFormatVersion must be 2010-09-09")
        }
        description = mistakes.text("Description", in: root)
        EmptyValues.refuse(in: root, &mistakes)
        let transforms: [TemplateNode] = root["Transform"].map { $0.isNull ? [] : $0.list ?? [$0] } ?? []
        var unsupported: [TemplateError] = Self.unsupported(in: root, transforms: transforms)
        var expanded: TemplateNode = root
        if transforms.contains(where: { $0.text == Self.serverless }) {
            expanded = try Self.expand(root, unsupported: &unsupported, after: mistakes)
        } else {
            Self.refuseServerless(in: root, &mistakes)
        }
        sections = TemplateSections(expanded, unsupported: unsupported, &mistakes)
        try mistakes.check()
    }

    /// Checks the parameters and rules, applies the conditions, and finds cycles and references to nothing.
    package func bound(to inputs: StackInputs) throws(TemplateErrors) -> BoundTemplate {
        var binder: TemplateBinder = TemplateBinder(self, inputs: inputs)
        return try binder.bind()
    }

    private static func expand(_ root: TemplateNode, unsupported: inout [TemplateError], after mistakes: Mistakes)
        throws(TemplateErrors) -> TemplateNode
    {
        do throws(TemplateErrors) {
            let expansion: ServerlessTransform.Expansion = try ServerlessTransform.expand(root)
            try TemplateSurvey.check(
                expansion.root,
                maximumBytes: maximumExpandedBytes,
                subject: "the expanded template"
            )
            unsupported += expansion.unsupported
            return expansion.root
        } catch {
            var all: Mistakes = mistakes
            for mistake in error.errors { all.add(mistake) }
            throw TemplateErrors(all.errors)
        }
    }

    private static func unsupported(in root: TemplateNode, transforms: [TemplateNode]) -> [TemplateError] {
        var found: [TemplateError] = []
        for transform in transforms where transform.text != serverless && transform.text != "AWS::LanguageExtensions" {
            let name: String = Mistakes.quote(transform.text ?? transform["Name"]?.text ?? "")
            found.append(transform.error("the transform \(name) is not supported"))
        }
        if let hooks = root["Hooks"] { found.append(hooks.error("the section Hooks is not supported")) }
        return found
    }

    private static func refuseServerless(in root: TemplateNode, _ mistakes: inout Mistakes) {
        let types: [TemplateNode] = root["Resources"]?.children.compactMap { $0["Type"] } ?? []
        let first: TemplateNode? = types.first { $0.text?.hasBytePrefix("AWS::Serverless::") == true }
        guard let node = root["Globals"] ?? first else { return }
        mistakes.add(node, "Globals and the types of AWS::Serverless need 'Transform: \(serverless)'")
    }
}
