import Delivery
import EventModel
import EventPattern
import Queues
import Router
import SansIO
import StorePorts

/// Puts the facts on an event in order, and compares it with the rules.
final class StoryWriter {
    private let router: EventRouter
    private let facts: StoryFacts
    private let viewer: PayloadViewer
    /// For comparing the event with rules. It bounds the size of their reasons too.
    private let work: WorkBudget
    /// For ranking the rules, which must not leave fewer of them compared.
    private let rankingWork: WorkBudget
    private let owner: WorkOwner
    /// Receives the story without its cause.
    private let completion: (EventStory) -> Void
    private var story: EventStory
    /// The places of arrivals whose event the history has no more.
    private var forgotten: Set<Int> = []
    private var state: CatalogState { router.catalog.state }
    private static let notCompared: String = WorkBudget.excess("comparing the event with all rules")

    init(
        router: EventRouter,
        id: String,
        facts: StoryFacts,
        viewer: PayloadViewer,
        work: WorkBudget,
        owner: WorkOwner,
        completion: @escaping (EventStory) -> Void
    ) {
        self.router = router
        self.facts = facts
        self.viewer = viewer
        self.work = work
        rankingWork = work.successor()
        self.owner = owner
        self.completion = completion
        story = EventStory(id: id, cause: .init(kind: .unknown, text: ""))
    }

    func run() {
        story.arrivals = facts.refusals.map { refusal in
            var arrival = EventStory.Arrival(bus: refusal.bus, at: refusal.at, sender: refusal.sender)
            switch refusal.reason {
            case .unknownBus: arrival.refusal = "there is no such bus"
            case .sourcePending:
                arrival.refusal = "the event source was pending, so the event was dropped"
                arrival.isSourcePending = true
            case .takenElsewhere:
                arrival.refusal = "the cell of the bus has taken the event in"
                arrival.isElsewhere = true
            }
            arrival.event = Self.members(of: EventExcerpt.mended(refusal.excerpt).text)
            return arrival
        }
        addForgotten()
        write(facts.events[...])
    }

    /// Writes the events one after the other, and the rules of each in pieces.
    private func write(_ events: ArraySlice<HistoryFact.Event>) {
        guard let event = events.first else { return finish() }
        var arrival = EventStory.Arrival(bus: event.bus, at: event.at, sender: event.sender)
        let (text, isCut) = EventExcerpt.mended(event.excerpt)
        arrival.event = Self.members(of: text)
        let then = BusAddress(arn: event.bus).map { RulesThen($0, at: event.at, facts.ruleChanges, state) }
        if then?.isCut == true { story.notes.append("Only the first rules of \(event.bus) were looked at.") }
        var left = Set(event.targets)
        let gauge: NearnessGauge = NearnessGauge(text, work: rankingWork)
        router.clock.inPieces((then?.rules ?? [])[...], for: owner, of: 32) { [self] rule in
            let keys = rule.targets.map(\.key).filter { left.remove($0) != nil }
            var part =
                keys.isEmpty
                ? compare(rule, text, isCut: isCut, gauge) : EventStory.RulePart(name: rule.name, outcome: .matched)
            part.isManaged = rule.managedBy != nil
            part.targets = keys.map { target($0, of: event) }
            arrival.rules.append(part)
        } then: { [self] in
            for key in event.targets where left.contains(key) { add(target(key, of: event), to: &arrival) }
            story.arrivals.append(arrival)
            write(events.dropFirst())
        }
    }

    /// The members of an event that are not the same for every event of its sender.
    private static func members(of text: [UInt8]) -> JSONObject {
        guard var object = (try? JSONValue(parsing: text))?.object else { return [:] }
        for name in ["version", "id", "account", "time", "region"] { object[name] = nil }
        return object
    }

    private func compare(_ rule: Rule, _ event: [UInt8], isCut: Bool, _ gauge: NearnessGauge) -> EventStory.RulePart {
        var part = EventStory.RulePart(name: rule.name, outcome: rule.state == .disabled ? .disabled : .unmatched)
        guard let text = rule.pattern else {
            part.reasons = ["it has no pattern; only its schedule triggers it"]
            return part
        }
        guard let explanation = RuleComparison(text, event, work: work) else {
            part.reasons = [
                work.isExhausted
                    ? Self.notCompared : "the history has too little of the event to compare it with the pattern"
            ]
            return part
        }
        if explanation.matches {
            part.wouldMatch = true
            if rule.state == .disabled {
                part.reasons = ["its pattern matches the event"]
            } else if rule.targets.isEmpty {
                part.outcome = .matched
                part.reasons = ["the rule has no targets"]
            } else {
                part.reasons = ["its pattern matches the event now, but the rule was changed since then"]
            }
        } else {
            // A field that a truncated excerpt lacks may have been in the event.
            part.failures = explanation.failures.filter { !isCut || !$0.values.isEmpty }
            part.nearness = gauge.nearness(of: explanation.pattern)
            part.reasons = part.failures.map(\.description) + explanation.remarks
            if isCut { part.reasons.append("the history has only the beginning of what the rules read of the event") }
        }
        return part
    }

