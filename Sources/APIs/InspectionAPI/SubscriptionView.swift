import AWSWire
import Authorization
import BusFeeds
import Delivery
import EventModel
import Explain
import Health
import Router
import SansIO
import StorePorts
import Subscribers

/// Joins what the owner of a bus says of a subscription with what happens behind it in the subscriber's account.
final class SubscriptionView {
    private typealias Finding = (verdict: String, reason: String?)

    /// The rules of an inbox that count.
    private static let maximumRules: Int = 20
    /// The verdicts that give way to others, the worst first. Any other one stops all events, and precedes them.
    private static let verdicts: [String] = [
        "failing", "unattended", "paused", "broken", "retrying", "recovering", "letters", "gaps", "ended", "unknown",
        "running",
    ]

    private let way: SubscriptionWay
    private let access: CallerAccess
    /// The targets of the account that may not be fine.
    private let names: [TargetName]
    private var output: JSONObject = [:]
    private var findings: [Finding] = []
    private var records: [JSONObject] = []
    private var receivers: [JSONValue] = []
    private var waiting: Int = 0
    /// The account's own target revisions for which deliveries wait.
    private var revisions: [UInt64] = []
    private var router: EventRouter { access.router }
    private var health: HealthMonitor { access.explainer.health }

    init(_ way: SubscriptionWay, access: CallerAccess, names: [TargetName]) {
        (self.way, self.access, self.names) = (way, access, names)
    }

    /// Completes with nil if the caller may not know the subscription.
    func write(_ answer: APIResult, completion: @escaping (JSONObject?) -> Void) {
        if let record = way.record {
            guard access.allows("events:DescribeSubscriber", on: access.resource(way.arn)) else {
                return completion(nil)
            }
            add(record, status: answer)
            return completion(finish(lag: output["lagMilliseconds"]?.integer))
        }
        let rule: PolicyResource = access.resource(way.arn).forIdentityPolicies(of: access.call.caller.account)
        guard access.allows("events:DescribeRule", on: rule) else { return completion(nil) }
        let targets: [JSONObject] = addOwnersPart(answer)
        let inbox: BusAddress? = way.inbox ?? targets.first?["target"]?.string.flatMap { BusAddress(arn: $0) }
        var statuses: [TargetStatus] = inbox.map(addOwnPart) ?? []
        // The owner's last report stands in for its answer.
        if case .failure = answer { statuses += own(.subscription, way.arn) }
        health.addingOldest(to: statuses) { [self] complete in
            health.findOldest(among: revisions, of: access.call.caller.account) { [self] oldest in
                let starts: [Int] =
                    targets.compactMap { $0["laggingSince"]?.integer }
                    + [oldest].compactMap { $0 }.map { Int($0.milliseconds) }
                access.viewer.render { [self] in
                    complete.map { $0.json(for: access.viewer) }
                } then: { [self] shown in
                    records += shown
                    let now: Int = Int(router.context.clock.wall.milliseconds)
                    completion(finish(lag: waiting == 0 ? 0 : starts.min().map { max(0, now - $0) }))
                }
            }
        }
    }

    private func add(_ record: SubscriberRecord, status answer: APIResult) {
        receivers = [.string(record.targetARN)]
        switch answer {
        case .success(let status): output = status ?? [:]
        case .failure(let error): findings.append(("unknown", error.message))
        }
        output.put("pattern", record.filter.data)
        output.put("metadataPattern", record.filter.metadata)
        output.put("systemMetadataPattern", record.filter.systemMetadata)
        output["isPaused"] = .bool(!record.isRunning)
        records = output["health"]?.object.map { [$0] } ?? []
        let retrying: Int = output["retrying"]?.integer ?? 0
        waiting = retrying + (output["lagEvents"]?.integer ?? 0)
        if let state = output["state"]?.string {
            findings.append((state == "waiting" ? "failing" : state, output["wait"]?.object?["message"]?.string))
        }
        if output["queue"]?.object?["isUnattended"] == true {
            findings.append(("unattended", "Nobody receives from its queue."))
        }
        if retrying > 0 { findings.append(("retrying", nil)) }
        if output["gaps"]?.array?.isEmpty == false { findings.append(("gaps", nil)) }
    }

