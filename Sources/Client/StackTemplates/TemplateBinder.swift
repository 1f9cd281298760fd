import SansIO
import TemplateTree

/// Makes a `BoundTemplate`. It evaluates the whole template once with unknown resources, which shows what each part needs.
struct TemplateBinder {
    let template: StackTemplate
    let inputs: StackInputs
    var evaluator: Evaluator
    var unsupported: [TemplateError]
    /// The parameters and dynamic references without a value, as messages name them.
    var missing: [String] = []
    var settings: [BoundTemplate.Setting] = []
    private var references: [ResourceReference] = []
    private var imports: [String] = []

    init(_ template: StackTemplate, inputs: StackInputs) {
        self.template = template
        self.inputs = inputs
        evaluator = Evaluator(scope: EvaluationScope(inputs, mappings: template.sections.mappings)) { _ in nil }
        unsupported = template.sections.unsupported
    }

    mutating func bind() throws(TemplateErrors) -> BoundTemplate {
        bindParameters()
        for resource in template.sections.resources {
            evaluator.scope.resources[TextKey(resource.logicalID)] = .present
        }
        bindConditions()
        for rule in template.sections.rules { check(rule) }
        let resources: [TemplateResource] = bindResources()
        let outputs: [TemplateOutput] = bindOutputs()
        reportMissing()
        try evaluator.mistakes.check()
        var seen: Set<ResourceReference> = []
        return BoundTemplate(
            resources: resources,
            references: references.filter { seen.insert($0).inserted },
            outputs: outputs,
            imports: Self.distinct(imports),
            unsupported: unsupported.sorted { ($0.line ?? 0) < ($1.line ?? 0) },
            parameters: settings,
            unusedParameters: Set(evaluator.scope.supplied.keys).subtracting(evaluator.usedSupplies).sorted().map(
                \.text
            ),
            scope: evaluator.scope
        )
    }

    static func distinct(_ names: [String]) -> [String] {
        var seen: Set<TextKey> = []
        return names.filter { seen.insert(TextKey($0)).inserted }
    }

    /// Takes over what the nodes that were just evaluated need, and returns the resources among it.
    ///
    /// Nil if they have an unsupported function: the caller leaves `subject` out, and the user must agree to that.
    mutating func commitUses(of subject: String) -> [String]? {
        let uses: Evaluator.Uses = evaluator.takeUses()
        if let lacking = uses.unsupported {
            unsupported.append(TemplateError(line: lacking.line, "\(subject): \(lacking.message)"))
            return nil
        }
        let used: [ResourceReference] = uses.references
        references += used
        imports += uses.imports
        missing += uses.missing.map(Mistakes.quote)
        return used.map(\.logicalID)
    }

    /// Like `commitUses`, for what cannot be left out.
    mutating func commitEssentialUses() -> [String] {
        if let lacking = evaluator.uses.unsupported { evaluator.mistakes.add(lacking) }
        evaluator.uses.unsupported = nil
        return commitUses(of: "") ?? []
    }

    private mutating func bindConditions() {
        let conditions: [TemplateNode.Member] = template.sections.conditions
        var indices: [TextKey: Int] = [:]
        for (index, condition) in conditions.enumerated() {
            indices[TextKey(condition.key)] = index
            evaluator.scope.conditions.updateValue(nil, forKey: TextKey(condition.key))
        }
        let graph: DependencyOrder = DependencyOrder(
            dependencies: conditions.map { condition in
                var names: [String] = []
                Evaluator.conditions(in: condition.value, into: &names)
                return names.compactMap { indices[TextKey($0)] }
            }
        )
        for cycle in graph.cycles {
            let path: String = DependencyOrder.describe(cycle) { conditions[$0].key }
            evaluator.mistakes.add(conditions[cycle[0]].value, "conditions depend on each other: \(path)")
        }
        for condition in graph.order.map({ conditions[$0] }) {
            let holds: Bool? = constantTruth(of: condition.value)
            evaluator.scope.conditions.updateValue(holds, forKey: TextKey(condition.key))
            _ = commitEssentialUses()
        }
    }

    private mutating func constantTruth(of node: TemplateNode) -> Bool? {
        let holds: Bool? = evaluator.truth(of: node)
        if let reference = evaluator.uses.references.first {
            let name: String = Mistakes.quote(reference.logicalID)
            evaluator.mistakes.add(line: reference.line, "a condition or a rule cannot depend on the resource \(name)")
        }
        evaluator.uses.mentions = []
        return holds
    }

    private mutating func check(_ rule: RuleDeclaration) {
        let subject: String = "the rule \(Mistakes.quote(rule.name))"
        if rule.condition.map({ constantTruth(of: $0) == true }) ?? true {
            for assertion in rule.assertions where constantTruth(of: assertion.condition) == false {
                let reason: String = assertion.description.map { ": \($0)" } ?? ""
                evaluator.mistakes.add(assertion.condition, "the parameters violate \(subject)\(reason)")
            }
        }
        _ = commitUses(of: subject)
    }

    /// Whether the condition of a resource or an output holds; nil after a mistake.
    mutating func isIncluded(_ node: TemplateNode) -> Bool? {
        guard let condition = node["Condition"], !condition.isNull else { return true }
        return evaluator.condition(named: condition)
    }

    private mutating func bindOutputs() -> [TemplateOutput] {
        var outputs: [TemplateOutput] = []
        var exported: Set<TextKey> = []
        for output in template.sections.outputs where isIncluded(output.node) == true {
            let subject: String = "the output \(Mistakes.quote(output.name))"
            if evaluator.string(output.value, "the Value of \(subject)").isSecret {
                evaluator.mistakes.add(output.value, "\(subject) contains a secret, but outputs are shown and recorded")
            }
            var exportName: String?
            if let node = output.exportName, let name = evaluator.name(node, "the name of an export") {
                if name.isEmpty || name.utf8.count > 255 || !name.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) {
                    let demand: String = "must have 1 to 255 ASCII characters, without spaces"
                    evaluator.mistakes.add(node, "the name of the export \(Mistakes.quote(name)) \(demand)")
                } else if !exported.insert(TextKey(name)).inserted {
                    evaluator.mistakes.add(node, "two outputs export \(Mistakes.quote(name))")
                }
                exportName = name
            }
            guard let dependencies = commitUses(of: subject) else { continue }
            outputs.append(
                TemplateOutput(
                    name: output.name,
                    line: output.node.line,
                    value: output.value,
                    exportName: exportName,
                    description: output.description,
                    dependencies: Self.distinct(dependencies)
                )
            )
        }
        return outputs
    }
}
