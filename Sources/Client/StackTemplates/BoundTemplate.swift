import EventModel
import SansIO
import TemplateTree

/// A resource that a stack is to have.
package struct TemplateResource: Equatable, Sendable {
    /// What happens to a resource that the stack no longer needs.
    package enum Policy: String, Sendable {
        case delete = "Delete"
        case retain = "Retain"
        /// Retains it, unless the deployment that has created it is rolled back.
        case retainExceptOnCreate = "RetainExceptOnCreate"
    }

    package var logicalID: String
    package var type: String
    package var line: Int
    /// Not yet evaluated. The result is a mapping.
    package var properties: TemplateNode
    /// The logical ids in its `DependsOn` and its references.
    package var dependencies: [String]
    package var deletionPolicy: Policy
    package var updateReplacePolicy: Policy
    /// Those of `dependencies` that its `DependsOn` names.
    package var dependsOn: [String] = []
}

/// A `Ref` or `Fn::GetAtt` that names a resource.
package struct ResourceReference: Hashable, Sendable {
    @TextKey package var logicalID: String
    @TextKey private var attributeName: String
    package var line: Int

    /// Nil for `Ref`.
    package var attribute: String? { attributeName.isEmpty ? nil : attributeName }

    package init(logicalID: String, attribute: String?, line: Int) {
        self.logicalID = logicalID
        self.attributeName = attribute ?? ""
        self.line = line
    }
}

/// An output whose value contains no secret.
package struct TemplateOutput: Equatable, Sendable {
    package var name: String
    package var line: Int
    /// Not yet evaluated.
    package var value: TemplateNode
    package var exportName: String?
    package var description: String?
    /// The logical ids in its references.
    package var dependencies: [String]
}

/// A template with its parameters and conditions applied. Only the values of its resources are still open.
package struct BoundTemplate: Sendable {
    /// What may be shown and recorded about a parameter or a dynamic reference.
    package struct Setting: Equatable, Sendable {
        package var name: String
        /// Nil for a secret.
        package var text: String?
        package var isDefault: Bool
    }

    /// Dependencies first, and otherwise in the template's order.
    package let resources: [TemplateResource]
    /// Those of the resources and the outputs. Each names one of `resources`.
    package let references: [ResourceReference]
    package let outputs: [TemplateOutput]
    /// The names of the exports that the stack uses.
    package let imports: [String]
    /// What Busbar cannot honour. It is left out of the resources and outputs, so the user must agree to skip it.
    package let unsupported: [TemplateError]
    package let parameters: [Setting]
    /// The dynamic references among `parameters` that nothing needs.
    package let unusedParameters: [String]
    let scope: EvaluationScope

    /// Evaluates the functions in the properties of a resource, or in the value of an output.
    ///
    /// `resolving` gives nil for a value that is not known yet. `AWS::NoValue` removes a member or an element, and is null by itself.
    package func evaluate(_ node: TemplateNode, resolving: (ResourceReference) -> JSONValue?) throws(TemplateError)
        -> StackValue
    {
        var mistakes: Mistakes = Mistakes()
        let value: StackValue = withoutActuallyEscaping(resolving) { resolve in
            var evaluator: Evaluator = Evaluator(scope: scope, resolve: resolve)
            let value: StackValue = evaluator.value(of: node)
            mistakes = evaluator.mistakes
            if let lacking = evaluator.uses.unsupported { mistakes.add(lacking) }
            if let name = evaluator.uses.missing.first { mistakes.add(node, "\(Mistakes.quote(name)) needs a value") }
            return value
        }
        if let first = mistakes.errors.first { throw first }
        return value
    }
}
