import EventModel
import SansIO
import TemplateTree

/// Makes the values that the transform generates for one line of a template.
struct ServerlessNodes {
    /// The arguments of an `Fn::If`.
    struct Choice {
        let condition: String
        let whenTrue: TemplateNode
        let whenFalse: TemplateNode

        init?(_ node: TemplateNode) {
            guard node.members?.count == 1, let arguments = node["Fn::If"]?.list, arguments.count == 3,
                let condition = arguments[0].text
            else { return nil }
            self.condition = condition
            whenTrue = arguments[1]
            whenFalse = arguments[2]
        }
    }

    let line: Int

    static func isNull(_ node: TemplateNode) -> Bool { node.content == .scalar(.null) }

    static func isIntrinsic(_ node: TemplateNode) -> Bool {
        guard let members = node.members, members.count == 1 else { return false }
        return members[0].key == "Ref" || members[0].key.hasBytePrefix("Fn::")
    }

    static func isNoValue(_ node: TemplateNode) -> Bool { isIntrinsic(node) && node["Ref"]?.text == "AWS::NoValue" }

    /// Without those that are nil.
    static func members(_ pairs: KeyValuePairs<String, TemplateNode?>) -> [TemplateNode.Member] {
        pairs.compactMap { pair in pair.value.map { TemplateNode.Member(key: pair.key, value: $0) } }
    }

    var noValue: TemplateNode { reference("AWS::NoValue") }

    func text(_ text: String) -> TemplateNode { TemplateNode(line: line, .scalar(.string(text))) }

    func list(_ elements: [TemplateNode]) -> TemplateNode { TemplateNode(line: line, .list(elements)) }

    func mapping(_ pairs: KeyValuePairs<String, TemplateNode?>, and others: [TemplateNode.Member] = []) -> TemplateNode
    {
        TemplateNode(line: line, .mapping(Self.members(pairs) + others))
    }

    func reference(_ id: String) -> TemplateNode { mapping(["Ref": text(id)]) }

    func attribute(_ name: String, of id: String) -> TemplateNode { call("Fn::GetAtt", [text(id), text(name)]) }

    func arn(of id: String) -> TemplateNode { attribute("Arn", of: id) }

    func call(_ function: String, _ arguments: [TemplateNode]) -> TemplateNode { mapping([function: list(arguments)]) }

    func choice(_ condition: String, _ whenTrue: TemplateNode?, _ whenFalse: TemplateNode?) -> TemplateNode {
        call("Fn::If", [text(condition), whenTrue ?? noValue, whenFalse ?? noValue])
    }

    /// A statement that allows something.
    func statement(_ action: TemplateNode, on resource: TemplateNode?, and others: [TemplateNode.Member] = [])
        -> TemplateNode
    {
        mapping(["Action": action, "Effect": text("Allow"), "Resource": resource], and: others)
    }

    func document(_ statement: TemplateNode, hasVersion: Bool) -> TemplateNode {
        mapping(["Version": hasVersion ? text("2012-10-17") : nil, "Statement": list([statement])])
    }

    /// An element of a role's `Policies`.
    func policy(_ name: String, _ document: TemplateNode) -> TemplateNode {
        mapping(["PolicyName": text(name), "PolicyDocument": document])
    }

    func policy(_ name: String, allowing action: String, on resource: TemplateNode, hasVersion: Bool = false)
        -> TemplateNode
    {
        policy(name, document(statement(text(action), on: resource), hasVersion: hasVersion))
    }

    func trustPolicy(for service: String) -> TemplateNode {
        let principal: [TemplateNode.Member] = Self.members(["Principal": mapping(["Service": list([text(service)])])])
        return document(statement(list([text("sts:AssumeRole")]), on: nil, and: principal), hasVersion: true)
    }
}
