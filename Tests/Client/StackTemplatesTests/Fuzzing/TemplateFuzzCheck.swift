import EventModel
import SansIO
import StackTemplates
import TemplateTree

/// Reads, binds and evaluates any JSON as a stack's template. Nothing may trap, the order must serve every reference, and a secret may
/// appear only in values that are marked.
public enum TemplateFuzzCheck {
    /// A promise that is broken.
    public struct Contradiction: Error {
        var text: String
    }

    private static let secret = "Zq7Wx9Kv"

    /// Checks a template in JSON.
    public static func check(_ input: [UInt8]) throws {
        guard let json = try? JSONValue(parsing: input, maximumDepth: 100), !json.text.contains(secret) else { return }
        _ = try accepts(TemplateNode(json))
    }

    static func accepts(_ root: TemplateNode) throws -> Bool {
        let bound: BoundTemplate
        do throws(TemplateErrors) {
            let template = try StackTemplate(root)
            bound = try template.bound(to: inputs(for: template))
        } catch {
            try require(!error.description.contains(secret), "a secret in an error")
            return false
        }
        var created: Set<String> = []
        for resource in bound.resources {
            try require(created.isSuperset(of: resource.dependencies), "a resource before its dependency")
            created.insert(resource.logicalID)
            _ = try evaluate(resource.properties, in: bound, needing: resource.dependencies)
        }
        for output in bound.outputs {
            let value = try evaluate(output.value, in: bound, needing: output.dependencies)
            try require(value?.containsSecret != true, "a secret in an output")
        }
        return true
    }

    private static func inputs(for template: StackTemplate) -> StackInputs {
        StackInputs(
            partition: "aws",
            region: "eu-west-1",
            account: "111122223333",
            stackName: "shop",
            stackID: "id",
            parameters: template.parameters.filter(\.isSecret).map { StackInputs.Value(name: $0.name, text: secret) }
                + [StackInputs.Value(name: "ssm-secure:pin", text: secret)],
            exports: [StackInputs.Value(name: "bus", text: "central")]
        )
    }

    private static func evaluate(_ node: TemplateNode, in bound: BoundTemplate, needing: [String]) throws -> StackValue?
    {
        let value: StackValue
        do throws(TemplateError) {
            value = try bound.evaluate(node) { needing.contains($0.logicalID) ? .string("a:b:\($0.logicalID)") : nil }
        } catch {
            try require(!error.description.contains(secret), "a secret in an error")
            return nil
        }
        try require(value.isKnown, "a value that needs more than its dependencies")
        try require(!leaks(value), "a secret that is not marked")
        return value
    }

    private static func leaks(_ value: StackValue) -> Bool {
        !value.isSecret && (value.text?.contains(secret) == true || value.children.contains(where: leaks))
    }

    private static func require(_ holds: Bool, _ fault: String) throws {
        guard holds else { throw Contradiction(text: fault) }
    }
}
