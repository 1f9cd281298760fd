import SansIO
import TemplateTree

/// Turns the CDK's weak references between the stacks of one account and region into exports.
enum StackOutputReferences {
    static func replaced(in given: [CloudAssembly.Stack]) -> [CloudAssembly.Stack] {
        var stacks: [CloudAssembly.Stack] = given
        for index in stacks.indices {
            let consumer: CloudAssembly.Stack = stacks[index]
            let template: TemplateNode = consumer.template.replacingCalls(of: "Fn::GetStackOutput") { argument in
                guard let producer = producer(named: argument, for: consumer, among: stacks), producer != index,
                    let output = argument["OutputName"]?.text, let name = export(output, of: &stacks[producer])
                else { return nil }
                if !stacks[index].dependencies.contains(stacks[producer].displayName) {
                    stacks[index].dependencies.append(stacks[producer].displayName)
                }
                return TemplateNode(
                    pairs: ["Fn::ImportValue": TemplateNode(text: name, line: argument.line)],
                    line: argument.line
                )
            }
            stacks[index].template = template
        }
        return stacks
    }

    private static func producer(
        named argument: TemplateNode,
        for consumer: CloudAssembly.Stack,
        among stacks: [CloudAssembly.Stack]
    )
        -> Int?
    {
        guard argument["RoleArn"] == nil, let name = argument["StackName"]?.text else { return nil }
        if let region = argument["Region"], region["Ref"]?.text != "AWS::Region" {
            guard region.text != nil, region.text == consumer.region else { return nil }
        }
        return stacks.firstIndex { $0.name == name && $0.account == consumer.account && $0.region == consumer.region }
    }

    /// Returns the name of the export; nil if the stack lacks the output.
    private static func export(_ output: String, of stack: inout CloudAssembly.Stack) -> String? {
        guard let declared = stack.template["Outputs"]?[output], declared.members != nil else { return nil }
        if let existing = declared["Export"] { return existing["Name"]?.text }
        let name: String = "\(stack.name):\(output)"
        let export: TemplateNode = TemplateNode(
            pairs: ["Name": TemplateNode(text: name, line: declared.line)],
            line: declared.line
        )
        stack.template.setMember(["Outputs", output, "Export"], to: export)
        return name
    }
}
