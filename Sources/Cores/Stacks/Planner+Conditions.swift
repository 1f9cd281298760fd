import EventModel
import SansIO
import StackResources

/// Conditions are not evaluated, and the policies outside the stack are not read. So any tag may be one that a Deny tests.
extension Planner {
    func risksOfConditions(beside writes: [AccessWrite]) -> [String] {
        let denies: [String] = former.sortedEntries.flatMap(\.denyTexts) + steps.flatMap(\.denies).map(\.text)
        let testsTags: Bool = denies.contains { $0.lowercased().contains("tag/") }
        let changesAccess: Bool = !writes.isEmpty || steps.contains(where: \.isUsableAtOnce)
        let retagged: [Step] = steps.filter { !$0.isNew && !$0.tagChange.isEmpty }
        // A Deny may compare the tags of an identity with those of a resource.
        let mayCross: Bool = retagged.contains { (step: Step) -> Bool in
            step.entry.type.hasBytePrefix("AWS::IAM::")
                && retagged.contains { $0.tagChange != step.tagChange }
        }
        let tested: [Step] = retagged.filter { changesAccess || mayCross || (testsTags && $0.tagChange.takesTwoCalls) }
        guard !tested.isEmpty else { return [] }
        let ids: String = tested.map(\.resource.logicalID).joined(separator: ", ")
        return [
            "A Deny may test the tags of \(ids). It may not apply while the deployment changes them. "
                + "To avoid that, change tags and access in separate deployments, and add tags before you remove others."
        ]
    }

    /// For a policy whose statements the plan cannot tell.
    func risksOfUnreadPolicies() -> [String] {
        let documents: [String] = ["Policy", "PolicyDocument", "Statement", "AssumeRolePolicyDocument", "KeyPolicy"]
        func isUnread(_ value: JSONValue) -> Bool {
            guard let object = value.object else { return value.array?.contains(where: isUnread) == true }
            return object.members.contains {
                isUnread($0.value)
                    || (documents.contains($0.key) && $0.value.elements.contains(.string(Step.unknownValue)))
            }
        }
        return steps.filter { Activity.hasStatements($0.entry.type) && isUnread(.object($0.goal)) }.map {
            "A policy of \($0.resource.logicalID) cannot be read before the resources in it exist, so a Deny in it may come late. "
                + "To avoid that, write it as an object."
        }
    }
}

/// How the tags of a resource differ from each version that it may have.
struct TagChange: Equatable {
    /// The tags that are new or get another value.
    private var written: [Tag] = []
    private var removed: [Tag] = []
    /// The keys of the tags that go or get another value.
    private(set) var lostKeys: Set<TextKey> = []

    init() {}

    /// `present` has the tags of others too.
    init(from formers: [JSONObject], present: [Tag], to wanted: JSONObject) {
        let tags: [Tag] = ResourceSpec(owner: "", properties: wanted).tags
        for former in formers.map({ ResourceSpec(owner: "", properties: $0).tags }) {
            written += tags.filter { !former.contains($0) && !written.contains($0) }
            lostKeys.formUnion(former.filter { !tags.contains($0) }.map { TextKey($0.key) })
            removed += former.merging([], removing: (tags + removed).map(\.key))
        }
        // IAM and the conditions of policies ignore the case of a key.
        for tag in tags where !present.contains(tag) {
            lostKeys.formUnion(present.filter { $0.key.lowercased() == tag.key.lowercased() }.map { TextKey($0.key) })
        }
        written.sort { TextKey($0.key) < TextKey($1.key) }
        removed.sort { TextKey($0.key) < TextKey($1.key) }
    }

    var isEmpty: Bool { written.isEmpty && removed.isEmpty }
    var takesTwoCalls: Bool { !written.isEmpty && !removed.isEmpty }
}
