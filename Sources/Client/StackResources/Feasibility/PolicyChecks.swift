import EventModel
import SansIO
import StackCalls
import StackTemplates
import TemplateTree

/// Finds the policies of a deployment that have a `Sid` twice, or are too long. Whatever is not known yet counts as empty.
package struct PolicyChecks {
    private struct Place: Hashable {
        let kind: PlannedPolicy.Kind
        let holder: TextKey
    }

    private struct Statement {
        let value: StackValue
        let resource: PlannedResource
    }

    /// No policy of any kind can be longer.
    private static let maximumCharacters: Int = 131_072
    /// The least that an operator can allow for the policy of a bus.
    private static let smallestBusQuota: Int = 1_024

    private let site: ResourceSite

    package init(site: ResourceSite) { self.site = site }

    package func errors(in resources: [PlannedResource]) -> [TemplateError] {
        var groups: [[PlannedPolicy]] = []
        var indices: [Place: Int] = [:]
        for policy in resources.flatMap({ PlannedPolicy.all(of: $0, at: site) }) {
            let place: Place? = policy.holder.map { Place(kind: policy.kind, holder: TextKey($0)) }
            if let index = place.flatMap({ indices[$0] }) {
                groups[index].append(policy)
                continue
            }
            if let place { indices[place] = groups.count }
            groups.append([policy])
        }
        groups.removeAll { !$0.contains(where: \.resource.changes) }
        let needsQuota: Bool = groups.contains { $0[0].kind == .bus && Self.size(of: $0) > Self.smallestBusQuota }
        let busQuota: Int = (needsQuota ? readBusQuota() : nil) ?? Self.maximumCharacters
        return groups.flatMap { (group: [PlannedPolicy]) -> [TemplateError] in
            let documents: [[PlannedPolicy]] = Self.isMerged(group) ? [group] : group.map { [$0] }
            return documents.flatMap(Self.repeatedSids) + Self.excess(of: group, busQuota: busQuota)
        }
    }

    /// Nil if the node does not tell it to this caller. The call that writes the policy then decides.
    private func readBusQuota() -> Int? {
        do throws(CallFailure) {
            return try site.caller.call(.stacks, "ListStacks", ["Limit": 1])["BusPolicyCharacters"]?.integer
        } catch {
            return nil
        }
    }

    /// Whether their statements become one document.
    private static func isMerged(_ group: [PlannedPolicy]) -> Bool { group[0].kind == .bus || group[0].kind == .queue }

    private static func repeatedSids(in parts: [PlannedPolicy]) -> [TemplateError] {
        var seen: [TextKey: Statement] = [:]
        var errors: [TemplateError] = []
        for part in parts {
            for value in part.statements {
                guard let sid = value["Sid"]?.publicText, !sid.isEmpty,
                    let first = seen.updateValue(Statement(value: value, resource: part.resource), forKey: TextKey(sid))
                else { continue }
                let isOwn: Bool = first.resource.logicalID == part.resource.logicalID
                let isEqual: Bool = PropertyShape.document.matches(known(first.value), known(value))
                // An update can share a statement that another resource has, but a creation cannot.
                guard isOwn || !isEqual || (first.resource.isNew && part.resource.isNew) else { continue }
                let fault: String =
                    isOwn
                    ? "two statements have the Sid \(sid.prefix(100))"
                    : "\(first.resource.logicalID) also gives \(subject(of: part)) a statement with the Sid \(sid.prefix(100))"
                errors.append(part.resource.error(at: value, "\(fault). Give each a Sid of its own"))
            }
        }
        return errors
    }

    private static func excess(of group: [PlannedPolicy], busQuota: Int) -> [TemplateError] {
        let limit: Int =
            switch group[0].kind {
            case .bus: busQuota
            case .retainedBus: 20_480
            case .queue: maximumCharacters
            case .inline(.role): 10_240
            case .inline(.group): 5_120
            case .logs: 51_200
            case .inline(.user), .trust: 2_048
            case .managed: 6_144
            case .key: 32_768
            }
        let size: Int = size(of: group)
        guard size > limit, let last = group.last(where: \.resource.changes) else { return [] }
        let amount: String = group.contains(where: \.document.containsSecret) ? "too many" : "at least \(size)"
        let advice: String = last.kind == .bus ? ", or ask the operator to raise busPolicyCharacters" : ""
        let message: String =
            "\(subject(of: last)) would have \(amount) characters without white space; \(limit) are allowed. "
            + "Shorten or remove statements\(advice)"
        return [last.resource.error(at: last.document, message)]
    }

    /// No more than the service will count. A statement or an inline policy that several resources have counts once.
    private static func size(of group: [PlannedPolicy]) -> Int {
        var seen: Set<TextKey> = []
        guard isMerged(group) else {
            let distinct: [PlannedPolicy] = group.filter { seen.insert(TextKey($0.name?.lowercased() ?? "")).inserted }
            return distinct.reduce(0) { $0 + known($1.document).text.unicodeScalars.count }
        }
        let statements: [JSONValue] = group.flatMap(\.statements).map(known).filter {
            seen.insert(TextKey($0.text)).inserted
        }
        // Which `Version` and `Id` a merged policy keeps depends on the statements of others.
        return JSONValue.object(["Statement": .array(statements)]).text.unicodeScalars.count
    }

    private static func known(_ value: StackValue) -> JSONValue { value.json(replacingUnknown: "") }

    private static func subject(of policy: PlannedPolicy) -> String {
        let name: String = policy.holder?.split(separator: "/").last.map { " \($0)" } ?? ""
        switch policy.kind {
        case .bus: return "the policy of the bus\(policy.holder.map { " \($0)" } ?? "")"
        case .queue: return "the policy of the queue\(name)"
        case .inline(let kind): return "the inline policies of the \(kind.rawValue.lowercased())\(name)"
        case .trust: return "its trust policy"
        case .managed, .key, .logs, .retainedBus: return "its policy"
        }
    }
}
