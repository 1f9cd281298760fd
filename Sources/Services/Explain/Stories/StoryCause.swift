import Accounting
import Cluster
import EventModel
import EventPattern
import Router
import SansIO
import StorePorts

/// Finds the most probable answer to "I published it, and nothing arrived".
///
/// What went wrong comes before what went well: an event can reach one target, and be asked for because of another.
struct StoryCause {
    let explainer: Explainer
    var router: EventRouter { explainer.router }
    let arrivals: [EventStory.Arrival]
    let limits: StorySearch.Limits
    let id: String
    /// Whether another cell asks, which may know the rules of these buses and no others.
    var isForPeer = false
    /// Whether advice may name a bus or its rules.
    var suggests: (BusAddress) -> Bool = { _ in true }

    typealias Cause = EventStory.Cause

    /// The cause of the story, and the finding at the hop where it lies.
    func find() -> (cause: Cause, finding: Finding) {
        let best = best
        let own = best ?? Finding(rank: 8, cause: unknown)
        var (cause, finding) = (own.cause, own)
        if let later = laterHops.min(by: { $0.finding.rank < $1.finding.rank }),
            best == nil || later.finding.rank < own.rank
        {
            (cause, finding) = later
        }
        if let names = missingNames, !arrivals.isEmpty {
            let doubt: Prose = " But this may not be all: the records of \(name: names) are missing."
            cause.diagnosis += doubt
            finding.cause.diagnosis += doubt
        }
        return (cause, finding)
    }

    /// The members of the cell that did not answer; nil if all did.
    private var missingNames: String? {
        limits.missing.isEmpty ? nil : limits.missing.sorted().joined(separator: " and ")
    }

    private var best: Finding? {
        var causes: [(rank: Int, cause: Cause)] = []
        for arrival in arrivals where !arrival.isElsewhere {
            if let newID = arrival.newID {
                if !arrivals.contains(where: { $0.id == newID }) { causes.append((8, renamed(arrival, newID))) }
                continue
            }
            if !arrival.refusal.isEmpty { causes.append(refusal(arrival)) }
            for rule in arrival.rules {
                for target in rule.targets where target.report == nil || target.outcome != .delivered {
                    causes.append(delivery(target, rule, arrival))
                }
            }
            if let cause = disabled(arrival) { causes.append((4, cause)) }
            let isWanted = arrival.rules.contains { $0.outcome == .matched && !$0.isManaged }
            if arrival.refusal.isEmpty, !isWanted { causes.append((5, unwanted(arrival))) }
            if let empty = arrival.rules.first(where: { $0.outcome == .matched && $0.targets.isEmpty }) {
                let text: Prose = "Rule \(rule: empty, of: arrival) matched, but it has no targets."
                let cause = Cause(kind: .noTargets, text: text, advice: "add a target with \(code: "put-targets").")
                causes.append((5, cause.offering(.addTarget, arrival.arn(of: empty))))
            }
        }
        // Of equal ranks the first counts.
        return causes.min { $0.rank < $1.rank }.map { Finding(rank: $0.rank, cause: $0.cause) }
    }

    private var unknown: Cause {
        guard router.history != nil else {
            let advice: Prose = "set \(code: "store.historyMegabytes") in the configuration of the node; it is 0 now."
            return Cause(kind: .unknown, text: "This node keeps no history of events.", advice: advice)
        }
        // Another cell asks about a message by the id of its delivery, which the user has never seen.
        if let names = missingNames {
            let event: Prose = isForPeer ? "the event" : "event \(name: id)"
            return Cause(
                kind: .unknown,
                text:
                    "Nothing is known of \(prose: event), but the records of \(name: names) are missing.",
                advice: "start \(name: names) again, and repeat the question."
            )
        }
        let lack: Prose = isForPeer ? "no record of the event" : "no event with the id \(name: id)"
        let reach = limits.since.map { "It reaches back to \(EventStory.text($0))" } ?? "It is empty"
        return Cause(
            kind: .unknown,
            text:
                "The history of this cell has \(prose: lack). \(reach).",
            advice: isForPeer
                ? "if the account has moved since then, ask its former cell, which keeps the history: \(command: "busbar explain \(id)")"
                : "take the \(code: "EventId") from the response of \(code: "PutEvents"), and ask the cell or edge "
                    + "where the event was put. An entry that was refused has no id; its response has the reason. "
                    + "If it was put on another account's bus, its owner can ask. For a retained bus, a subscriber "
                    + "asks: \(command: "busbar explain \(id) --subscription NAME")"
        )
    }
}

