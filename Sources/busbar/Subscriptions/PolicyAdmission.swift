import AccessPolicy
import EventModel
import SansIO

/// Finds the statements of a bus's policy that decide whether an account or an organization can subscribe.
///
/// Only the holder's ID is known: not the organization of an account, nor its users, addresses or tags. So an Allow counts unless it is
/// certain not to match, and a Deny only if it is certain to match.
struct PolicyAdmission {
    private static let eventKeys: [String] = [
        "events:source", "events:detail-type", "events:contentfilterpresent", "events:metadata/",
    ]

    let holder: GrantHolder
    let bus: any GrantingBus
    let policy: EditedPolicy

    /// The Allows that may let the holder subscribe. For an organization, those that name single accounts do not count.
    func admitting() throws -> [JSONValue] {
        guard try denying().isEmpty else { return [] }
        return try policy.statements.filter { try mayAllow(bus.subscribingAction, by: $0) }
    }

    /// The Denies that stop all of the holder's subscriptions.
    func denying() throws -> [JSONValue] {
        try policy.statements.filter { statement in
            guard let fields = statement.object, fields["Effect"] == "Deny", fields["Resource"] != nil,
                fields["Principal"] != nil, conditions(of: fields).allSatisfy(isDecidable),
                case .deny(.explicit) = try decision(on: bus.subscribingAction, by: fields)
            else { return false }
            return true
        }
    }

    /// The Allows that may give only some events to the holder, or to an account of it. A grant without conditions overrides them.
    func choosingEvents() throws -> [JSONValue] {
        let listed: [String] = GrantList(name: .accounts, bus: bus).members(in: policy)
        return try policy.statements.filter { statement in
            let keys: [String] = conditions(of: statement.object ?? [:]).map(\.key)
            guard keys.contains(where: { Self.eventKeys.contains(where: $0.lowercased().hasBytePrefix) }) else {
                return false
            }
            let named: [GrantHolder] = GrantHolder.Kind.account.members(of: statement)
                .map { ARN($0)?.account ?? $0 }.filter { AccountID($0) != nil && !listed.contains($0) }
                .map { GrantHolder(kind: .account, id: $0) }
            return try ([holder] + (holder.kind == .organization ? named : [])).contains { one in
                let admission = PolicyAdmission(holder: one, bus: bus, policy: policy)
                return try [bus.subscribingAction, "events:PutRule"].contains {
                    try admission.mayAllow($0, by: statement)
                }
            }
        }
    }

    private typealias Condition = (test: String, key: String, values: JSONValue)

    private var resource: String { bus.subscriberTerms["Resource"]?.string ?? bus.identifier }

    private func mayAllow(_ action: String, by statement: JSONValue) throws -> Bool {
        guard let fields = statement.object, fields["Effect"] == "Allow" else { return false }
        let principals: String = fields["Principal"]?.text ?? "*"
        // The actions of a classic bus's subscribers are on rules.
        let isOnBusOnly: Bool = fields["Resource"]?.isEquivalent(to: .string(bus.identifier)) == true
        guard principals.contains("*") || holder.kind == .account && principals.contains(holder.id),
            !isOnBusOnly || resource == bus.identifier, !conditions(of: fields).contains(where: namesOthers)
        else { return false }
        var loosened: JSONObject = ["Effect": "Allow", "Principal": "*", "Resource": "*"]
        for name in ["Action", "NotAction"] { loosened[name] = fields[name] }
        var tests: JSONObject = [:]
        for (test, key, values) in conditions(of: fields).filter(isDecidable) {
            tests[test] = .object((tests[test]?.object ?? [:]).adding([key: values]))
        }
        if !tests.members.isEmpty { loosened["Condition"] = .object(tests) }
        return try decision(on: action, by: loosened).isAllowed
    }

    private func conditions(of statement: JSONObject) -> [Condition] {
        (statement["Condition"]?.object?.members ?? []).flatMap { test in
            (test.value.object?.members ?? []).map { (test.key, $0.key, $0.value) }
        }
    }

    private func isDecidable(_ condition: Condition) -> Bool {
        let key: String = condition.key.lowercased()
        return (key == "aws:principalaccount" || key == "aws:principalorgid" && holder.kind == .organization)
            && !condition.values.text.contains("${")
    }

    /// Whether a condition admits only principals of other accounts, or only parts of other organizations.
    private func namesOthers(_ condition: Condition) -> Bool {
        guard let test = ConditionOperator(condition.test), !test.isNegated, !test.ifExists, test.comparison != .null,
            test.quantifier != .forAllValues
        else { return false }
        let values: [String] = condition.values.elements.map { $0.string ?? "" }
        switch condition.key.lowercased() {
        case "aws:principalarn":
            return values.allSatisfy { ARN($0).map { AccountID($0.account) != nil && $0.account != holder.id } == true }
        case "aws:principalorgpaths" where holder.kind == .organization:
            return values.allSatisfy { $0.contains(/^o-[\w\-]+\//) && !$0.hasBytePrefix("\(holder.id)/") }
        default: return false
        }
    }

    /// What one statement says to the root of the account, or to that of an account of the organization which it does not name.
    private func decision(on action: String, by statement: JSONObject) throws -> PolicyDecision {
        let isAccount: Bool = holder.kind == .account
        guard let account = isAccount ? AccountID(holder.id) : AccountID(number: 0) else {
            throw AdvisedFailure("\(holder.id) is not the ID of an account.")
        }
        let root: Principal = .root(of: account, attributes: .init(organizationID: isAccount ? nil : holder.id))
        return PolicyEvaluator.decide(
            AuthorizationRequest(principal: root, action: PolicyAction(action), resource: resource),
            resourcePolicy: try CompiledPolicy(parsing: EditedPolicy([.object(statement)]).text),
            identityPolicies: .none,
            resourceAccount: account,
            demandsResourceGrant: true
        )
    }
}

extension JSONValue {
    /// How a sentence names this statement of a policy.
    var statementName: String { object?["Sid"]?.string.map { "the statement \($0)" } ?? "a statement without a Sid" }
}
