import EventModel
import RuleCatalog
import SansIO
import StackCalls

/// The permission of an account or an organization to subscribe to a bus.
///
/// All accounts share one statement, and all organizations another, so that hundreds fit into the policy. The console's
/// `subscriptions/grants.js` edits the same statements.
struct SubscriberGrant {
    enum Kind {
        case account, organization

        /// Those whom a statement names.
        func members(of statement: JSONValue) -> [String] {
            let path: [String] =
                self == .account ? ["Principal", "AWS"] : ["Condition", "StringEquals", "aws:PrincipalOrgID"]
            let list: JSONValue? = path.reduce(statement) { (value: JSONValue?, key: String) in value?.object?[key] }
            return list?.elements.compactMap(\.string) ?? []
        }

        func principal(of members: [String]) -> JSONValue {
            self == .account ? .object(["AWS": .strings(members)]) : "*"
        }
    }

    let kind: Kind
    let id: String
    let bus: any GrantingBus
    let calls: SubscriptionCalls

    private var sid: String { kind == .account ? "BusbarSubscribers" : "BusbarSubscriberOrganizations" }
    private var subject: String { "\(kind == .account ? "Account" : "Organization") \(id)" }

    private var limits: GrantLimits { GrantLimits(kind: kind, bus: bus.identifier) }

    /// One write has the grant and its limits, so it is never wider than asked.
    func allow(with changes: [GrantLimit.Part: GrantLimit?]) throws {
        var included: [String] = []
        var foreign: [(sid: String?, limit: GrantLimit)] = []
        let isNew: Bool = try calls.untilCurrent {
            var policy: EditedPolicy = try bus.readPolicy(calls)
            let index: Int? = position(in: policy)
            let present: [String] = index.map { kind.members(of: policy.statements[$0]) } ?? []
            if let index, !policy.statements[index].isEquivalent(to: statement(for: present)) { throw editedByHand }
            var isChanged: Bool = !present.contains(id)
            if isChanged || !changes.isEmpty { try policy.enableVariables() }
            if isChanged {
                let extended: JSONValue = statement(for: present + [id])
                if let index { policy.statements[index] = extended } else { policy.statements.append(extended) }
            }
            for part in GrantLimit.Part.allCases {
                guard let limit = changes[part] else { continue }
                if try limits.set(limit, as: part, of: id, in: &policy) { isChanged = true }
            }
            included = limits.limits(of: id, in: policy).map(\.summary)
            foreign = limits.foreignLimits(of: id, in: policy)
            if isChanged { try write(policy) }
            return isChanged
        }
        for (sid, limit) in foreign {
            calls.warn(
                "\(Self.name(ofStatement: sid)) may limit \(id) to \(limit.summary). "
                    + "This command leaves it as it is; edit it with \(bus.policyCall) or in the console."
            )
        }
        let scope: String =
            included.isEmpty ? ", with:" : ". It gets \(included.joined(separator: ", and ")). It subscribes with:"
        calls.conclude(
            "\(subject) \(isNew ? "can now" : "can already") subscribe\(scope)",
            "  busbar subscription create NAME --bus \(bus.identifier) --pattern JSON --queue QUEUE",
            result: ["bus": .string(bus.identifier)]
        )
    }

    /// Its limits stay, so that neither another statement nor a later `allow` gives it more than it had.
    func disallow() throws {
        var others: [JSONValue] = []
        var kept: [String] = []
        let wasListed: Bool = try calls.untilCurrent {
            var policy: EditedPolicy = try bus.readPolicy(calls)
            others = policy.statements
            guard let index = position(in: policy), case let present = kind.members(of: others[index]),
                present.contains(id)
            else { return false }
            guard others.remove(at: index).isEquivalent(to: statement(for: present)) else { throw editedByHand }
            let rest: [String] = present.filter { $0 != id }
            policy.statements.replaceSubrange(index...index, with: rest.isEmpty ? [] : [statement(for: rest)])
            kept = limits.limits(of: id, in: policy).map(\.summary)
            try write(policy)
            return true
        }
        for other in others.compactMap(\.object) where mayAllow(other) {
            let name: String = Self.name(ofStatement: other["Sid"]?.string)
            calls.warn("\(name) may still let \(id) subscribe. See `\(bus.policyCommand)`.")
        }
        guard wasListed else {
            return calls.conclude("\(subject) is not in the statement \(sid). Nothing was changed.")
        }
        calls.conclude(
            "\(subject) is removed from the policy."
                + (kept.isEmpty ? "" : " If it is allowed again, it still gets \(kept.joined(separator: ", and "))."),
            "\(bus.afterWithdrawal): see `busbar subscription subscribers \(bus.name)`."
        )
    }

    private static func name(ofStatement sid: String?) -> String {
        sid.map { "The statement \($0)" } ?? "A statement without a Sid"
    }

    private var editedByHand: AdvisedFailure {
        AdvisedFailure(
            "The statement \(sid) in the policy of \(bus.name) has been edited, so this command does not change it.",
            "Edit it with \(bus.policyCall) or in the console, or give it another Sid and repeat the command."
        )
    }

    private func position(in policy: EditedPolicy) -> Int? {
        policy.statements.firstIndex { $0.object?["Sid"] == .string(sid) }
    }

    private func statement(for members: [String]) -> JSONValue {
        var terms: JSONObject = bus.subscriberTerms
        if kind == .organization {
            var condition: JSONObject = terms["Condition"]?.object ?? [:]
            let equal: JSONObject = condition["StringEquals"]?.object ?? [:]
            condition["StringEquals"] = .object(equal.adding(["aws:PrincipalOrgID": .strings(members)]))
            terms["Condition"] = .object(condition)
        }
        let head: JSONObject = ["Sid": .string(sid), "Effect": "Allow", "Principal": kind.principal(of: members)]
        return .object(head.adding(terms))
    }

    /// Errs towards true, because the organization of an account is not known here.
    private func mayAllow(_ statement: JSONObject) -> Bool {
        let principals: String = statement["Principal"]?.text ?? "*"
        let isOtherOrganization: Bool = kind == .organization && statement["Sid"] == .string(sid)
        return !isOtherOrganization && (principals.contains(id) || principals.contains("*"))
            && allowsSubscribing(statement)
    }

    private func allowsSubscribing(_ statement: JSONObject) -> Bool {
        guard statement["Effect"] == "Allow" else { return false }
        return (statement["Action"] ?? "*").elements.compactMap(\.string).contains { (action: String) -> Bool in
            bus.subscribingAction.lowercased().hasBytePrefix(
                String(action.lowercased().prefix { $0 != "*" && $0 != "?" })
            )
        }
    }

    private func write(_ policy: EditedPolicy) throws {
        do { try bus.write(policy, calls) } catch {
            guard error.code == "PolicyLengthExceededException" else { throw error }
            throw AdvisedFailure(
                "The policy of \(bus.name) would exceed its size limit, with \(policy.text.utf16.count) characters. Nothing was changed.",
                "Allow an organization with --organization instead of its accounts, or remove other statements."
            )
        }
    }
}