    /// Adds what is known of deliveries whose event the history has no more.
    private func addForgotten() {
        let known = Set(facts.events.compactMap(\.sequence)).union(facts.repetitions.map(\.sequence))
        let deliveries = Set(facts.attempts.keys).union(facts.ends.keys).filter { !known.contains($0.sequence) }
        for delivery in deliveries.sorted(by: { ($0.sequence, $0.target) < ($1.sequence, $1.target) }) {
            let time = facts.attempts[delivery]?.first?.acceptedAt ?? facts.ends[delivery]?.acceptedAt
            addForgotten(target(delivery.target, delivery.sequence), at: time)
        }
    }

    /// Adds a delivery to an arrival whose event is not known.
    private func addForgotten(_ part: EventStory.TargetPart, at time: Timestamp?) {
        let rule = facts.places[part.key]?.rule ?? ""
        let bus = BusAddress.rule(arn: rule)?.bus.arn ?? SubscriberARN(rule)?.description ?? "(unknown)"
        let place = forgotten.sorted().first { place in
            let arrival = story.arrivals[place]
            return arrival.bus == bus && !arrival.rules.contains { $0.targets.contains { $0.key == part.key } }
        }
        if place == nil {
            forgotten.insert(story.arrivals.count)
            let sender = "a sender that is not known any more"
            story.arrivals.append(EventStory.Arrival(bus: bus, at: time, sender: sender))
        }
        add(part, to: &story.arrivals[place ?? story.arrivals.count - 1])
    }

    /// Adds a delivery to the rule that it belongs to.
    private func add(_ part: EventStory.TargetPart, to arrival: inout EventStory.Arrival) {
        let arn = facts.places[part.key]?.rule ?? state.revision(part.key)?.ruleARN ?? ""
        let name =
            arrival.subscriber?.name ?? arn.split(separator: "/").last.map(String.init) ?? EventStory.RulePart.deleted
        if let index = arrival.rules.firstIndex(where: { $0.name == name }) {
            arrival.rules[index].outcome = .matched
            arrival.rules[index].reasons = []
            arrival.rules[index].targets.append(part)
        } else {
            arrival.rules.append(EventStory.RulePart(name: name, outcome: .matched, targets: [part]))
        }
    }

    /// Adds what became of dead letters that were sent to their targets again.
    private func addRepetitions() {
        for one in facts.repetitions {
            let next = target(one.target.key, one.sequence)
            guard let found = one.former.flatMap({ place(of: $0) }) else {
                // The history has no more of what was before.
                addForgotten(next.sentAgain(at: one.at), at: nil)
                continue
            }
            story.arrivals[found.arrival].rules[found.rule].targets[found.target].follow(with: next, at: one.at)
        }
    }

    /// Where the story has a delivery.
    private func place(of delivery: HistoryFact.Delivery) -> (arrival: Int, rule: Int, target: Int)? {
        for (arrival, one) in story.arrivals.enumerated() {
            for (rule, part) in one.rules.enumerated() {
                let target = part.targets.firstIndex { $0.deliveries.contains(delivery) }
                if let target { return (arrival, rule, target) }
            }
        }
        return nil
    }

    /// A subscriber reads an event again that it has handed back to the log. That is one delivery, whose last outcome counts.
    private func joinReadings() {
        var readings: [(sequence: UInt64, index: Int)] = []
        for (index, arrival) in story.arrivals.enumerated() where arrival.subscriber != nil {
            guard arrival.rules.count == 1, arrival.rules[0].targets.count == 1 else { continue }
            readings.append((arrival.rules[0].targets[0].deliveries[0].sequence, index))
        }
        var latest: [String: Int] = [:]
        var joined: Set<Int> = []
        for (_, index) in readings.sorted(by: { $0 < $1 }) {
            guard let before = latest.updateValue(index, forKey: story.arrivals[index].bus) else { continue }
            let former: EventStory.TargetPart = story.arrivals[before].rules[0].targets[0]
            var part: EventStory.TargetPart = story.arrivals[index].rules[0].targets[0]
            if part.deliveries[0] == former.deliveries.last {
                part = former
            } else if former.outcome == .waiting || former.outcome == .unknown {
                part.deliveries = former.deliveries + part.deliveries
                part.attempts = former.attempts + part.attempts
            } else {
                continue
            }
            story.arrivals[index].rules[0].targets[0] = part
            story.arrivals[index].at = story.arrivals[before].at
            joined.insert(before)
        }
        story.arrivals = story.arrivals.enumerated().filter { !joined.contains($0.offset) }.map { $0.element }
    }

