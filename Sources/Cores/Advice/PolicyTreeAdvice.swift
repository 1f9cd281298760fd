import AccessPolicy
import EventModel
import TemplateTree

/// Gives the warnings about a policy their lines, also in a template where some of its values are not known yet.
package struct PolicyTreeAdvice {
    private static let anything: JSONValue = .string("*")

    private let attachment: PolicyDocument.Attachment
    private let vocabulary: PolicyVocabulary
    private let isKnown: (String) -> Bool

    /// `isKnown` is false for a string that stands for a value which is not known yet, or is secret.
    package init(
        attachment: PolicyDocument.Attachment,
        vocabulary: PolicyVocabulary,
        isKnown: @escaping (String) -> Bool = { _ in true }
    ) {
        self.attachment = attachment
        self.vocabulary = vocabulary
        self.isKnown = isKnown
    }

    /// An invalid policy gets no advice: whoever stores it refuses it.
    package func all(on text: String) -> [Advice] {
        guard let document = PolicyDocument(stored: text, attachment: attachment) else { return [] }
        do {
            let tree: TemplateNode = try TemplateJSON.firstValue(of: document.text, maximumDepth: Advice.maximumDepth)
            return locate(warnings(about: document), in: tree) { $0.description }
        } catch {
            assertionFailure("a policy is JSON: \(error)")
            return []
        }
    }

    /// `words` can give a warning the fix that a kind of template needs.
    package func all(on policy: TemplateNode, words: (PolicyAdvice) -> String = { $0.description }) -> [Advice] {
        var known: JSONObject = ["Statement": .array(Self.statements(of: policy).map(statement))]
        // With an unknown version, variables are taken for variables.
        known["Version"] = policy["Version"].map { isWhollyKnown($0) ? $0.value : "2012-10-17" }
        guard let document = PolicyDocument(stored: JSONValue.object(known).text, attachment: attachment) else {
            return []
        }
        let advice: [PolicyAdvice] = warnings(about: document).filter {
            $0.warning != .unknownService("*", meant: nil)
        }
        return locate(advice, in: policy, words: words)
    }

    private static func statements(of policy: TemplateNode) -> [TemplateNode] {
        policy["Statement"].map { $0.list ?? [$0] } ?? []
    }

    /// A star in the event pattern of a grant belongs to that pattern.
    private func warnings(about document: PolicyDocument) -> [PolicyAdvice] {
        document.advice(with: vocabulary).filter {
            guard case .wildcardIsLiteral(let key) = $0.warning else { return true }
            return !key.lowercased().utf8.elementsEqual("busbar:eventpattern".utf8)
        }
    }

    private func locate(_ advice: [PolicyAdvice], in policy: TemplateNode, words: (PolicyAdvice) -> String) -> [Advice]
    {
        let statements: [TemplateNode] = Self.statements(of: policy)
        return advice.prefix(Advice.maximumCount).map { (one: PolicyAdvice) -> Advice in
            let statement: TemplateNode = statements[one.statementIndex]
            let subject: String = one.warning.subject ?? ""
            let part: [UInt8] = Array(subject.lowercased().utf8)
            // The account of an ARN is only a part of its string, and so is a variable, whose name is in lower case.
            let line: Int? =
                Self.line(in: statement) { $0.utf8.elementsEqual(subject.utf8) }
                ?? Self.line(in: statement) { !part.isEmpty && Array($0.lowercased().utf8).firstRange(of: part) != nil }
            return Advice(line: line ?? statement.line, words(one))
        }
    }

    /// The line of the first key or value with a text.
    private static func line(in node: TemplateNode, where isWanted: (String) -> Bool) -> Int? {
        if let text = node.text { return isWanted(text) ? node.line : nil }
        if let member = node.members?.first(where: { isWanted($0.key) }) { return member.value.line }
        for child in node.children {
            if let line = line(in: child, where: isWanted) { return line }
        }
        return nil
    }

    private func isWhollyKnown(_ node: TemplateNode) -> Bool {
        if let text = node.text { return isKnown(text) }
        return (node.members ?? []).allSatisfy { isKnown($0.key) } && node.children.allSatisfy(isWhollyKnown)
    }

    /// A statement with `*` for what is unknown, and without the conditions that have such parts.
    private func statement(_ node: TemplateNode) -> JSONValue {
        guard let members = node.members else { return .object(placeholder) }
        var result: JSONObject = [:]
        for member in members where member.key != "Sid" {
            result[member.key] = member.key == "Condition" ? conditions(member.value) : starred(member.value)
        }
        if node["Effect"].map(isWhollyKnown) == false { result["Effect"] = "Deny" }
        return .object(result)
    }

    /// Stands for a statement that is unknown, so that the others keep their numbers.
    private var placeholder: JSONObject {
        var statement: JSONObject = ["Effect": "Allow", "Action": Self.anything]
        if attachment != .identity { statement["Principal"] = Self.anything }
        if attachment != .trust { statement["Resource"] = Self.anything }
        return statement
    }

    private func starred(_ node: TemplateNode) -> JSONValue {
        if let text = node.text { return isKnown(text) ? .string(text) : Self.anything }
        if let elements = node.list { return .array(elements.map(starred)) }
        guard let members = node.members else { return node.value }
        return .object(JSONObject(members.map { JSONObject.Member(key: $0.key, value: starred($0.value)) }))
    }

    private func conditions(_ node: TemplateNode) -> JSONValue {
        var blocks: JSONObject = [:]
        for block in node.members ?? [] where isKnown(block.key) {
            let known: [JSONObject.Member] = (block.value.members ?? [])
                .filter { isKnown($0.key) && isWhollyKnown($0.value) }
                .map { JSONObject.Member(key: $0.key, value: $0.value.value) }
            if !known.isEmpty { blocks[block.key] = .object(JSONObject(known)) }
        }
        return .object(blocks)
    }
}