/// Events that got no further than the bus.
extension StoryCause {
    private func refusal(_ arrival: EventStory.Arrival) -> (Int, Cause) {
        guard !arrival.isSourcePending else {
            let source = name(of: arrival.bus)
            let text: Prose = "The event source \(name: source) was pending, so no rule saw the event."
            let create = "create-event-bus --name \(source) --event-source-name \(source)"
            let advice: Prose =
                "account \(name: ARN(arrival.bus)?.account ?? "") must accept the source with \(code: create), or use "
                + "\(code: "activate-event-source") if it has that bus. Then put the event again."
            return (3, Cause(kind: .sourcePending, text: text, advice: advice).offering(.acceptSource, arrival.busARN))
        }
        let text: Prose = "There is no \(place: arrival.bus), so none of its rules saw the event."
        var cause = Cause(
            kind: .busMissing,
            text: text,
            advice: "put the event to a bus that exists, or create this one."
        )
        if !isForPeer, let address = BusAddress(arn: arrival.bus) {
            let names = router.catalog.state.busNames(of: address.account, region: address.region)
            let near = names.prefix(1_000).filter {
                suggests(BusAddress(region: address.region, account: address.account, name: $0))
            }.min {
                Spelling.distance($0, address.name) < Spelling.distance($1, address.name)
            }
            if let near, Spelling.isNear(near, address.name) {
                let arn = BusAddress(region: address.region, account: address.account, name: near).arn
                cause.guidance = "put the event to bus \(name: near, of: arn), or create this one."
                cause = cause.offering(.sendAgain, arn)
            }
        }
        return (3, cause.offering(.createBus, arrival.busARN))
    }

    private func renamed(_ arrival: EventStory.Arrival, _ newID: String) -> Cause {
        let text: Prose = "The event went to \(place: arrival.bus). In \(arrival.region) it has the id \(name: newID)."
        return Cause(kind: .elsewhere, text: text, advice: "ask for that id: \(command: "busbar explain \(newID)")")
            .offering(.explain, newID)
    }

    private func disabled(_ arrival: EventStory.Arrival) -> Cause? {
        guard let rule = arrival.rules.first(where: { $0.outcome == .disabled && $0.wouldMatch }) else { return nil }
        return Cause(
            kind: .ruleDisabled,
            text: "Rule \(rule: rule, of: arrival) was disabled. Its pattern matches the event.",
            advice: "enable the rule, and put the event again: "
                + "\(aws: "events enable-rule --name \(rule.name) --event-bus-name \(name(of: arrival.bus))")"
        ).offering(.enableRule, arrival.arn(of: rule)).offering(.sendAgain, arrival.busARN)
    }