    private func finish() {
        addRepetitions()
        joinReadings()
        story.arrivals += facts.renamings.map { one in
            var arrival = EventStory.Arrival(bus: one.bus, at: one.at, sender: one.sender)
            arrival.newID = one.id
            return arrival
        }
        story.arrivals += facts.enqueuings.map { one in
            var part = EventStory.TargetPart(deliveries: [one.message], id: "", arn: one.queue, outcome: .delivered)
            part.follow(facts.consumed[one.message] ?? [])
            var arrival = EventStory.Arrival(bus: one.queue, at: one.at, sender: one.sender)
            arrival.rules = [EventStory.RulePart(name: "", outcome: .matched, targets: [part])]
            return arrival
        }
        for index in story.arrivals.indices {
            story.arrivals[index].id = story.id
            story.arrivals[index].rankRules()
        }
        completion(story)
    }
}

/// Deliveries.
extension StoryWriter {
    private func target(_ key: UInt64, of event: HistoryFact.Event) -> EventStory.TargetPart {
        target(key, event.sequence ?? 0)
    }

    private func target(_ key: UInt64, _ sequence: UInt64) -> EventStory.TargetPart {
        let delivery = HistoryFact.Delivery(sequence: sequence, target: key)
        let revision = state.revision(key)
        let place = facts.places[key]
        let consumed = facts.consumed[delivery] ?? []
        var part = EventStory.TargetPart(
            deliveries: [delivery],
            id: place?.id ?? revision?.target.id ?? "",
            arn: place?.arn ?? revision?.target.arn ?? consumed.first?.queue ?? "(deleted)"
        )
        let origin: PayloadViewer.Origin = PayloadViewer.Origin(rule: place?.rule ?? revision?.ruleARN ?? "")
        for attempt in facts.attempts[delivery] ?? [] {
            let message: String = viewer.show(attempt.message, from: origin)
            let error = attempt.code.map { "\($0): \(message)" }
            part.attempts.append(.init(at: attempt.began, milliseconds: attempt.milliseconds, error: error))
            (part.code, part.message) = (attempt.code ?? "", message)
        }
        if let end = facts.ends[delivery] {
            part.take(end, failure: viewer.show(end.failure, from: origin))
        } else if part.attempts.last.map({ $0.error == nil }) ?? false || consumed.first?.queue == part.arn {
            part.outcome = .delivered
        } else if !consumed.isEmpty {
            // Only a dead-letter queue gets the message of a delivery that the target did not take.
            part.outcome = .deadLettered
        } else if let subscriber = revision?.subscriber, router.targets.isRulePaused(key),
            !router.targets.delivery.isDrained(key)
        {
            part.wait(for: subscriber, in: router, viewer: viewer)
        } else if !router.targets.delivery.isDrained(key) {
            part.outcome = .waiting
            part.next = facts.due[delivery]
            part.awaitsEarlierRevision = router.targets.awaitsEarlierRevision(key)
            part.letterObstacle = router.targets.suspendedAccount(ofLettersOf: key).map(SuspensionNotice.text)
            if let failure = router.targets.missingAccount(of: key) {
                (part.code, part.message, part.waitsForNode) = (failure.code, failure.message.withoutQuotes, true)
            } else if let account = router.targets.suspendedAccount(of: key) {
                part.code = "THROTTLING"
                part.message = SuspensionNotice.text(account)
                part.next = nil
            } else if let fault = router.targets.keyPause(of: key) {
                (part.code, part.message) = (fault.code, fault.detail)
            } else if let revision, let reason = router.pause(of: revision) {
                (part.code, part.message, part.isPaused, part.next) = (DeliveryFailure.pauseCode, reason, true, nil)
            } else if let last = router.history?.failures[key], part.code.isEmpty || last.isNodeProblem {
                // It is about another event, which may be from another sender.
                let isOwner: Bool = viewer.speaks(for: revision?.bus.account)
                let message: String = isOwner ? viewer.show(last.message, from: origin) : last.message.withoutQuotes
                (part.code, part.message, part.waitsForNode) = (last.code, message, last.isNodeProblem)
                part.notes.append(
                    "last trouble of the target, at \(EventStory.text(last.at)): \(last.code): \(message)"
                )
            }
        } else if let subscriber = SubscriberARN(place?.rule ?? revision?.ruleARN ?? "") {
            if waitsInLog(delivery, for: subscriber) { part.wait(for: subscriber, in: router, viewer: viewer) }
        } else if !part.attempts.isEmpty {
            part.outcome = .dropped
            part.notes.append(EventStory.TargetPart.presumedExpiry)
        }
        part.follow(consumed)
        return part
    }

