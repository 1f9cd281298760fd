import EventModel
import SansIO
import StackResources
import StackTemplates
import TemplateTree

/// A policy may spell out the name of a queue, a bus or an identity of its template. That becomes a `Ref`, on which the order relies.
struct LiteralHolders {
    private let blueprint: Blueprint
    private let account: String
    /// By ``Entry/holderKey``.
    private var logicalIDs: [TextKey: String] = [:]
    private var dependencies: [TextKey: [String]] = [:]

    /// Returns the resources, each after its dependencies.
    static func resolve(in resources: [Declared], of blueprint: Blueprint, account: String) -> [Declared] {
        var holders: LiteralHolders = LiteralHolders(blueprint: blueprint, account: account)
        for resource in resources {
            holders.dependencies[TextKey(resource.logicalID)] = resource.source.dependencies
            guard let property = resource.type.schema.naming?.property,
                let name = resource.properties[property].flatMap(holders.value)?.publicText, !name.contains("/")
            else { continue }
            holders.logicalIDs[Entry.holderKey(of: name, type: resource.source.type)] = resource.logicalID
        }
        let resolved: [Declared] = resources.map { holders.resolve($0) }
        guard zip(resources, resolved).contains(where: { $0.source.dependencies != $1.source.dependencies }) else {
            return resolved
        }
        var pending: [Declared] = resolved
        var ordered: [Declared] = []
        while !pending.isEmpty {
            let waiting: Set<TextKey> = Set(pending.map { TextKey($0.logicalID) })
            let isReady: (Declared) -> Bool = { !$0.source.dependencies.contains { waiting.contains(TextKey($0)) } }
            precondition(pending.contains(where: isReady), "no reference closes a cycle")
            ordered += pending.filter(isReady)
            pending.removeAll(where: isReady)
        }
        return ordered
    }

    private mutating func resolve(_ policy: Declared) -> Declared {
        guard policy.source.type.hasSuffix("Policy"), var members = policy.properties.members else { return policy }
        var source: TemplateResource = policy.source
        for kind in Entry.holderKinds {
            for index in members.indices where kind.properties.contains(members[index].key) {
                let node: TemplateNode = resolve(members[index].value, as: kind.type, for: policy.logicalID)
                guard node != members[index].value else { continue }
                members[index].value = node
                for id in blueprint.references(in: node).map(\.logicalID) where !source.dependencies.contains(id) {
                    source.dependencies.append(id)
                }
            }
        }
        dependencies[TextKey(policy.logicalID)] = source.dependencies
        let properties: TemplateNode = TemplateNode(line: policy.properties.line, .mapping(members))
        return Declared(source: source, type: policy.type, properties: properties, skippedPaths: policy.skippedPaths)
    }

    private func resolve(_ node: TemplateNode, as type: String, for policy: String) -> TemplateNode {
        func call(_ function: String, _ argument: TemplateNode) -> TemplateNode {
            TemplateNode(line: node.line, .mapping([TemplateNode.Member(key: function, value: argument)]))
        }
        if let elements = node.list {
            return TemplateNode(line: node.line, .list(elements.map { resolve($0, as: type, for: policy) }))
        }
        if let arguments = node["Fn::If"]?.list {
            let branches: [TemplateNode] = arguments.dropFirst().map { resolve($0, as: type, for: policy) }
            return call("Fn::If", TemplateNode(line: node.line, .list(arguments.prefix(1) + branches)))
        }
        guard let value = value(of: node), !value.containsSecret else { return node }
        if value.list != nil, let json = value.json {
            return resolve(TemplateNode(json, line: node.line), as: type, for: policy)
        }
        guard let text = value.text, isOfAccount(text), let id = logicalIDs[Entry.holderKey(of: text, type: type)],
            !depends(id, on: policy)
        else { return node }
        return call("Ref", TemplateNode(.string(id), line: node.line))
    }

    /// The URL of a queue has its account. An ARN may be that of another region.
    private func isOfAccount(_ text: String) -> Bool {
        let parts: [Substring] = text.split(separator: "/").suffix(2)
        return !text.hasBytePrefix("arn:") && (parts.count < 2 || parts[0] == account)
    }

    /// Nil for a mistake, which the evaluation of all properties reports.
    private func value(of node: TemplateNode) -> StackValue? {
        do throws(TemplateError) {
            return try blueprint.template.evaluate(node) { _ in nil }
        } catch {
            return nil
        }
    }

    private func depends(_ id: String, on other: String) -> Bool {
        var seen: Set<TextKey> = []
        var pending: [String] = [id]
        while let next = pending.popLast() {
            if next == other { return true }
            if seen.insert(TextKey(next)).inserted { pending += dependencies[TextKey(next)] ?? [] }
        }
        return false
    }
}