    /// No rule wanted the event. The nearest miss is the most probable rule if a value is nearly right, then one of another bus.
    private func unwanted(_ arrival: EventStory.Arrival) -> Cause {
        let bus = name(of: arrival.bus)
        let rules = arrival.rules.filter { !$0.isManaged && $0.outcome == .unmatched }
        if let changed = rules.first(where: \.wouldMatch) {
            let text: Prose =
                "Rule \(rule: changed, of: arrival) matches such events now, but it was made or changed after this one came."
            return Cause(kind: .ruleChanged, text: text, advice: "put the event again.").offering(
                .sendAgain,
                arrival.busARN
            )
        }
        let near = rules.prefix(1).first { $0.failures.contains(where: Spelling.isMistake) }
        if near == nil, !isForPeer, let other = ruleOfOtherBus(arrival) { return other }
        guard let rule = near ?? (rules.count == 1 ? rules.first : nil) else {
            guard !rules.isEmpty else {
                let text: Prose = "Bus \(name: bus, of: arrival.busARN) has no enabled rule that an event could match."
                return Cause(
                    kind: .noRules,
                    text: text,
                    advice: "put the event to the bus with your rule, or make a rule."
                ).offering(.createRule, arrival.busARN)
            }
            var text: Prose =
                "None of the \(rules.count) rules of bus \(name: bus, of: arrival.busARN) matches the event."
            if let nearest = rules[0].nearness, nearest.satisfied > 0, nearest != rules[1].nearness,
                let failure = rules[0].failures.first
            {
                text += " The nearest is rule \(rule: rules[0], of: arrival): \(failure: failure)."
            }
            let advice: Prose =
                "compare the event with the reason at your rule below, and correct the pattern or the event."
            return Cause(kind: .patternMismatch, text: text, advice: advice).offering(.createRule, arrival.busARN)
        }
        let failure = rule.failures.first(where: Spelling.isMistake) ?? rule.failures.first
        let other = rule.reasons.first ?? "its pattern has other values"
        let reason: Prose = if let failure { "\(failure: failure)" } else { "\(other)" }
        return Cause(
            kind: .patternMismatch,
            text: "The pattern of rule \(rule: rule, of: arrival) does not match: \(prose: reason).",
            advice: "correct the pattern of the rule or the event, and put the event again."
        ).offering(.editPattern, arrival.arn(of: rule)).offering(.sendAgain, arrival.busARN)
    }

    /// A rule of another bus of the account that asks for such events by source and detail type.
    private func ruleOfOtherBus(_ arrival: EventStory.Arrival) -> Cause? {
        guard let address = BusAddress(arn: arrival.bus), let source = arrival.event["source"]?.string,
            let type = arrival.event["detail-type"]?.string
        else { return nil }
        let state = router.catalog.state
        var looks = 200
        let meter: WorkMeter = router.ledger[address.account].work
        let work: WorkBudget = meter.budget()
        // The meter also has the decisions about which buses the reader may see.
        let end: UInt64 = meter.steps + UInt64(WorkBudget.lowMark)
        for bus in state.storedBuses(of: address.account) where bus != address && state.ruleCount(on: bus) > 0 {
            guard meter.steps < end else { return nil }
            guard suggests(bus) else { continue }
            for name in state.ruleNames(on: bus) {
                looks -= 1
                guard looks > 0, meter.steps < end else { return nil }
                guard let rule = try? state.existingRule(name, on: bus), rule.state != .disabled, rule.managedBy == nil,
                    let pattern = rule.pattern.flatMap({ try? Pattern.parse($0, mode: .stored, work: work) })
                else { continue }
                let (sources, types) = (pattern.literalStrings(at: "source"), pattern.literalStrings(at: "detail-type"))
                guard !sources.isEmpty || !types.isEmpty, sources.isEmpty || sources.contains(source),
                    types.isEmpty || types.contains(type)
                else { continue }
                return Cause(
                    kind: .wrongBus,
                    text:
                        "The event went to bus \(name: address.name, of: arrival.bus), where no rule wants it. "
                        + "Rule \(name: name, of: bus.ruleARN(name)) of bus \(name: bus.name, of: bus.arn) asks for such events.",
                    advice: "put the event to that bus: \(code: "EventBusName=\(bus.name)")"
                ).offering(.sendAgain, bus.arn)
            }
        }
        return nil
    }

    private func name(of bus: String) -> String { BusAddress(arn: bus)?.name ?? bus }
}

