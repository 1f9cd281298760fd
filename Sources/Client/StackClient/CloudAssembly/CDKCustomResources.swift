import EventModel
import SansIO
import TemplateTree

/// Replaces the custom resources that the CDK's constructs for logs add with ordinary ones. On AWS, a function that the stack
/// deploys makes their calls. That function is left out with its role and log group, unless something else needs it.
enum CDKCustomResources {
    private static let retentionType: String = "Custom::LogRetention"
    /// Encloses the number of an intrinsic function in a text. It is for private use, so no policy has it.
    private static let marker: Character = "\u{E000}"

    static func replace(in resources: inout [TemplateNode.Member], outputs: TemplateNode?) {
        var providers: [String] = []
        for index in resources.indices {
            let resource: TemplateNode = resources[index].value
            guard let properties = resource["Properties"], let provider = target(of: properties["ServiceToken"]) else {
                continue
            }
            let replacement: TemplateNode? =
                switch resource["Type"]?.text {
                case "Custom::CloudwatchLogResourcePolicy": resourcePolicy(resource, properties)
                case retentionType: logGroup(resource, properties)
                default: nil
                }
            guard let replacement else { continue }
            resources[index].value = replacement
            if !providers.contains(provider) { providers.append(provider) }
        }
        for provider in providers {
            let role: String? = target(of: resources.first { $0.key == provider }?.value["Properties"]?["Role"])
            let logs: [TextKey] = resources.filter { isLogGroup($0.value, of: provider) }.map { TextKey($0.key) }
            guard removeIfUnused(Set(logs + [TextKey(provider)]), from: &resources, outputs: outputs), let role else {
                continue
            }
            let policies: [TextKey] = resources.filter { isPolicy($0.value, onlyOf: role) }.map { TextKey($0.key) }
            _ = removeIfUnused(Set(policies + [TextKey(role)]), from: &resources, outputs: outputs)
        }
    }

    /// A log group gives its name as `Ref`, and the custom resource that it replaces gave it as an attribute.
    static func resolvingAttributes(in template: TemplateNode, declared: [TemplateNode.Member]) -> TemplateNode {
        let groups: Set<TextKey> = Set(
            declared.filter { $0.value["Type"]?.text == retentionType }.map { TextKey($0.key) }
        )
        guard !groups.isEmpty else { return template }
        return template.replacingCalls(of: "Fn::GetAtt") { argument in
            guard let parts = argument.list, parts.count == 2, parts[1].text == "LogGroupName", let id = parts[0].text,
                groups.contains(TextKey(id))
            else { return nil }
            return TemplateNode(pairs: ["Ref": parts[0]], line: argument.line)
        }
    }

    private static func logGroup(_ resource: TemplateNode, _ properties: TemplateNode) -> TemplateNode? {
        guard let name = properties["LogGroupName"], properties["LogGroupRegion"] == nil else { return nil }
        let settings: TemplateNode = TemplateNode(
            pairs: ["LogGroupName": name, "RetentionInDays": properties["RetentionInDays"]],
            line: properties.line
        )
        var group: TemplateNode = retyped(resource, as: "AWS::Logs::LogGroup", with: settings)
        let policy: String = properties["RemovalPolicy"]?.text == "destroy" ? "Delete" : "Retain"
        group.setMember(["DeletionPolicy"], to: TemplateNode(text: policy, line: resource.line))
        group.setMember(["UpdateReplacePolicy"], to: TemplateNode(text: policy, line: resource.line))
        return group
    }

