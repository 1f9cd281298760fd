import AccessPolicy
import Authorization
import EventModel

/// A trust policy whose users and roles are bound to their ids, so that a new entity of the same name does not match.
package struct TrustPolicy: Sendable {
    package let text: String
    /// By the ARN in the text.
    let principalIDs: [String: String]

    /// What it takes to show the text with the current names of its principals.
    package var showingSteps: Int { principalIDs.isEmpty ? 0 : PolicyWeight(text).steps }

    /// For a text that has statements of both policies.
    package func replacingText(_ text: String, alsoBoundAs other: TrustPolicy) -> TrustPolicy {
        TrustPolicy(text: text, principalIDs: principalIDs.merging(other.principalIDs) { own, _ in own })
    }

    /// The policy without its trust in a name; nil if it stays as it is. A principal that is bound to a random id needs no edit.
    func applying(_ change: PrincipalChange) -> TrustPolicy? {
        change.applied(to: text, attachment: .trust) { principalIDs[$0].map(UniqueID.isDerived) == false }
            .map { TrustPolicy(text: $0, principalIDs: principalIDs) }
    }

    /// The text with each bound principal replaced.
    func text(replacing principal: (_ arn: String, _ id: String) -> String) -> String {
        principalIDs.isEmpty ? text : Self.rewrite(text) { arn in principalIDs[arn].map { principal(arn, $0) } ?? arn }
    }

    /// Replaces the values of `Principal.AWS`. Empty lists of principals are dropped, because earlier releases refuse them.
    private static func rewrite(_ text: String, _ replace: (String) -> String) -> String {
        func visit(_ value: JSONValue, _ path: ArraySlice<String>) -> JSONValue {
            if let elements = value.array { return .array(elements.map { visit($0, path) }) }
            guard let field = path.first else { return value.string.map { .string(replace($0)) } ?? value }
            guard var object = value.object else { return value }
            for member in object.members where path.count == 1 && member.value.array?.isEmpty == true {
                object[member.key] = nil
            }
            object[field] = object[field].map { visit($0, path.dropFirst()) }
            return .object(object)
        }
        // A policy that cannot be read trusts nobody, so it needs no binding.
        guard let tree = PolicyTree(stored: text, attachment: .trust) else { return text }
        return visit(.object(tree.fields), ["Statement", "Principal", "AWS"]).text
    }
}

extension TrustPolicy {
    private static let github: String = "token.actions.githubusercontent.com"

    /// Validates a document. `bind` returns the id of a principal, or nil if it is matched by name.
    init(validating text: String, partition: String, bind: (String) throws(IAMError) -> String?) throws(IAMError) {
        let document = try PolicyText.parse(text, as: .trust, mode: .new)
        try IAMError.check(PolicyText.size(document.text), atMost: 2_048, "ACLSizePerRole")
        let statements: [JSONValue] = PolicyTree(stored: document.text, attachment: .trust)?.statements ?? []
        if statements.contains(where: { $0.object?["Principal"]?.string != nil }) {
            throw IAMError(.malformedPolicy, #"AssumeRolepolicy contained an invalid principal: "STAR":"*"."#)
        }
        var ids: [String: String] = [:]
        for statement in document.statements {
            try Self.check(statement)
            for case .aws(let name) in statement.principals?.names ?? [] where AccountID(name) == nil {
                ids[name] = try bind(name)
            }
        }
        let normalized = Self.rewrite(document.text) { AccountID($0) == nil ? $0 : "arn:\(partition):iam::\($0):root" }
        self.init(text: normalized, principalIDs: ids)
    }

    private static func check(_ statement: PolicyStatement) throws(IAMError) {
        guard let principals = statement.principals, !principals.isNegated else {
            throw IAMError(.malformedPolicy, "Has prohibited field NotPrincipal")
        }
        guard statement.effect == .allow,
            principals.names.contains(where: { $0.text.hasSuffix("oidc-provider/\(github)") })
        else { return }
        guard !statement.conditions.contains(where: { restrictsSubject($0) || restrictsWorkflow($0) }) else { return }
        throw IAMError(
            .malformedPolicy,
            "All of GitHub shares this issuer. Restrict \(github):sub with a condition, or require "
                + "\(github):job_workflow_ref to begin with OWNER/."
        )
    }

    private static func restrictsSubject(_ condition: PolicyStatement.Condition) -> Bool {
        condition.key.lowercased() == "\(github):sub" && !condition.comparison.isNegated
            && !condition.values.contains { $0.allSatisfy { "*?".contains($0) } || $0 == "false" }
    }

    /// Anybody can choose the name of a repository, a file and a branch. A token may also lack this claim.
    private static func restrictsWorkflow(_ condition: PolicyStatement.Condition) -> Bool {
        let test = condition.comparison
        guard condition.key.lowercased() == "\(github):job_workflow_ref", !test.isNegated, !test.ifExists,
            test.quantifier != .forAllValues
        else { return false }
        return condition.values.allSatisfy { value in
            let owner = value.prefix { !"/*?$".contains($0) }
            return !owner.isEmpty && value.dropFirst(owner.count).first == "/"
        }
    }
}
