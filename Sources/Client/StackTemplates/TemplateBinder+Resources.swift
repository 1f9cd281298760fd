import SansIO
import TemplateTree

extension TemplateBinder {
    /// The resources whose conditions hold, with dependencies first.
    mutating func bindResources() -> [TemplateResource] {
        var included: [ResourceDeclaration] = []
        for resource in template.sections.resources {
            guard let holds = isIncluded(resource.node) else { continue }
            if holds {
                included.append(resource)
            } else {
                let condition: String = resource.node["Condition"]?.text ?? ""
                evaluator.scope.resources[TextKey(resource.logicalID)] = .excluded(condition: condition)
            }
        }
        let resources: [TemplateResource] = included.map { bind($0) }
        var indices: [TextKey: Int] = [:]
        for (index, resource) in resources.enumerated() { indices[TextKey(resource.logicalID)] = index }
        let graph: DependencyOrder = DependencyOrder(
            dependencies: resources.map { $0.dependencies.compactMap { indices[TextKey($0)] }.sorted() }
        )
        for cycle in graph.cycles {
            let path: String = DependencyOrder.describe(cycle) { resources[$0].logicalID }
            evaluator.mistakes.add(line: resources[cycle[0]].line, "resources depend on each other: \(path)")
        }
        return graph.order.map { resources[$0] }
    }

    private mutating func bind(_ resource: ResourceDeclaration) -> TemplateResource {
        var dependencies: [String] = []
        for node in resource.dependsOn {
            if let name = node.text, evaluator.require(resource: name, at: node) { dependencies.append(name) }
        }
        let properties: TemplateNode = bindProperties(of: resource, dependencies: &dependencies)
        return TemplateResource(
            logicalID: resource.logicalID,
            type: resource.type,
            line: resource.node.line,
            properties: properties,
            dependencies: Self.distinct(dependencies),
            deletionPolicy: policy("DeletionPolicy", of: resource, among: [.delete, .retain, .retainExceptOnCreate]),
            updateReplacePolicy: policy("UpdateReplacePolicy", of: resource, among: [.delete, .retain]),
            dependsOn: resource.dependsOn.compactMap(\.text)
        )
    }

    /// Leaves out each property that has an unsupported function.
    private mutating func bindProperties(of resource: ResourceDeclaration, dependencies: inout [String]) -> TemplateNode
    {
        var kept: [TemplateNode.Member] = []
        let node: TemplateNode = chosenProperties(of: resource)
        let deployed: TemplateNode = inputs.withoutSkipped?(node, resource.logicalID, resource.type) ?? node
        var values: [TextKey: TemplateNode] = [:]
        for member in deployed.members ?? [] { values[TextKey(member.key)] = member.value }
        for property in node.members ?? [] {
            if let value = values[TextKey(property.key)] {
                _ = evaluator.value(of: property.isMacro ? TemplateNode(line: value.line, .mapping([property])) : value)
            }
            let subject: String =
                "the property \(Mistakes.quote(property.key)) of \(Mistakes.quote(resource.logicalID))"
            guard let used = commitUses(of: subject) else { continue }
            dependencies += used
            kept.append(property)
        }
        return TemplateNode(line: node.line, .mapping(kept))
    }

    /// `Fn::If` may choose all properties at once.
    private mutating func chosenProperties(of resource: ResourceDeclaration) -> TemplateNode {
        let none: TemplateNode = TemplateNode(line: resource.node.line, .mapping([]))
        var node: TemplateNode = resource.node["Properties"] ?? none
        while let call = node.call, call.key == "Fn::If", node.members?.count == 1 {
            node = evaluator.branch(of: call) ?? none
        }
        if node.isNull || (node.members?.count == 1 && node["Ref"]?.text == "AWS::NoValue") { return none }
        let written: [TemplateNode.Member]? = node.members?.filter { !$0.isMacro }
        guard let written, TemplateNode(line: node.line, .mapping(written)).call == nil else {
            evaluator.mistakes.add(node, "Properties must be a mapping, or Fn::If with mappings")
            return none
        }
        return node
    }

    private mutating func policy(_ key: String, of resource: ResourceDeclaration, among all: [TemplateResource.Policy])
        -> TemplateResource.Policy
    {
        guard let node = resource.node[key] else { return .delete }
        let name: String? = evaluator.name(node, key)
        _ = commitEssentialUses()
        guard let name else { return .retain }
        if let policy = all.first(where: { $0.rawValue == name }) { return policy }
        if name == "Snapshot" {
            let subject: String = "'\(key): Snapshot' of \(Mistakes.quote(resource.logicalID))"
            unsupported.append(node.error("\(subject) is not supported; skipping it retains the resource"))
        } else {
            evaluator.mistakes.add(node, "\(key) must be one of \(all.map(\.rawValue).joined(separator: ", "))")
        }
        return .retain
    }
}
