import StackTemplates
import TemplateTree
import Yams

/// Reads the JSON and YAML files of stacks: templates, parameters and the manifests of the CDK.
package enum TemplateDocument {
    package static let maximumBytes: Int = StackTemplate.maximumBytes
    package static let maximumDepth: Int = StackTemplate.maximumDepth

    /// `-` is standard input. `warn` gets what is valid but probably a mistake.
    package static func read(_ path: String, maximumBytes: Int = maximumBytes, warn: (String) -> Void = { _ in })
        throws(TemplateError) -> TemplateNode
    {
        let text: String = try StackFile.text(at: path, maximumBytes: maximumBytes)
        return try parse(text, maximumBytes: maximumBytes, warn: warn)
    }

    /// `maximumBytes` limits what aliases expand to.
    package static func parse(_ text: String, maximumBytes: Int = maximumBytes, warn: (String) -> Void = { _ in })
        throws(TemplateError) -> TemplateNode
    {
        if TemplateJSON.isMeant(by: text) { return try TemplateJSON.root(of: text, maximumDepth: maximumDepth) }
        let root: Node = try TemplateYAML.compose(text, maximumBytes: maximumBytes, maximumDepth: maximumDepth)
        var yaml: StackYAML = StackYAML()
        defer { for warning in yaml.warnings { warn(warning) } }
        return try yaml.value(of: root, line: root.mark?.line ?? 1)
    }
}
