import EventModel
import SansIO

/// The statements that limit the grants of accounts, or those of organizations. Holders with the same limit share one.
struct GrantLimits {
    private static let prefix: String = "BusbarLimit"

    let kind: GrantHolder.Kind
    /// The ARN of the bus.
    let bus: String

    /// Those who have a limit.
    func members(in policy: EditedPolicy) -> [String] { policy.statements.flatMap(members(of:)) }

    func limits(of id: String, in policy: EditedPolicy) -> [GrantLimit] {
        policy.statements.filter { members(of: $0).contains(id) }.compactMap(GrantLimit.init(statement:))
    }

    /// The limits of statements that a restore or a person has written, as far as they may apply to a holder.
    func foreignLimits(of id: String, in policy: EditedPolicy) -> [(statement: JSONValue, limit: GrantLimit)] {
        policy.statements.compactMap { statement in
            let sid: String? = statement.object?["Sid"]?.string
            let principals: String = statement.object?["Principal"]?.text ?? "*"
            guard sid?.hasBytePrefix(Self.prefix) != true, statement.object?["Effect"] == "Deny",
                principals.contains(id) || principals.contains("*")
            else { return nil }
            return GrantLimit(statement: statement).map { (statement, $0) }
        }
    }

    /// Replaces a holder's limit of one form.
    func set(_ limit: GrantLimit?, as form: GrantLimit.Form, of id: String, in policy: inout EditedPolicy)
        throws(AdvisedFailure)
    {
        var statements: [JSONValue] = []
        var missing: GrantLimit? = limit
        let isInForce: Bool = limits(of: id, in: policy).contains { $0 == limit }
        for present in policy.statements {
            let listed: [String] = members(of: present)
            guard let own = GrantLimit(statement: present), own.form == form, let sid = present.object?["Sid"]?.string,
                listed.contains(id) || own == missing && !isInForce && !listed.isEmpty
            else {
                statements.append(present)
                continue
            }
            guard present.isEquivalent(to: statement(sid, own, for: listed)) else {
                throw AdvisedFailure(
                    "The statement \(sid) in the policy has been edited, so this command does not change it.",
                    "Edit it with PutResourcePolicy or in the console, or give it another Sid and repeat the command."
                )
            }
            if own == missing {
                missing = nil
                statements.append(isInForce ? present : statement(sid, own, for: listed + [id]))
            } else if case let rest = listed.filter({ $0 != id }), !rest.isEmpty {
                statements.append(statement(sid, own, for: rest))
            }
        }
        if let missing {
            let used: Set<String> = Set(statements.compactMap { $0.object?["Sid"]?.string })
            var number: Int = 1
            while used.contains("\(Self.prefix)\(number)") { number += 1 }
            statements.append(statement("\(Self.prefix)\(number)", missing, for: [id]))
        }
        policy.statements = statements
    }

    private func members(of statement: JSONValue) -> [String] {
        statement.object?["Sid"]?.string?.hasBytePrefix(Self.prefix) == true ? kind.members(of: statement) : []
    }

    private func statement(_ sid: String, _ limit: GrantLimit, for members: [String]) -> JSONValue {
        var condition: JSONObject = limit.condition
        if kind == .organization { condition["StringEquals"] = .object(["aws:PrincipalOrgID": .strings(members)]) }
        return .object([
            "Sid": .string(sid), "Effect": "Deny", "Principal": kind.principal(of: members),
            "Action": "events:CreateSubscriber", "Resource": .string(bus), "Condition": .object(condition),
        ])
    }
}