    /// Returns the targets on the owner's bus.
    private func addOwnersPart(_ answer: APIResult) -> [JSONObject] {
        switch answer {
        case .failure(let error) where error.kind == .resourceNotFound:
            findings.append(("unfinished", "Its rule on the owner's bus is missing."))
        case .failure(let error) where error.kind == .accessDenied && error.message.contains("resource-based policy"):
            findings.append(("withdrawn", "The owner does not allow it."))
        case .failure(let error): findings.append(("unknown", error.message))
        case .success(let described):
            output = described ?? [:]
            let targets: [JSONObject] = output["targets"]?.array?.compactMap(\.object) ?? []
            if targets.isEmpty { findings.append(("unfinished", "Its rule has no target in your account.")) }
            for target in targets {
                if let state = target["state"]?.string, state != "active" {
                    findings.append((state, target["reason"]?.string))
                }
                if target["missing"] != nil { findings.append(("gaps", nil)) }
                for field in ["lastMatch", "brokenFields"] where output[field] == nil { output[field] = target[field] }
                waiting += target["waiting"]?.integer ?? 0
            }
            records = targets.compactMap { $0["health"]?.object }
            return targets
        }
        return []
    }

    /// The way from the inbox on. The default bus has events of all origins, so the way ends there.
    private func addOwnPart(from inbox: BusAddress) -> [TargetStatus] {
        let state: CatalogState = router.catalog.state
        output["inbox"] = .string(inbox.arn)
        guard inbox.name != BusAddress.defaultName else {
            receivers = [.string(inbox.arn)]
            return []
        }
        let names: [String] = state.ruleNames(on: inbox)
        let mayList: Bool = access.allows("events:ListRules", on: router.resources.bus(inbox).resource)
        let rules: [Rule] = names.prefix(Self.maximumRules).compactMap { state.rule($0, on: inbox) }.filter {
            mayList && access.allows("events:ListTargetsByRule", on: access.resource(inbox.ruleARN($0.name)))
        }
        if !mayList || rules.count < names.count {
            findings.append(("unknown", "You cannot see all rules of \(inbox.name) here."))
        } else if rules.allSatisfy({ $0.targets.isEmpty }) {
            findings.append(("unfinished", "No rule of \(inbox.name) sends its events on."))
        } else if rules.allSatisfy({ $0.state == .disabled }) {
            findings.append(("disabled", "The rule of \(inbox.name) is disabled, so its events are lost."))
        }
        output["rules"] = .array(rules.map { .string(inbox.ruleARN($0.name)) })
        let statuses: [TargetStatus] = rules.flatMap { own(.rule, inbox.ruleARN($0.name)) }
        let targets: [Target] = rules.flatMap { $0.targets }
        receivers = targets.map { .string($0.arn) }
        let isPaused: Bool = targets.contains { router.targets.isRulePaused($0.key) }
        output["isPaused"] = .bool(isPaused)
        if isPaused { findings.append(("paused", nil)) }
        // Former definitions of the targets may have deliveries too.
        revisions = state.index.revisions(of: inbox.account).sorted().filter { key in
            guard router.targets.delivery.backlog(of: key).count > 0, let revision = state.revision(key) else {
                return false
            }
            return revision.bus == inbox && rules.contains { $0.name == revision.rule }
        }
        waiting += revisions.reduce(0) { $0 + Int(router.targets.delivery.backlog(of: $1).count) }
        return statuses
    }

    private func own(_ kind: TargetName.Kind, _ rule: String) -> [TargetStatus] {
        names.filter { $0.kind == kind && TextKey($0.rule) == TextKey(rule) }.compactMap(health.status)
            .map(access.limiting)
    }

    private func finish(lag: Int?) -> JSONObject {
        for record in records {
            guard let state = record["state"]?.string else { continue }
            // A pause ends the failures of the receiver, but its record learns that only at its next review.
            if state == "failing", output["isPaused"] == true, record["kind"] != "subscription" { continue }
            let failure: JSONObject? = state == "failing" ? record["failure"]?.object : nil
            let isUnattended: Bool = failure?["code"]?.string == DeliveryFailure.noConsumerCode
            findings.append((isUnattended ? "unattended" : state, failure?["message"]?.string))
        }
        if output["brokenFields"] != nil { findings.append(("broken", nil)) }
        let rank: (Finding) -> Int = { Self.verdicts.firstIndex(of: $0.verdict) ?? -1 }
        let worst: Finding = findings.min { rank($0) < rank($1) } ?? ("running", nil)
        let letters: [JSONValue] = records.flatMap { $0["letters"]?.array ?? [] }
        output["name"] = .string(way.name)
        output["arn"] = .string(way.arn)
        output["kind"] = way.record == nil ? "classic" : "retained"
        output["bus"] = .string(way.bus.arn)
        output["verdict"] = .string(worst.verdict)
        output.put("reason", worst.reason)
        output["receivers"] = .array(receivers)
        output["waiting"] = .integer(waiting)
        output["lagMilliseconds"] = lag.map { .integer($0) }
        output["letterCount"] = .integer(letters.reduce(0) { $0 + ($1.object?["count"]?.integer ?? 0) })
        output["records"] = .array(records.map(JSONValue.object))
        return output
    }
}