/// Deliveries.
extension StoryCause {
    private func delivery(
        _ target: EventStory.TargetPart,
        _ rule: EventStory.RulePart,
        _ arrival: EventStory.Arrival
    ) -> (Int, Cause) {
        // An archive is never the reason why another target did not get the event.
        if target.isArchive { return (10, archiving(target, rule, arrival)) }
        switch target.outcome {
        case .deadLettered, .dropped:
            var cause = failure(of: target, rule, arrival)
            if let handover = target.handover { return (0, handover.explaining(cause)) }
            if let letter = target.placed, let queue = letter.keptQueue {
                return (0, kept(letter, in: queue, after: cause, rule, arrival))
            }
            if let letter = target.placed, let kept = letter.expiredTo {
                return (0, expired(letter, to: kept, after: cause))
            }
            if let letter = target.placed {
                let name = ARN(letter.queue)?.resource ?? letter.queue
                if letter.isGone || [.consumed, .gone].contains(target.report?.finding.cause.kind) {
                    let end = letter.end ?? "it is not there any more"
                    cause.diagnosis +=
                        " The event was in the dead-letter queue \(name: name, of: letter.queue), but \(end)."
                } else {
                    cause.diagnosis += " The event is in the dead-letter queue \(name: name, of: letter.queue)."
                    return (0, cause.offeringToRedrive(letter, of: rule, arrival))
                }
            } else {
                cause.diagnosis +=
                    " The event is lost, because the target has no dead-letter queue that took it, and it was not kept."
            }
            cause.guidance = cause.guidance.sentence + " Then put the event again."
            return (0, cause.offering(.sendAgain, arrival.busARN))
        case .discarded:
            let text: Prose =
                "Rule \(rule: rule, of: arrival) matched, but its target \(place: target.arn) does not exist, so the event was discarded."
            let cause = Cause(
                kind: .targetMissing,
                text: text,
                advice: "create the bus, or give the rule another target."
            )
            return (0, cause.offeringToCreate(target).offeringToEdit(target, rule, arrival))
        case .waiting where SuspensionNotice.matches(target.message): return (1, suspended(target))
        case .waiting where target.isPaused:
            let text: Prose = "The event waits for \(place: target.arn): \(quote: target.message)"
            let advice: Prose = "\(prose: resumption(of: target, rule)) The event does not expire meanwhile."
            return (1, Cause(kind: .throttled, text: text, advice: advice))
        case .waiting where target.blocker != nil || target.awaitsEarlierRevision:
            return (1, inOrder(target, rule, arrival))
        case .waiting where target.code.isEmpty: return (2, inFlight(target))
        case .waiting: return (1, waiting(target, rule, arrival))
        case .delivered: return delivered(target)
        case .unknown:
            let text: Prose =
                "Rule \(rule: rule, of: arrival) matched, but the history has no outcome of the delivery to \(place: target.arn)."
            return (6, Cause(kind: .lost, text: text, advice: "look at the target. Nothing waits for it any more."))
        }
    }

    private func inFlight(_ target: EventStory.TargetPart) -> Cause {
        var cause = Cause(kind: .underWay, text: "The delivery to \(place: target.arn) is in flight.")
        guard router.isInAnotherCell(target.arn) else { return cause }
        if let owner = ARN(target.arn).flatMap({ AccountID($0.account) }),
            let slowness = router.forwarder?.slowness(to: owner)
        {
            cause.diagnosis += " The link to its cell is slow: \(slowness)."
            cause.guidance = "wait: the attempt continues as long as the link makes progress."
        } else {
            cause.guidance =
                "ask again shortly: an attempt waits for an unreachable cell before it fails. \(code: "`busbar doctor`") shows whether "
                + "the link is down or refused."
        }
        return cause
    }

    private func archiving(_ target: EventStory.TargetPart, _ rule: EventStory.RulePart, _ arrival: EventStory.Arrival)
        -> Cause
    {
        let archive: Prose = "The archive of rule \(rule: rule, of: arrival)"
        return switch target.outcome {
        case .delivered: Cause(kind: .delivered, text: "\(prose: archive) has taken the event.")
        case .waiting where KeyFault.isPause(target.message):
            Cause(kind: .keyUnavailable, text: "\(prose: archive) cannot take the event yet: \(quote: target.message)")
        case .waiting: Cause(kind: .underWay, text: "\(prose: archive) has not taken the event yet.")
        case .unknown: Cause(kind: .unknown, text: "\(prose: archive) matched, but the history has no outcome.")
        case .deadLettered, .dropped, .discarded:
            Cause(kind: .targetRefused, text: "\(prose: archive) did not take the event.")
        }
    }

