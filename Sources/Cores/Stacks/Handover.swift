import EventModel
import SansIO
import StackResources
import StackTemplates

/// Lets a Deny move without a lapse: a resource keeps what another may take over until the deployment is committed.
///
/// So a rollback, too, finds each Deny still in its former place.
struct Handover {
    private struct Gain {
        let logicalID: String
        let isOfIAM: Bool
        let holders: Set<TextKey>
        let restriction: Restriction

        /// What an attached policy, a group or a boundary denies is not known, so it may be any Deny of an identity.
        func takes(_ former: Restriction, from step: Step) -> Bool {
            guard isOfIAM == step.entry.type.hasBytePrefix("AWS::IAM::") else { return false }
            let isElsewhere: Bool = logicalID != step.resource.logicalID
            guard former.isDeny else { return isElsewhere || restriction.isDeny }
            guard isElsewhere || restriction.policyName != former.policyName else { return false }
            return !restriction.isDeny || former.resembles(restriction)
        }
    }

    private var gains: [Gain] = []

    /// Notes the restrictions that a step adds. Those of a new identity or bus take the place of none.
    mutating func note(_ wanted: Wanted, of step: Step) {
        let type: String = step.entry.type
        let isPolicy: Bool = type.hasSuffix("Policy")
        guard Activity.sharesPolicies(type), isPolicy || step.kind != .create else { return }
        let recorded: [Restriction] = Restriction.all(in: step.entry.settled?.properties ?? [:], of: type)
        let live: [Restriction] = Restriction.all(in: step.live?.properties ?? [:], of: type)
        let properties: JSONObject = wanted.value.json(replacingUnknown: .null).object ?? [:]
        let all: [Restriction] = Restriction.all(in: properties, of: type)
        var added: [Restriction] = all.filter { !$0.isAmong(recorded) || !$0.isAmong(live) }
        // All Denies of a policy are new to a new holder.
        if isPolicy, added.contains(where: { !$0.isDeny }) { added = all.filter(\.isDeny) }
        let isOfIAM: Bool = type.hasBytePrefix("AWS::IAM::")
        let holders: Set<TextKey> = Self.holders(in: step.live?.properties ?? [:])
            .subtracting(Self.holders(in: step.entry.settled?.properties ?? [:])).union(Self.holders(in: properties))
        gains += added.map {
            Gain(logicalID: step.resource.logicalID, isOfIAM: isOfIAM, holders: holders, restriction: $0)
        }
    }

    /// The roles and queues that the properties name. All users and groups count as one, because the memberships are not known.
    private static func holders(in properties: JSONObject) -> Set<TextKey> {
        func values(_ names: String...) -> [JSONValue] { names.flatMap { properties[$0]?.elements ?? [] } }
        var keys: [String] = values("Roles", "RoleName").compactMap(\.string).map { "role " + $0.lowercased() }
        keys += values("Queues", "Queue").compactMap(\.string)
        if !values("Users", "UserName", "Groups", "GroupName").isEmpty { keys.append("users") }
        return Set(keys.map { TextKey($0) })
    }

    /// The properties that the resource has until the commit; nil if they are the wanted ones. The holders in `leaving` are spared anyway.
    func interim(of step: Step, becoming wanted: JSONObject, leaving: @autoclosure () -> Set<TextKey>) -> JSONObject? {
        guard !gains.isEmpty, let live = step.live?.properties, Activity.sharesPolicies(step.entry.type) else {
            return nil
        }
        let type: String = step.entry.type
        let isPolicy: Bool = type.hasSuffix("Policy")
        let present: [Restriction] = Restriction.all(in: live, of: type)
        let spared: Set<TextKey> = isPolicy ? leaving() : []
        let recorded: [Restriction] = step.entry.versions.flatMap {
            Restriction.all(in: Entry.omitting(spared, from: $0.properties, unlessIn: wanted), of: type)
        }
        let denies: [Restriction] = recorded.filter(\.isDeny)
        let receivers: [Gain] = gains.filter { (gain: Gain) -> Bool in denies.contains { gain.takes($0, from: step) } }
        let keptHolders: Set<TextKey> = Set(receivers.flatMap(\.holders))
        var result: JSONObject = wanted
        var holdsLinks: Bool = false
        for restriction in recorded where !restriction.value.hasSecret && restriction.isAmong(present) {
            let isHolder: Bool = isPolicy && !restriction.isDeny
            let isTaken: Bool =
                isHolder
                ? !keptHolders.isDisjoint(with: Self.holders(in: [restriction.property: restriction.value]))
                : gains.contains { $0.takes(restriction, from: step) }
            guard isTaken, wanted[isHolder ? "PolicyDocument" : restriction.property]?.hasSecret != true,
                !restriction.isAmong(Restriction.all(in: result, of: type))
            else { continue }
            restriction.add(to: &result)
            holdsLinks = holdsLinks || !restriction.isDeny
        }
        if holdsLinks { Self.withholdRights(in: &result, beyond: step.entry.earliest.properties, live: live) }
        return result == wanted ? nil : result
    }

    /// What is kept for its Denies may also allow. So a holder that leaves gets no new grant, and a boundary that goes stays as long.
    private static func withholdRights(in properties: inout JSONObject, beyond former: JSONObject, live: JSONObject) {
        if properties[Entry.boundary]?.isBlank != false, former[Entry.boundary]?.isBlank == false {
            properties[Entry.boundary] = live[Entry.boundary]
        }
        guard var document = properties["PolicyDocument"]?.object, let statements = document["Statement"]?.elements
        else { return }
        let granted: [JSONValue] = former["PolicyDocument"]?.object?["Statement"]?.elements ?? []
        let kept: [JSONValue] = statements.filter { (statement: JSONValue) -> Bool in
            !statement.denyStatements.isEmpty || granted.contains { PropertyShape.document.matches(statement, $0) }
        }
        guard kept.count < statements.count, !kept.isEmpty else { return }
        document["Statement"] = .array(kept)
        properties["PolicyDocument"] = .object(document)
    }
}
