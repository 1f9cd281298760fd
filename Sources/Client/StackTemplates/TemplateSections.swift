import SansIO
import TemplateTree

struct ResourceDeclaration: Sendable {
    var logicalID: String
    var type: String
    var node: TemplateNode
    /// Strings.
    var dependsOn: [TemplateNode]
}

struct OutputDeclaration: Sendable {
    var name: String
    var node: TemplateNode
    var value: TemplateNode
    var description: String?
    var exportName: TemplateNode?
}

struct RuleDeclaration: Sendable {
    struct Assertion: Sendable {
        var condition: TemplateNode
        var description: String?
    }

    var name: String
    var condition: TemplateNode?
    var assertions: [Assertion]
}

/// The values of a mapping by their top-level and second-level keys.
typealias MappingTable = [TextKey: [TextKey: TemplateNode]]

/// The entries of a template's sections, without the CDK's boilerplate (spec: stacks §4).
struct TemplateSections: Sendable {
    private static let unsupportedAttributes: [String] = [
        "Connectors", "CreationPolicy", "IgnoreGlobals", "UpdatePolicy", "Version",
    ]
    private static let attributes: [String] = [
        "Condition", "DeletionPolicy", "DependsOn", "Description", "Metadata", "Properties", "Type",
        "UpdateReplacePolicy",
    ]

    private(set) var parameters: [StackTemplate.Parameter] = []
    private(set) var mappings: [TextKey: MappingTable] = [:]
    private(set) var conditions: [TemplateNode.Member] = []
    private(set) var rules: [RuleDeclaration] = []
    private(set) var resources: [ResourceDeclaration] = []
    private(set) var outputs: [OutputDeclaration] = []
    private(set) var unsupported: [TemplateError]

    init(_ root: TemplateNode, unsupported: [TemplateError], _ mistakes: inout Mistakes) {
        self.unsupported = unsupported
        let limit: Int = StackTemplate.maximumEntries
        let bootstrapType: String? = root["Parameters"]?["BootstrapVersion"]?["Type"]?.text
        let isBootstrapped: Bool = bootstrapType == "AWS::SSM::Parameter::Value<String>"
        for entry in entries(of: "Parameters", in: root, atMost: limit, &mistakes) {
            if !isBootstrapped || entry.key != "BootstrapVersion" { readParameter(entry, &mistakes) }
        }
        for entry in entries(of: "Mappings", in: root, atMost: limit, &mistakes) { readMapping(entry, &mistakes) }
        conditions = entries(of: "Conditions", in: root, atMost: .max, &mistakes)
        for entry in entries(of: "Rules", in: root, atMost: .max, &mistakes) {
            if !isBootstrapped || entry.key != "CheckBootstrapVersion" { readRule(entry, &mistakes) }
        }
        let declared: TemplateNode? = root["Resources"]
        if declared == nil || declared?.isNull == true || declared?.members?.isEmpty == true {
            mistakes.add(declared ?? root, "a template needs at least one entry in Resources")
        }
        for entry in entries(of: "Resources", in: root, atMost: StackTemplate.maximumResources, &mistakes) {
            readResource(entry, &mistakes)
        }
        for entry in entries(of: "Outputs", in: root, atMost: limit, &mistakes) { readOutput(entry, &mistakes) }
        let names: Set<TextKey> = Set(parameters.map { TextKey($0.name) })
        for resource in resources where names.contains(TextKey(resource.logicalID)) {
            mistakes.add(resource.node, "\(Mistakes.quote(resource.logicalID)) names a parameter and a resource")
        }
    }

    private mutating func entries(of section: String, in root: TemplateNode, atMost: Int, _ mistakes: inout Mistakes)
        -> [TemplateNode.Member]
    {
        let members: [TemplateNode.Member] = mistakes.members(of: root[section], section)
        guard members.count <= atMost else {
            mistakes.add(members[atMost].value, "\(section) has \(members.count) entries; the limit is \(atMost)")
            return []
        }
        return withoutMacros(members)
    }

    private mutating func withoutMacros(_ members: [TemplateNode.Member]) -> [TemplateNode.Member] {
        for member in members where member.isMacro {
            unsupported.append(member.value.error("\(Mistakes.quote(member.key)) is not supported"))
        }
        return members.filter { !$0.isMacro }
    }