    /// Why a delivery was given up.
    private func failure(
        of target: EventStory.TargetPart,
        _ rule: EventStory.RulePart,
        _ arrival: EventStory.Arrival
    ) -> Cause {
        if let cause = guardrailCause(of: target, rule, arrival) { return cause }
        if let cause = subscriptionFailure(of: target, rule, arrival) { return cause }
        if arrival.subscriber != nil, ["NO_PERMISSIONS", "NO_RESOURCE", "INVALID_JSON"].contains(target.code) {
            return ofSubscriber(target, rule, arrival)
        }
        if target.code == "NO_PERMISSIONS", let cause = refusal(of: target, rule, arrival) { return cause }
        switch target.code {
        case "FAILED_TO_ASSUME_ROLE":
            return Cause(
                kind: .roleRefused,
                text:
                    "Rule \(rule: rule, of: arrival) may not use its role for \(place: target.arn): \(quote: target.message)",
                advice:
                    "let \(code: "events.amazonaws.com") assume the role in the trust policy of the role, or give the target another role."
            ).offeringToEdit(target, rule, arrival)
        case "NO_RESOURCE":
            return Cause(
                kind: .targetMissing,
                text:
                    "Rule \(rule: rule, of: arrival) matched, but its target \(place: target.arn) does not exist any more.",
                advice: "create the target again, or give the rule another one with \(code: "put-targets")."
            ).offeringToCreate(target).offeringToEdit(target, rule, arrival)
        case "":
            return Cause(
                kind: .targetRefused,
                text: "Target \(place: target.arn) of rule \(rule: rule, of: arrival) did not take the event.",
                advice: "fix the target. The history lacks its error, but \(code: "`busbar dlq list`") shows it."
            ).offeringToEdit(target, rule, arrival)
        default:
            let tries = target.attempts.count > 1 ? " after \(target.attempts.count) attempts" : ""
            return Cause(
                kind: .targetRefused,
                text:
                    "Target \(place: target.arn) of rule \(rule: rule, of: arrival) did not take the event\(tries): \(quote: target.message)",
                advice: "fix the target.\(prose: tuning(of: target))"
            ).offeringToEdit(target, rule, arrival)
        }
    }

    private func resumption(of target: EventStory.TargetPart, _ rule: EventStory.RulePart) -> Prose {
        guard target.message != RulePause.reason else {
            guard let name = rule.name.wholeMatch(of: /subscription-(.+)/)?.1 else {
                return "remove the tag \(code: RulePause.tag) from the rule."
            }
            return "use \(code: "`busbar subscription resume \(name)`"), or remove the tag."
        }
        let isWebhook: Bool = ARN(target.arn)?.resource.hasPrefix("api-destination/") == true
        let command: String =
            "busbar destination resume \(destinationName(of: target))\(isWebhook ? " --kind api" : "")"
        let connection: Prose = isWebhook ? " Its connection may be paused too." : ""
        return "resume it, in the console or with \(code: "`\(command)`").\(prose: connection)"
    }

    private func destinationName(of target: EventStory.TargetPart) -> Substring {
        ARN(target.arn)?.resource.split(separator: "/").dropFirst().first ?? "NAME"
    }

    /// The setting of an API destination that may avoid its failure, as a further sentence.
    private func tuning(of target: EventStory.TargetPart) -> Prose {
        guard ARN(target.arn)?.resource.hasPrefix("api-destination/") == true else { return "" }
        let command: String = "busbar destination settings \(destinationName(of: target))"
        if target.code == "TIMEOUT" {
            return " If it needs more time, use \(code: "`\(command) --timeout SECONDS`")."
        }
        guard target.code == "ERROR_FROM_TARGET", target.outcome != .waiting, target.attempts.count == 1 else {
            return ""
        }
        return " To retry further statuses, use \(code: "`\(command) --retry-statuses LIST`")."
    }