    /// Whether a subscriber will read an event again whose delivery has no end.
    private func waitsInLog(_ delivery: HistoryFact.Delivery, for subscriber: SubscriberARN) -> Bool {
        // The history keeps failures longer than the readings that followed them.
        guard facts.events.contains(where: { $0.sequence == delivery.sequence }) else { return false }
        // Without an attempt, a subscriber at the head has skipped the event, or the history has lost the outcome.
        let isBehind: Bool = router.context.subscribers.standing(subscriber.description)?.lag != 0
        return router.revision(of: subscriber) != nil && (isBehind || facts.attempts[delivery] != nil)
    }
}

extension EventRouter {
    /// Why a destination is paused. The history cannot tell, because waiting deliveries may have no attempt.
    func pause(of revision: TargetRevision) -> String? {
        if targets.isRulePaused(revision.target.key) { return RulePause.reason }
        // A function rests too, while its workers are busy.
        guard ARN(revision.target.arn)?.service == "events" else { return nil }
        let kind = targets.kinds.prepare(revision)
        guard kind.isResting, case .waiting(let reasons) = kind.foresee(ForeseenEvent(envelope: [], hops: [])) else {
            return nil
        }
        return reasons.first
    }

    /// The present revision of a subscriber; nil if it is deleted, or has never run.
    func revision(of subscriber: SubscriberARN) -> TargetRevision? {
        catalog.state.revision(ofSubscriber: subscriber.name, region: subscriber.region, account: subscriber.account)
            .flatMap { $0.ruleARN == subscriber.description ? $0 : nil }
    }
}

extension EventStory.TargetPart {
    /// Adds the delivery that followed, whose outcome counts.
    fileprivate mutating func follow(with next: Self, at time: Timestamp) {
        let former = self
        self = next.sentAgain(at: time)
        deliveries = former.deliveries + deliveries
        attempts = former.attempts + attempts
        received = former.received + received
        notes = former.notes + notes
        consumerNotes.formUnion(former.consumerNotes)
    }

    fileprivate func sentAgain(at time: Timestamp) -> Self {
        var part = self
        part.notes.insert("\(EventStory.text(time)) sent to the target again", at: 0)
        return part
    }

    fileprivate mutating func take(_ end: HistoryFact.End, failure: String) {
        switch end.kind {
        case .deadLettered:
            outcome = .deadLettered
            handover = FunctionHandover(place: end.reason)
            if let handover {
                notes.append("\(EventStory.text(end.at)) \(handover.summary)")
                break
            }
            placed = PlacedMessage(queue: end.reason)
            deadLetterQueue = end.reason
            if let queue = placed?.keptQueue {
                // Beyond the last attempt's error, the text says why a dead-letter queue has refused the letter.
                let known: String = "\(code): \(message)"
                let isKnown: Bool = failure.hasPrefix(known)
                let detail: String = isKnown ? String(failure.dropFirst(known.count)) : " after \(failure)"
                notes.append("\(EventStory.text(end.at)) kept in \(queue.name)\(detail)")
            } else {
                notes.append("\(EventStory.text(end.at)) moved to the dead-letter queue \(end.reason)")
            }
        case .dropped:
            outcome = .dropped
            notes.append("\(EventStory.text(end.at)) given up: \(end.reason)")
        case .discarded:
            outcome = .discarded
            let reason = isArchive ? "the archive was deleted, or had no space" : end.reason
            notes.append("\(EventStory.text(end.at)) discarded: \(reason)")
        }
        guard code.isEmpty, let colon = failure.firstIndex(of: ":") else { return }
        code = String(failure[..<colon])
        message = String(failure[colon...].dropFirst(2))
    }
}

extension EventStory {
    /// The most that the reasons of a story's rules can take, because each byte costs steps.
    package static let reservedBytes: Int = WorkBudget.standardLimit / RuleComparison.stepsPerByte
}
