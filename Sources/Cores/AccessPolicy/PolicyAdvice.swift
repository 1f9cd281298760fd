/// A warning about a policy that is valid but probably does not do what its author wants.
public struct PolicyAdvice: Sendable, Hashable, CustomStringConvertible {
    /// The kinds of warning.
    public enum Warning: Sendable, Hashable {
        /// No request has that action. The second text is the one that was probably meant.
        case unknownAction(String, meant: String?)
        /// No request has that condition key, so the condition always or never `holds`.
        case unknownConditionKey(String, holds: Bool, effect: PolicyStatement.Effect, meant: String?)
        /// No request has the key of that policy variable.
        case unknownVariable(String)
        /// None of the statement's actions gives that condition key a value.
        case conditionKeyWithoutAction(String)
        /// The operator cannot compare the values of that key.
        case unsuitableOperator(String, needed: String)
        /// A text that no ARN can match.
        case impossibleARN(String)
        /// An account id that does not have twelve digits.
        case accountIDLength(String)
        /// A text that is no account id. The second one is the id that was probably meant.
        case malformedAccount(String, meant: String?)
        /// A text that is no organization's id.
        case malformedOrganization(String)
        /// An action or a resource that begins or ends with white space, which counts.
        case strayWhiteSpace(String)
        /// The same in a value of that condition key. Such a value may be a secret, so it is not quoted.
        case whiteSpaceInValue(key: String)
        /// A wildcard in a value of that key, under an operator that compares whole texts.
        case wildcardIsLiteral(key: String)
        /// A wildcard in a principal's ARN, where it is literal.
        case wildcardInPrincipal(String)
        /// No service has that principal. The second text is the one that was probably meant.
        case unknownService(String, meant: String?)
        /// A value that the operator cannot read.
        case unreadableValue(UnreadableValue)
        /// A policy variable in a policy whose version does not support variables.
        case variableIsLiteral(String)
        /// No action of the statement is ever used with one of its resources.
        case noActionForResource
        /// The statement can never match, because of the condition on that key.
        case conditionNeverHolds(key: String)
    }

    /// The statement's place in the policy, from zero.
    public var statementIndex: Int
    /// What may be wrong.
    public var warning: Warning

    /// The warning in words.
    public var description: String { "statement \(statementIndex + 1): \(warning)" }
}

extension PolicyAdvice.Warning: CustomStringConvertible {
    /// The warning without its statement.
    public var description: String {
        switch self {
        case .unknownAction(let name, let meant):
            meant.map { "there is no action \(name); did you mean \($0)?" } ?? "Busbar has no action \(name)"
        case .unknownConditionKey(let key, let holds, let effect, let meant):
            "unknown condition key \(key): Busbar never supplies it, so "
                + (holds ? "the condition always holds" : "this \(effect.rawValue) never applies")
                + (meant.map { "; did you mean \($0)?" } ?? "")
        case .unknownVariable(let key):
            "unknown policy variable \(key): Busbar never supplies it, so without a default its text matches nothing"
        case .conditionKeyWithoutAction(let key): "condition key \(key) has no value with any of these actions"
        case .unsuitableOperator(let key, let needed): "no value of \(key) matches under this operator; use \(needed)"
        case .impossibleARN(let arn):
            "no ARN can match \"\(arn)\"" + (ARNShape.fault(in: arn, variables: true).map { ": \($0)" } ?? "")
        case .malformedAccount(let text, let meant):
            "\"\(text)\" is no account id: " + (meant.map { "write \($0)" } ?? "it needs twelve digits")
        case .strayWhiteSpace(let text): "\"\(text)\" begins or ends with white space, which counts: remove it"
        case .malformedOrganization(let text): "\"\(text)\" is no organization's id: it must look like o-acme"
        case .whiteSpaceInValue(let key): "a value of \(key) begins or ends with white space, which counts: remove it"
        case .wildcardIsLiteral(let key):
            "the * in a value of \(key) is literal under this operator: use StringLike or StringNotLike"
        case .accountIDLength(let id): "account id \"\(id)\" has not twelve digits"
        case .wildcardInPrincipal(let name): "the wildcard in principal \"\(name)\" is literal"
        case .unknownService(let name, let meant):
            "unknown service principal \"\(name)\": it matches no caller"
                + (meant.map { "; did you mean \($0)?" } ?? "")
        case .unreadableValue(let value): value.description
        case .variableIsLiteral(let value): "\"\(value)\" is literal in this Version; variables need 2012-10-17"
        case .noActionForResource: "none of the actions is used with any of the resources"
        case .conditionNeverHolds(let key): "the statement never matches: its conditions on \(key) cannot hold"
        }
    }
}

extension PolicyAdvice.Warning {
    /// The value or the key in the policy that it is about; nil if it is about a whole statement.
    package var subject: String? {
        switch self {
        case .unknownAction(let text, _), .unknownConditionKey(let text, _, _, _), .unknownVariable(let text),
            .conditionKeyWithoutAction(let text), .unsuitableOperator(let text, _), .impossibleARN(let text),
            .accountIDLength(let text), .malformedAccount(let text, _), .strayWhiteSpace(let text),
            .malformedOrganization(let text), .whiteSpaceInValue(let text),
            .wildcardIsLiteral(let text), .wildcardInPrincipal(let text), .unknownService(let text, _),
            .variableIsLiteral(let text), .conditionNeverHolds(let text):
            text
        case .unreadableValue(let value): value.value ?? value.key
        case .noActionForResource: nil
        }
    }
}

extension PolicyDocument {
    /// The search for a similar name is slow, so only the first warnings get one.
    private static let maximumSuggestions: Int = 50

    /// Warnings about the policy, by statement in order.
    public func advice(with vocabulary: PolicyVocabulary) -> [PolicyAdvice] {
        var (advice, count): ([PolicyAdvice], Int) = ([], 0)
        for (index, statement) in statements.enumerated() {
            let advisor = StatementAdvisor(statement: statement, version: version)
            var seen: Set<PolicyAdvice.Warning> = []
            for warning in advisor.warnings(with: vocabulary) where seen.insert(warning).inserted {
                count += 1
                let complete = count <= Self.maximumSuggestions ? vocabulary.suggesting(warning) : warning
                if vocabulary.excuses(complete) { continue }
                advice.append(PolicyAdvice(statementIndex: index, warning: complete))
            }
        }
        return advice
    }
}