    /// Checks the name, and returns how messages call the entry.
    private func subject(_ kind: String, _ entry: TemplateNode.Member, _ mistakes: inout Mistakes) -> String {
        let subject: String = "the \(kind) \(Mistakes.quote(entry.key))"
        let isAlphanumeric: Bool = entry.key.utf8.allSatisfy { byte in
            (byte >= 0x30 && byte <= 0x39) || (byte | 0x20 >= 0x61 && byte | 0x20 <= 0x7A)
        }
        if !isAlphanumeric || entry.key.isEmpty || entry.key.utf8.count > 255 {
            mistakes.add(entry.value, "the name of \(subject) must have 1 to 255 letters and digits, and nothing else")
        }
        return subject
    }

    private mutating func readParameter(_ entry: TemplateNode.Member, _ mistakes: inout Mistakes) {
        let subject: String = subject("parameter", entry, &mistakes)
        guard let parameter = StackTemplate.Parameter(entry, subject: subject, &mistakes) else { return }
        parameters.append(parameter)
        if let lacking = parameter.constraints.unsupported { unsupported.append(lacking) }
    }

    private mutating func readMapping(_ entry: TemplateNode.Member, _ mistakes: inout Mistakes) {
        let subject: String = "the mapping \(Mistakes.quote(entry.key))"
        var table: MappingTable = [:]
        for row in withoutMacros(mistakes.members(of: entry.value, subject)) {
            var values: [TextKey: TemplateNode] = [:]
            for cell in mistakes.members(of: row.value, "\(Mistakes.quote(row.key)) in \(subject)") {
                if ([cell.value] + cell.value.children).contains(where: { $0.call != nil }) {
                    mistakes.add(cell.value, "Mappings cannot contain functions")
                }
                values[TextKey(cell.key)] = cell.value
            }
            table[TextKey(row.key)] = values
        }
        mappings[TextKey(entry.key)] = table
    }

    private mutating func readRule(_ entry: TemplateNode.Member, _ mistakes: inout Mistakes) {
        let subject: String = "the rule \(Mistakes.quote(entry.key))"
        guard mistakes.expect(entry.value, subject, keys: ["Assertions", "RuleCondition"]) else { return }
        guard let list = entry.value["Assertions"]?.list else {
            return mistakes.add(entry.value, "\(subject) needs a list of Assertions")
        }
        var rule: RuleDeclaration = RuleDeclaration(
            name: entry.key,
            condition: entry.value["RuleCondition"],
            assertions: []
        )
        for node in list where mistakes.expect(node, "an assertion", keys: ["Assert", "AssertDescription"]) {
            guard let condition = node["Assert"] else {
                mistakes.add(node, "an assertion needs Assert")
                continue
            }
            let description: String? = mistakes.text("AssertDescription", in: node)
            rule.assertions.append(RuleDeclaration.Assertion(condition: condition, description: description))
        }
        rules.append(rule)
    }

    private mutating func readResource(_ entry: TemplateNode.Member, _ mistakes: inout Mistakes) {
        let node: TemplateNode = entry.value
        let subject: String = subject("resource", entry, &mistakes)
        guard mistakes.expect(node, subject, keys: Self.attributes + Self.unsupportedAttributes) else { return }
        guard let type = node["Type"]?.text else { return mistakes.add(node, "\(subject) needs a Type") }
        guard type != "AWS::CDK::Metadata" else { return }
        for key in Self.unsupportedAttributes {
            if let value = node[key] { unsupported.append(value.error("\(key) of \(subject) is not supported")) }
        }
        _ = mistakes.members(of: node["Properties"], "Properties")
        _ = mistakes.text("Condition", in: node)
        let dependsOn: [TemplateNode] = node["DependsOn"].map { $0.isNull ? [] : $0.list ?? [$0] } ?? []
        for name in dependsOn where name.text == nil {
            mistakes.add(name, "DependsOn takes the names of resources, without Ref or another function")
        }
        resources.append(ResourceDeclaration(logicalID: entry.key, type: type, node: node, dependsOn: dependsOn))
    }

    private mutating func readOutput(_ entry: TemplateNode.Member, _ mistakes: inout Mistakes) {
        let node: TemplateNode = entry.value
        let subject: String = subject("output", entry, &mistakes)
        guard mistakes.expect(node, subject, keys: ["Condition", "Description", "Export", "Value"]) else { return }
        guard let value = node["Value"] else { return mistakes.add(node, "\(subject) needs a Value") }
        _ = mistakes.text("Condition", in: node)
        if let export = node["Export"], mistakes.expect(export, "Export", keys: ["Name"]), export["Name"] == nil {
            mistakes.add(export, "Export needs a Name")
        }
        outputs.append(
            OutputDeclaration(
                name: entry.key,
                node: node,
                value: value,
                description: mistakes.text("Description", in: node),
                exportName: node["Export"]?["Name"]
            )
        )
    }
}
