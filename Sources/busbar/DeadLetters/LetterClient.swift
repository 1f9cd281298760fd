import AWSWire
import AdminAPI
import ArgumentParser
import EventModel
import InspectionAPI
import NodeSupport
import Queues
import Router
import SansIO
import TypedInput

/// Sends the requests of `busbar dlq` to the admin address, or as the signed operations that correspond to them.
enum LetterClient {
    case admin(AdminClient)
    case tenant(SignedCalls)

    init(_ command: some SharedCommand, region: String? = nil) throws {
        self = try command.tenantCalls(region: region).map(Self.tenant) ?? .admin(command.node.client())
    }

    func queues(of account: String? = nil) throws -> LetterQueues {
        try LetterQueues(json: send(.with { $0.account = account }))
    }

    /// The caller's rules on other accounts' buses that have letters. An operator sees those in the owners' kept queues.
    func subscriptions() throws -> [LetterQueues.Queue] {
        guard case .tenant(var calls) = self else { return [] }
        var counts: [String: Int] = [:]
        for target in try calls.unwellTargets() where target["kind"] == "subscription" {
            for letters in (target["letters"]?.array ?? []).compactMap(\.object) {
                guard let rule = letters["queue"]?.string, Self.isRule(rule) else { continue }
                counts[rule, default: 0] += letters["count"]?.integer ?? 0
            }
        }
        return try counts.sorted { $0.key < $1.key }.map {
            try LetterQueues.Queue(json: ["queue": .string($0.key), "messages": .integer($0.value)])
        }
    }

    /// The caller's subscriptions with a name or an ARN, or all. An operator has none.
    func subscriptions(named name: String?) throws -> [JSONObject] {
        guard case .tenant(var calls) = self else { return [] }
        do {
            return try calls.all("ListSubscriptions", "subscriptions", name.map { ["name": .string($0)] } ?? [:])
        } catch let failure as SignedCalls.Failure where failure.isUnavailable {
            // An older node, or a narrower policy, may still tell the rules on classic buses.
            let rules: [String]
            do { rules = try calls.boundRules() } catch let other as SignedCalls.Failure where other.isUnavailable {
                return []
            }
            return rules.filter { name == nil || NameChoice.lastPart(of: $0) == name }.map {
                ["arn": .string($0), "name": .string(NameChoice.lastPart(of: $0))]
            }
        }
    }

    func send(_ body: LetterInput) throws -> JSONObject {
        switch self {
        case .admin(let client): return try client.call(\.letters, body)
        case .tenant(var calls):
            guard body.account == nil else {
                throw ValidationError("An access key shows its own account: omit --account.")
            }
            var input = body.json
            input["action"] = nil
            input["from"] = body.from.map { Timestamp(milliseconds: Int64(max(0, $0))).jsonSeconds }
            input["before"] = body.before.map { Timestamp(milliseconds: Int64(max(0, $0))).jsonSeconds }
            let action = body.action.flatMap(LetterRequest.Action.init)
            guard let rule = body.queue, Self.isRule(rule) else {
                return try calls.call(action?.operation ?? "ListDeadLetterQueues", input)
            }
            guard let operation = action?.subscriberOperation, body.to == nil, body.rule == nil else {
                throw ValidationError("`purge`, --to and --rule do not apply to a rule on another account's bus.")
            }
            input["queue"] = nil
            input["rule"] = .string(rule)
            return try calls.call(operation, input)
        }
    }

    /// Whether the ARN of a subscriber's rule stands for its letters.
    static func isRule(_ queue: String) -> Bool { BusAddress.rule(arn: queue) != nil }
}