    /// A refusal by policies; nil for targets whose policies are not known here.
    private func refusal(
        of target: EventStory.TargetPart,
        _ rule: EventStory.RulePart,
        _ arrival: EventStory.Arrival
    ) -> Cause? {
        let deed: String
        var advice: Prose
        if isQueue(target) {
            deed = "send to"
            advice =
                "allow \(code: "events.amazonaws.com") the action \(code: "sqs:SendMessage") in the policy of the queue, "
                + "for the rule as \(code: "aws:SourceArn")."
        } else if BusAddress(arn: target.arn) != nil {
            let account = BusAddress(arn: arrival.bus).map { "\($0.account)" } ?? "ACCOUNT"
            deed = "put events to"
            let arguments =
                "events put-permission --event-bus-name \(name(of: target.arn)) --action events:PutEvents "
                + "--principal \(account) --statement-id \(account)"
            advice = "the owner of that bus must allow it: \(aws: arguments)"
        } else if ARN(target.arn)?.service == "lambda" {
            deed = "invoke"
            advice =
                "allow \(code: "events.amazonaws.com") the action \(code: "lambda:InvokeFunction") with "
                + "\(code: "add-permission"), for the rule as \(code: "source-arn")."
        } else {
            return nil
        }
        advice = remedy(forRefusal: target.message) ?? advice
        let text: Prose =
            "Rule \(rule: rule, of: arrival) may not \(deed) \(place: target.arn): \(quote: target.message)"
        let cause = Cause(kind: .permissionMissing, text: text, advice: advice)
        // A statement for the service neither covers a role nor overrides a Deny.
        guard let definition = router.catalog.state.revision(target.key)?.target.definition,
            definition["RoleArn"] == nil,
            let source = arrival.arn(of: rule), BusAddress(arn: target.arn) == nil,
            !target.message.contains("explicit deny")
        else { return cause.offeringToEdit(target, rule, arrival) }
        return cause.offering(.allowRule, target.arn, rule: source)
    }

    /// The advice for a refusal that no Allow in the target's policy can correct; nil for any other.
    private func remedy(forRefusal message: String) -> Prose? {
        let role: Prose = "the role that the target has in the rule"
        if message.contains("has put the target without a role") {
            return
                "the bus must allow these events from the account that has put the target too, and no guardrail may deny them."
        }
        if message.contains("no identity-based policy allows") {
            return "allow this action in a policy of \(prose: role)."
        }
        if message.contains("explicit deny in an identity-based policy") {
            return "remove or narrow the Deny in the policies of \(prose: role)."
        }
        if message.contains("no permissions boundary allows") || message.contains("deny in a permissions boundary") {
            return "change the permissions boundary of \(prose: role), so that it allows this action."
        }
        guard message.contains("explicit deny in a resource-based policy") else { return nil }
        return "the owner of the target must remove or narrow the Deny in its policy. No Allow overrides it."
    }

    private func waiting(_ target: EventStory.TargetPart, _ rule: EventStory.RulePart, _ arrival: EventStory.Arrival)
        -> Cause
    {
        if let obstacle = target.letterObstacle { return waitingAsLetter(target, obstacle) }
        if let cause = guardrailCause(of: target, rule, arrival) { return cause }
        let next = target.next.map { " The next attempt is due at \(EventStory.text($0))." } ?? ""
        if KeyFault.isPause(target.message) {
            return Cause(
                kind: .keyUnavailable,
                text: "A key cannot be used, so the event waits for \(place: target.arn): \(quote: target.message)",
                advice: "the key's owner must enable it, or allow its use. Waiting uses up no attempts."
            )
        }
        if target.waitsForNode {
            return Cause(
                kind: .nodeProblem,
                text: "The node has a problem, so the event waits for \(place: target.arn): \(quote: target.message)",
                advice:
                    "correct the node; its log and \(code: "`busbar cell status`") name the cause. Waiting uses up no attempts."
            )
        }
        if router.isInAnotherCell(target.arn), let owner = ARN(target.arn).flatMap({ AccountID($0.account) }),
            let obstacle = UplinkObstacle.text(in: explainer.describeCell(owner))
        {
            return Cause(
                kind: .cellAway,
                text: "This edge has no uplink, so the event waits for \(place: target.arn): \(obstacle)",
                advice: "correct that on this edge. The event then goes there by itself."
            )
        }
        if router.isInAnotherCell(target.arn), let owner = ARN(target.arn).flatMap({ AccountID($0.account) }),
            isAway(target, owner)
        {
            if let obstacle = explainer.describeCell(owner).lazy.compactMap(LinkObstacle.init(line:)).first {
                let text: Prose = "The event waits for \(place: target.arn): \(obstacle.problem)."
                return Cause(kind: .cellAway, text: text, advice: "\(obstacle.remedy).\(next)")
            }
            return Cause(
                kind: .cellAway,
                text:
                    "The cell of account \(name: owner.description) cannot be reached, so the event waits for \(place: target.arn): \(quote: target.message)",
                advice: "start that cell, or fix the network to it. The event then goes there by itself.\(next)"
            )
        }
        if target.code == "THROTTLING" {
            return Cause(
                kind: .throttled,
                text:
                    "Target \(place: target.arn) of rule \(rule: rule, of: arrival) takes no more at the moment, so the event waits: \(quote: target.message)",
                advice: "let the target take more, or send it less. The event is tried again by itself.\(next)"
            )
        }
        return Cause(
            kind: .targetFailing,
            text:
                "Target \(place: target.arn) of rule \(rule: rule, of: arrival) fails, so the event waits: \(quote: target.message)",
            advice: "fix the target.\(prose: tuning(of: target)) The event is tried again by itself.\(next)"
        ).offeringToEdit(target, rule, arrival)
    }