    /// `Create` is the call as JSON text, joined from pieces and intrinsic functions. Nil if it has another form.
    private static func resourcePolicy(_ resource: TemplateNode, _ properties: TemplateNode) -> TemplateNode? {
        guard let create = properties["Create"] else { return nil }
        var pieces: [TemplateNode] = [create]
        if let join = create["Fn::Join"]?.list, join.count == 2, join[0].text == "" { pieces = join[1].children }
        guard !pieces.contains(where: { $0.text?.contains(marker) == true }) else { return nil }
        let text: String = pieces.indices.map { pieces[$0].text ?? "\(marker)\($0)\(marker)" }.joined()
        let call: TemplateNode
        do { call = TemplateNode(try JSONValue(parsing: text)) } catch {
            // It stays a custom resource, which the plan lists as unsupported.
            return nil
        }
        guard call["action"]?.text == "putResourcePolicy",
            let name = joined(call["parameters"]?["policyName"], of: pieces, line: create.line),
            let document = joined(call["parameters"]?["policyDocument"], of: pieces, line: create.line)
        else { return nil }
        let settings: TemplateNode = TemplateNode(
            pairs: ["PolicyName": name, "PolicyDocument": document],
            line: properties.line
        )
        return retyped(resource, as: "AWS::Logs::ResourcePolicy", with: settings)
    }

    /// Puts the intrinsic functions back into a text.
    private static func joined(_ value: TemplateNode?, of pieces: [TemplateNode], line: Int) -> TemplateNode? {
        guard let parts = value?.text?.split(separator: marker, omittingEmptySubsequences: false) else { return nil }
        var elements: [TemplateNode] = []
        for index in parts.indices {
            if index.isMultiple(of: 2) {
                elements.append(TemplateNode(text: String(parts[index]), line: line))
            } else {
                guard let number = Int(parts[index]), pieces.indices.contains(number) else { return nil }
                elements.append(pieces[number])
            }
        }
        if elements.count == 1 { return elements[0] }
        let arguments: [TemplateNode] = [TemplateNode(text: "", line: line), TemplateNode(line: line, .list(elements))]
        return TemplateNode(pairs: ["Fn::Join": TemplateNode(line: line, .list(arguments))], line: line)
    }

    private static func retyped(_ resource: TemplateNode, as type: String, with properties: TemplateNode)
        -> TemplateNode
    {
        var result: TemplateNode = resource
        result.setMember(["Type"], to: TemplateNode(text: type, line: resource["Type"]?.line ?? resource.line))
        result.setMember(["Properties"], to: properties)
        return result
    }

    private static func isLogGroup(_ resource: TemplateNode, of function: String) -> Bool {
        resource["Type"]?.text == "AWS::Logs::LogGroup" && refers(resource, to: [TextKey(function)])
    }

    private static func isPolicy(_ resource: TemplateNode, onlyOf role: String) -> Bool {
        guard resource["Type"]?.text == "AWS::IAM::Policy", let properties = resource["Properties"] else {
            return false
        }
        return properties["Roles"]?.children.map { target(of: $0) } == [role] && properties["Users"] == nil
            && properties["Groups"] == nil
    }

    /// The logical id in a `Ref` or an `Fn::GetAtt`, as the CDK writes them.
    private static func target(of node: TemplateNode?) -> String? {
        node?["Ref"]?.text ?? node?["Fn::GetAtt"]?.list?.first?.text
    }

    private static func refers(_ node: TemplateNode, to ids: Set<TextKey>) -> Bool {
        if let id = target(of: node), ids.contains(TextKey(id)) { return true }
        return node.children.contains { refers($0, to: ids) }
    }

    /// Returns whether it has removed them.
    private static func removeIfUnused(
        _ ids: Set<TextKey>,
        from resources: inout [TemplateNode.Member],
        outputs: TemplateNode?
    )
        -> Bool
    {
        var others: [TemplateNode.Member] = resources.filter { !ids.contains(TextKey($0.key)) }
        guard !(others.map(\.value) + (outputs?.children ?? [])).contains(where: { refers($0, to: ids) }) else {
            return false
        }
        for index in others.indices {
            guard let order = others[index].value["DependsOn"], let names = order.list else { continue }
            let kept: [TemplateNode] = names.filter { !ids.contains(TextKey($0.text ?? "")) }
            others[index].value.setMember(
                ["DependsOn"],
                to: kept.isEmpty ? nil : TemplateNode(line: order.line, .list(kept))
            )
        }
        resources = others
        return true
    }
}
