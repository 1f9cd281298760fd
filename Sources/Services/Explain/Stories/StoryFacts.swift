import Router
import SansIO
import StorePorts

/// The facts that the history has on one event.
struct StoryFacts {

    var events: [HistoryFact.Event] = []
    var refusals: [HistoryFact.Refusal] = []
    var renamings: [HistoryFact.Renaming] = []
    var enqueuings: [HistoryFact.Enqueuing] = []
    var attempts: [HistoryFact.Delivery: [HistoryFact.Attempt]] = [:]
    var due: [HistoryFact.Delivery: Timestamp] = [:]
    var ends: [HistoryFact.Delivery: HistoryFact.End] = [:]
    var repetitions: [HistoryFact.Repetition] = []
    /// What happened to the messages of deliveries, in order.
    var consumed: [HistoryFact.Delivery: [HistoryFact.Consumption]] = [:]
    var ruleChanges: [HistoryFact.RuleChange] = []
    /// What the targets were.
    var places: [UInt64: HistoryFact.Place] = [:]

    mutating func add(_ fact: HistoryFact) {
        switch fact {
        case .event(let event): events.append(event)
        case .refused(let refusal): refusals.append(refusal)
        case .renamed(let renaming): renamings.append(renaming)
        case .enqueued(let one): enqueuings.append(one)
        case .attempt(let attempt):
            places[attempt.target.key] = attempt.target
            attempts[HistoryFact.Delivery(sequence: attempt.sequence, target: attempt.target.key), default: []].append(
                attempt
            )
        case .postponed(let sequence, let target, let due):
            self.due[HistoryFact.Delivery(sequence: sequence, target: target)] = due
        case .ended(let end):
            places[end.target.key] = end.target
            ends[HistoryFact.Delivery(sequence: end.sequence, target: end.target.key)] = end
        case .repeated(let one):
            places[one.target.key] = one.target
            repetitions.append(one)
        case .consumed(let one):
            consumed[HistoryFact.Delivery(sequence: one.sequence, target: one.target), default: []].append(one)
        case .ruleChanged(let change): ruleChanges.append(change)
        }
    }

    /// Keeps the arrivals at the beginning of a scope, and those that their deliveries led to on buses that it shows.
    mutating func keep(_ scope: StoryScope) {
        var ways: Set<[String]> = [[scope.place, scope.sender]]
        var known: Set<UInt64> = []
        let arrivals = events.map { [$0.bus, $0.sender] } + refusals.map { [$0.bus, $0.sender] }
        ways.formUnion((arrivals + renamings.map { [$0.bus, $0.sender] }).filter { scope.alsoBegins($0[0], $0[1]) })
        for one in refusals where one.reason == .takenElsewhere && scope.followsSender(one.sender) {
            ways.insert([one.bus, one.sender])
        }
        // The history keeps failures longer than their events.
        for delivery in Set(attempts.keys).union(ends.keys) {
            let rule: String = places[delivery.target]?.rule ?? ""
            guard let place = BusAddress.rule(arn: rule)?.bus.arn ?? SubscriberARN(rule)?.description else { continue }
            if scope.alsoBegins(place, "") { known.insert(delivery.sequence) }
        }
        var count = 0
        while count < ways.count {
            count = ways.count
            known.formUnion(events.filter { ways.contains([$0.bus, $0.sender]) }.compactMap(\.sequence))
            for one in repetitions where one.former.map({ known.contains($0.sequence) }) ?? false {
                known.insert(one.sequence)
            }
            for delivery in attempts.keys where known.contains(delivery.sequence) {
                guard let place = places[delivery.target], let bus = BusAddress(arn: place.arn) else { continue }
                if !ways.contains([bus.arn, place.rule]), scope.shows(bus) { ways.insert([bus.arn, place.rule]) }
            }
        }
        events.removeAll { !ways.contains([$0.bus, $0.sender]) }
        refusals.removeAll { !ways.contains([$0.bus, $0.sender]) }
        renamings.removeAll { !ways.contains([$0.bus, $0.sender]) }
        enqueuings.removeAll { !ways.contains([$0.queue, $0.sender]) }
        repetitions.removeAll { !known.contains($0.sequence) }
        attempts = attempts.filter { known.contains($0.key.sequence) }
        ends = ends.filter { known.contains($0.key.sequence) }
    }

    /// The sequences of the event, one for each bus that it came to.
    var sequences: Set<UInt64> {
        Set(events.compactMap(\.sequence)).union(attempts.keys.map(\.sequence)).union(ends.keys.map(\.sequence))
            .union(repetitions.map(\.sequence)).union(enqueuings.map(\.message.sequence))
    }
}

/// Collects the facts on an event: first what its id leads to, then what its sequences lead to, and then the changes of rules. Each has
/// a search of its own, because one reads only so much.
struct StorySearch {
    let history: EventHistory
    let id: String

    let owner: WorkOwner

    /// What limits the search.
    struct Limits {
        /// When the oldest facts on events were written.
        var since: Timestamp?
        var isCut = false
        /// Whether there were more changes of rules than are read.
        var lacksRuleChanges = false
        var damaged = 0
        /// The members of the cell that did not answer.
        var missing: Set<String> = []

        mutating func add(_ findings: HistoryFindings) {
            missing.formUnion(findings.missing)
            isCut = isCut || findings.isCut
            damaged += findings.damaged
        }
    }

    func run(after limits: Limits, completion: @escaping (StoryFacts, Limits) -> Void) {
        // Ids are written in lower case, and may be copied from elsewhere.
        let fingerprint: UInt64 = HistoryKey.fingerprint(ofReference: id) ?? HistoryKey.fingerprint(id)
        find(HistoryQuestion(fingerprints: [fingerprint]), StoryFacts(), limits) { facts, limits in
            find(HistoryQuestion(sequences: facts.sequences), facts, limits) { facts, limits in
                findRuleChanges(facts, limits, completion: completion)
            }
        }
    }

    /// Adds what the history has to what is known.
    private func find(
        _ question: HistoryQuestion,
        _ facts: StoryFacts,
        _ limits: Limits,
        completion: @escaping (StoryFacts, Limits) -> Void
    ) {
        guard !question.keys.isEmpty else { return completion(facts, limits) }
        history.find(question, in: .events, for: owner) { events, findings in
            var limits = limits
            limits.since = findings.since.map(Timestamp.init(milliseconds:)) ?? limits.since
            limits.add(findings)
            history.find(question, in: .troubles, for: owner) { troubles, findings in
                limits.add(findings)
                var facts = facts
                for fact in events + troubles { facts.add(fact) }
                completion(facts, limits)
            }
        }
    }

    private func findRuleChanges(
        _ facts: StoryFacts,
        _ limits: Limits,
        completion: @escaping (StoryFacts, Limits) -> Void
    ) {
        guard !facts.events.isEmpty else { return completion(facts, limits) }
        let question = HistoryQuestion(fingerprints: Set(facts.events.map { HistoryKey.fingerprint($0.bus) }))
        history.find(question, in: .troubles, for: owner) { changes, findings in
            var (facts, limits) = (facts, limits)
            limits.lacksRuleChanges = limits.lacksRuleChanges || findings.isCut
            var others = findings
            others.isCut = false
            limits.add(others)
            for fact in changes { facts.add(fact) }
            completion(facts, limits)
        }
    }
}