    /// Whether the last attempt did not reach the cell of the target. A cell that answers can have other reasons to put an event off.
    private func isAway(_ target: EventStory.TargetPart, _ owner: AccountID) -> Bool {
        ["CONNECTION_FAILURE", "TIMEOUT"].contains(target.code)
            || target.message.hasPrefix(ForwardFailure.noRoute(to: owner).message)
    }

    private func delivered(_ target: EventStory.TargetPart) -> (Int, Cause) {
        if let message = target.placed { return outcome(of: message) }
        let time = target.attempts.last.map { " at \(EventStory.text($0.at))" } ?? ""
        return (9, Cause(kind: .delivered, text: "Target \(place: target.arn) has taken the event\(time)."))
    }

    /// What became of the event in the last queue that had it.
    private func outcome(of message: PlacedMessage) -> (Int, Cause) {
        if let kept = message.expiredTo { return (1, expired(message, to: kept)) }
        if let source = message.source { return (1, receivedTooOften(message, source)) }
        if let cause = polled(message) { return cause }
        if let time = message.deleted {
            let text: Prose =
                "A consumer took the event from \(place: message.queue), and deleted the message at \(EventStory.text(time))."
            return (6, Cause(kind: .consumed, text: text, advice: "look for another program that reads this queue."))
        }
        if message.isGone {
            let end = message.end ?? "it is not there any more, and no consumer is known to have deleted it"
            let advice: Prose =
                "put the event again. A queue loses messages when it is purged or deleted, and after a retention that was set; a "
                + "FIFO queue takes no repetitions."
            return (
                5, Cause(kind: .gone, text: "The event came to \(place: message.queue), but \(end).", advice: advice)
            )
        }
        if let time = message.received {
            let text: Prose =
                "A consumer received the event from \(place: message.queue) at \(EventStory.text(time)), and has not deleted the message."
            let advice: Prose =
                "look at the log of the consumer. The queue gives the message again when its visibility timeout is over."
            return (6, Cause(kind: .received, text: text, advice: advice))
        }
        // The member that does not answer may know of a consumer.
        let text: Prose =
            "The event is in \(place: message.queue)\(limits.missing.isEmpty ? ", and nobody has received it" : "")."
        let advice: Prose =
            "start a consumer. Messages leave the queue when it is purged, and after its retention period."
        return (7, Cause(kind: .inQueue, text: text, advice: advice))
    }

    private func receivedTooOften(_ message: PlacedMessage, _ source: String) -> Cause {
        let end = message.isGone ? " But \(message.end ?? "it is not there any more")." : ""
        return Cause(
            kind: .receivedTooOften,
            text:
                "Consumers received the event from \(place: source) too often without deleting the message, so it went to the "
                + "dead-letter queue \(name: ARN(message.queue)?.resource ?? message.queue, of: message.queue).\(end)",
            advice: message.isGone
                ? "look at the log of the consumer, and put the event again."
                : "look at the log of the consumer. Then move the messages of the queue back: "
                    + "\(aws: "sqs start-message-move-task --source-arn \(message.queue)")"
        ).offering(.moveBack, message.isGone ? nil : message.queue)
    }

    private func isQueue(_ target: EventStory.TargetPart) -> Bool { ARN(target.arn)?.service == "sqs" }
}
