import EventModel
import SansIO

/// One of the statements that say who may subscribe to a bus. Its members share it, so that hundreds fit into the policy.
///
/// The console's `subscriptions/grants.js` edits the same statements.
struct GrantList {
    /// The `Sid` of each.
    enum Name: String, CaseIterable {
        case accounts = "BusbarSubscribers"
        case organizations = "BusbarSubscriberOrganizations"
        /// The accounts that may not subscribe, whichever statement admits them.
        case exclusions = "BusbarExcludedSubscribers"

        init(allowing kind: GrantHolder.Kind) { self = kind == .account ? .accounts : .organizations }
    }

    let name: Name
    let bus: any GrantingBus

    private var kind: GrantHolder.Kind { name == .organizations ? .organization : .account }

    func members(in policy: EditedPolicy) -> [String] {
        position(in: policy).map { kind.members(of: policy.statements[$0]) } ?? []
    }

    /// Whether the statement is missing, or as this type writes it.
    func isIntact(in policy: EditedPolicy) -> Bool {
        position(in: policy).map { policy.statements[$0].isEquivalent(to: statement(for: members(in: policy))) } ?? true
    }

    func set(_ id: String, isListed: Bool, in policy: inout EditedPolicy) throws(AdvisedFailure) {
        let present: [String] = members(in: policy)
        guard isListed || present.contains(id) else { return }
        guard isIntact(in: policy) else {
            throw AdvisedFailure(
                "The statement \(name.rawValue) in the policy of \(bus.name) has been edited, so this command does not change it.",
                "Edit it with \(bus.policyCall) or in the console, or give it another Sid and repeat the command."
            )
        }
        guard present.contains(id) != isListed else { return }
        let wanted: [String] = isListed ? present + [id] : present.filter { $0 != id }
        let end: Int = policy.statements.count
        let place: Range<Int> = position(in: policy).map { $0..<$0 + 1 } ?? end..<end
        policy.statements.replaceSubrange(place, with: wanted.isEmpty ? [] : [statement(for: wanted)])
    }

    private func position(in policy: EditedPolicy) -> Int? {
        policy.statements.firstIndex { $0.object?["Sid"] == .string(name.rawValue) }
    }

    private func statement(for members: [String]) -> JSONValue {
        var terms: JSONObject = bus.subscriberTerms
        switch name {
        case .accounts: break
        case .organizations:
            var condition: JSONObject = terms["Condition"]?.object ?? [:]
            let equal: JSONObject = condition["StringEquals"]?.object ?? [:]
            condition["StringEquals"] = .object(equal.adding(["aws:PrincipalOrgID": .strings(members)]))
            terms["Condition"] = .object(condition)
        case .exclusions:
            // The account may also be a publisher, which describes the bus.
            terms["Action"] = terms["Action"].map { .array($0.elements.filter { $0 != "events:DescribeEventBus" }) }
            terms["Condition"] = nil
        }
        let head: JSONObject = [
            "Sid": .string(name.rawValue), "Effect": name == .exclusions ? "Deny" : "Allow",
            "Principal": kind.principal(of: members),
        ]
        return .object(head.adding(terms))
    }
}
