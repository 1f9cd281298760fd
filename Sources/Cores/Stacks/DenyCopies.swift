import EventModel
import SansIO
import StackResources

/// A new queue or bus is created with copies of the Denies of its policy, so nobody whom they refuse can configure it first.
///
/// A copy leaves out what is not known yet, and so denies at least as much. It exempts the caller, who has yet to write the policy.
struct DenyCopies {
    /// More would not fit beside the policy. One statement that denies every action takes their place.
    private static let maximumBytes: Int = 4_096
    private static let maximumCount: Int = 8
    /// That statement stays until the last Deny is written, so it lists their principals only if they are few.
    private static let maximumPrincipalBytes: Int = 512
    private static let exempting: String = "ArnNotLikeIfExists"
    private static let callerKey: String = "aws:PrincipalArn"

    let names: StackNames
    /// As GetCallerIdentity returns it.
    let callerARN: String

    /// For steps in the order of their execution: the statements by the marks of their queues and buses.
    func statements(for steps: [Step]) -> [TextKey: [JSONValue]] {
        let closed: Set<TextKey> = Set(steps.closedQueues.map(\.key))
        var result: [TextKey: [JSONValue]] = [:]
        for holder in steps where holder.isNew {
            let isQueue: Bool = closed.contains(holder.entry.key)
            guard isQueue || holder.entry.type == "AWS::Events::EventBus" else { continue }
            let id: String = holder.resource.logicalID
            let policies: [Step] = steps.filter {
                !$0.denies.isEmpty && ($0.entry.key == holder.entry.key || $0.guardedHolders.contains(id))
            }
            let copies: [JSONValue] = copies(of: policies, service: isQueue ? "sqs" : "events")
            result[TextKey(names.owner(of: holder.entry))] = (isQueue ? [PendingDeny.closing] : []) + copies
        }
        return result
    }

    private func copies(of policies: [Step], service: String) -> [JSONValue] {
        let copies: [JSONValue] = policies.flatMap { (policy: Step) -> [JSONValue] in
            policy.denies.enumerated().map { copy($1.object ?? [:], number: $0, of: policy, service: service) }
        }
        guard copies.count > Self.maximumCount || JSONValue.array(copies).bytes.count > Self.maximumBytes,
            let last = policies.last
        else { return copies }
        let principals: [JSONObject] = copies.compactMap { $0.object?["Principal"]?.object }
        var whole: JSONObject = JSONObject()
        if principals.count == copies.count, principals.allSatisfy({ $0.members.map(\.key) == ["AWS"] }) {
            let all: [TextKey] = principals.flatMap { $0["AWS"]?.elements ?? [] }.compactMap(\.string).map {
                TextKey($0)
            }
            let union: JSONValue = .object(["AWS": .array(Set(all).sorted().map { .string($0.text) })])
            if union.bytes.count <= Self.maximumPrincipalBytes { whole["Principal"] = union }
        }
        return [copy(whole, number: 0, of: last, service: service)]
    }

    private func copy(_ deny: JSONObject, number: Int, of policy: Step, service: String) -> JSONValue {
        var copy: JSONObject = [
            "Sid": .string(PendingDeny.sid(number, of: names.owner(of: policy.entry))), "Effect": "Deny",
        ]
        for field in ["Principal", "Action", "Resource"] {
            if let name = [field, "Not" + field].first(where: { deny[$0]?.isKnown == true }) {
                copy[name] = deny[name]
            } else {
                copy[field] = .string(field == "Action" ? "\(service):*" : "*")
            }
        }
        var condition: JSONObject = JSONObject((deny["Condition"]?.object?.members ?? []).filter(\.value.isKnown))
        var exemptions: JSONObject = condition[Self.exempting]?.object ?? [:]
        exemptions[Self.callerKey] = .array((exemptions[Self.callerKey]?.elements ?? []) + callerPatterns)
        condition[Self.exempting] = .object(exemptions)
        copy["Condition"] = .object(condition)
        return .object(copy)
    }

    /// The ARN of a session lacks the path of its role.
    private var callerPatterns: [JSONValue] {
        guard let arn = ARN(callerARN), arn.resource.hasBytePrefix("assumed-role/") else { return [.string(callerARN)] }
        let role: Substring = arn.resource.split(separator: "/").dropFirst().first ?? ""
        return ["", "*/"].map { .string("arn:*:iam::\(arn.account):role/\($0)\(role)") }
    }
}

extension JSONValue {
    /// Whether no part of it is ``Step/unknownValue``.
    var isKnown: Bool {
        guard let parts = array ?? object?.members.map(\.value) else { return string != Step.unknownValue }
        return parts.allSatisfy(\.isKnown)
    }
}
