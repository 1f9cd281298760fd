import EventModel
import SansIO
import StackCalls
import StackResources

/// A statement, an attachment or an inline policy exists only once. If two owners name it, either can remove it for both.
extension Planner {
    /// The updates that begin to name such a part, which is there already and is not the stack's.
    func risksOfTakeovers() throws(StackError) -> [String] {
        let updates: [Step] = steps.filter {
            $0.kind != .create && $0.change != nil && Activity.sharesPolicies($0.entry.type)
        }
        guard !updates.isEmpty else { return [] }
        let site: ResourceSite = survey.inspector.site
        var own: SharedParts = SharedParts()
        for entry in former.sortedEntries {
            for settings in entry.versions { own.add(settings.properties, of: entry.type, at: site) }
        }
        func isOwn(_ properties: JSONObject, of type: String) -> Bool {
            var part: SharedParts = SharedParts()
            part.add(properties, of: type, at: site)
            return own.overlaps(part)
        }
        var risks: [String] = []
        for step in updates {
            var isTaking: Bool = step.listedOutsideParts.contains { !isOwn($0, of: step.entry.type) }
            for part in step.partsByHolder where !isTaking && !isOwn(part, of: step.entry.type) {
                let inspector: Inspector = survey.inspector
                isTaking = try survey.read(step.entry) { () throws(CallFailure) -> Bool in
                    try inspector.occupant(of: step.entry, part) != nil
                }
            }
            guard isTaking else { continue }
            risks.append(
                "\(step.resource.logicalID) gains a statement, a policy, an attachment or a group that another has put there. Either could then "
                    + "remove it for both. To avoid that, give yours a Sid or a name of its own, or leave it out."
            )
        }
        return risks
    }
}

extension Step {
    /// For a policy of queues or an inline one: its properties with one holder, and for a queue with one statement.
    fileprivate var partsByHolder: [JSONObject] {
        let isOfQueues: Bool = entry.type.hasBytePrefix("AWS::SQS::")
        guard isOfQueues || Placement.isInlinePolicy(entry.type), let document = goal["PolicyDocument"],
            goal["PolicyName"]?.string != Self.unknownValue
        else { return [] }
        let lists: [String] = Placement.holderLists.filter { goal[$0] != nil }
        var parts: [JSONObject] = lists.isEmpty ? [goal] : []
        for list in lists {
            for holder in goal[list]?.array ?? [] where holder.string != Self.unknownValue {
                var part: JSONObject = JSONObject(goal.members.filter { !lists.contains($0.key) })
                part[list] = .array([holder])
                parts.append(part)
            }
        }
        guard isOfQueues else { return parts }
        return parts.flatMap { (part: JSONObject) -> [JSONObject] in
            document.statements.map { (statement: JSONValue) -> JSONObject in
                var single: JSONObject = part
                single["PolicyDocument"] = .object(["Statement": .array([statement])])
                return single
            }
        }
    }

    /// For a bus, an identity or a managed policy: its name with each part that it has from another, and begins to name.
    fileprivate var listedOutsideParts: [JSONObject] {
        guard let live, !entry.type.hasBytePrefix("AWS::SQS::") else { return [] }
        var noted: Entry = entry
        noted.outsideParts = [:]
        noted.noteOutsideParts(in: live, namedBy: Settings(properties: goal), type: resource.type)
        let names: [String] = Placement(resource.type.schema).properties + ["Path"]
        let base: JSONObject = JSONObject(goal.members.filter { names.contains($0.key) })
        return noted.outsideParts.members.filter { !["Tags", Entry.boundary].contains($0.key) }.flatMap {
            (member: JSONObject.Member) -> [JSONObject] in
            let statements: [JSONValue] = member.value.statements.map { .object(["Statement": .array([$0])]) }
            return (member.value.array?.map { .array([$0]) } ?? statements).map { (value: JSONValue) -> JSONObject in
                var part: JSONObject = base
                part[member.key] = value
                return part
            }
        }
    }
}
