import EventModel
import SansIO
import TemplateTree

/// The policies of the role that SAM generates for a function.
struct ServerlessGrants {
    /// What one element of `Policies` adds to each list of the role. An `Fn::If` can add to both.
    private struct Entry {
        var managed: TemplateNode?
        var inline: TemplateNode?
    }

    /// The managed policies whose ARN has a path, among those that a node knows.
    private static let serviceRolePolicies: [String] = [
        "AWSLambdaBasicExecutionRole", "AWSLambdaSQSQueueExecutionRole", "AWSLambdaVPCAccessExecutionRole",
        "AWSLambdaENIManagementAccess", "AWSLambdaDynamoDBExecutionRole", "AWSLambdaKinesisExecutionRole",
        "AWSLambdaMSKExecutionRole", "AWSLambdaRole", "AmazonECSTaskExecutionRolePolicy",
    ]
    private static let jobFunctionPolicies: [String] = ["ViewOnlyAccess", "Billing"]

    var inline: [TemplateNode] = []
    private(set) var managed: [TemplateNode] = []
    private var attached: Set<TextKey> = []

    /// `policy` is the name of one of AWS's policies, or an ARN.
    mutating func attach(_ policy: TemplateNode) {
        let arn: TemplateNode = Self.arn(of: policy)
        if attached.insert(TextKey(arn.value.text)).inserted { managed.append(arn) }
    }

    mutating func add(_ policies: TemplateNode?, toRole roleID: String, output: ServerlessOutput) {
        guard let policies else { return }
        let elements: [TemplateNode] = policies.list ?? [policies]
        for index in elements.indices where !output.isFull {
            let entry: Entry = Self.entry(elements[index], name: "\(roleID)Policy\(index)", output: output)
            if let policy = entry.managed { attach(policy) }
            if let policy = entry.inline { inline.append(policy) }
        }
    }

    private static func entry(_ policy: TemplateNode, name: String, output: ServerlessOutput) -> Entry {
        let nodes: ServerlessNodes = ServerlessNodes(line: policy.line)
        if ServerlessNodes.isNoValue(policy) { return Entry() }
        if let choice = ServerlessNodes.Choice(policy) {
            let first: Entry = entry(choice.whenTrue, name: name, output: output)
            let second: Entry = entry(choice.whenFalse, name: name, output: output)
            func either(_ first: TemplateNode?, _ second: TemplateNode?) -> TemplateNode? {
                first == nil && second == nil ? nil : nodes.choice(choice.condition, first, second)
            }
            return Entry(managed: either(first.managed, second.managed), inline: either(first.inline, second.inline))
        }
        if policy.text != nil || ServerlessNodes.isIntrinsic(policy) { return Entry(managed: arn(of: policy)) }
        if policy["Statement"] != nil { return Entry(inline: nodes.policy(name, policy)) }
        guard let members = policy.members, members.count == 1 else {
            output.refuse(
                policy,
                "A policy must be a name, an ARN, a document with a Statement, or one policy template"
            )
            return Entry()
        }
        return Entry(
            inline: ServerlessPolicyTemplate.document(for: members[0], output: output).map { nodes.policy(name, $0) }
        )
    }

    private static func arn(of policy: TemplateNode) -> TemplateNode {
        guard let name = policy.text, !name.hasBytePrefix("arn:"), !name.hasBytePrefix("{{") else { return policy }
        var path: String = ""
        if serviceRolePolicies.contains(name) { path = "service-role/" }
        if jobFunctionPolicies.contains(name) { path = "job-function/" }
        return ServerlessNodes(line: policy.line).text("arn:aws:iam::aws:policy/\(path)\(name)")
    }
}
