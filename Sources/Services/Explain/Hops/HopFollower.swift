import Authorization
import EventModel
import PeerProtocol
import Router

/// Completes a story with the reports of the cells that the event went to. They do the same, so each question takes a link that
/// the event took, on behalf of the principal that sent it.
struct HopFollower {
    let explainer: Explainer
    private var router: EventRouter { explainer.router }
    let budget: HopBudget
    /// Who gets the story; empty for the operator of this cell.
    let audience: [Asker]
    /// Whether the audience may see a bus or queue of this cell.
    var shows: (String) -> Bool = { _ in true }
    /// For a tenant of this cell: the buses that advice may name.
    var suggests: ((BusAddress) -> Bool)?

    /// The most questions of one cell for one story.
    private static let maximumFanOut: Int = 16
    /// Each cell gives up this much earlier than its asker, so that the report names the cell that is unreachable.
    private static let margin: Duration = .milliseconds(400)

    /// Where the event leaves the story.
    private struct Exit {
        var report: WritableKeyPath<EventStory, HopReport?>
        var place: String
        /// Nil if the story has the report already.
        var question: HopQuestion?
    }

    /// Completes with the story, and with the finding that an asking cell gets.
    func complete(_ local: LocalStory, completion: @escaping (EventStory, Finding) -> Void) {
        var local = local
        let exits = local.story.arrivals.indices.flatMap { findExits(of: $0, in: &local.story) }
        let open = exits.compactMap { exit in exit.question.map { (report: exit.report, question: $0) } }
        let count = budget.time > Self.margin ? min(open.count, budget.questions, Self.maximumFanOut) : 0
        for (report, question) in open.dropFirst(count) {
            let text = "That cell was not asked: the question has reached its limit of hops or time."
            local.story[keyPath: report] = .gap(.notFollowed, text, advice: HopReport.askThere(question.id))
        }
        guard count > 0 else { return conclude(local, exits, completion) }
        var missing = count
        for (report, var question) in open.prefix(count) {
            question.audience = audience
            question.budget = HopBudget(questions: budget.questions / count - 1, time: budget.time - Self.margin)
            HopCall(router: router, question: question, timeout: budget.time).send { response in
                local.story[keyPath: report] = response
                missing -= 1
                if missing == 0 { conclude(local, exits, completion) }
            }
        }
    }

    private func conclude(_ local: LocalStory, _ exits: [Exit], _ completion: (EventStory, Finding) -> Void) {
        var story = local.story
        for exit in exits {
            guard let report = story[keyPath: exit.report] else { continue }
            story.hops.append(.init(place: exit.place, status: report.status, cause: report.finding.cause.kind))
            story.hops += report.hops.map {
                .init(place: $0.place, status: $0.status, cause: $0.cause, depth: $0.depth + 1)
            }
        }
        let search = StoryCause(
            explainer: explainer,
            arrivals: story.arrivals,
            limits: local.limits,
            id: story.id,
            isForPeer: !audience.isEmpty && suggests == nil,
            suggests: suggests ?? { _ in true }
        )
        let (cause, finding) = search.find()
        story.cause = (cause.kind == .underWay ? SubscriberWait.cause(in: story.arrivals) : nil) ?? cause
        completion(story, finding)
    }

    private func findExits(of index: Int, in story: inout EventStory) -> [Exit] {
        let arrival = story.arrivals[index]
        var exits: [Exit] = []
        if arrival.isElsewhere {
            let session = RoleSession.parse(label: arrival.sender)
            let question = Asker(principal: session?.role ?? arrival.sender, session: session?.name ?? "").map {
                HopQuestion(id: arrival.id, place: arrival.bus, sender: $0)
            }
            if question == nil {
                let text = "A partner cannot see the rules of its customers."
                story.arrivals[index].report = .gap(.hidden, text, advice: HopReport.askThere(arrival.id))
            }
            exits.append(Exit(report: \.arrivals[index].report, place: arrival.bus, question: question))
        }
        // An event has another ID before and behind a retained bus.
        for (rule, part) in arrival.rules.enumerated() where arrival.subscriber == nil {
            let ruleARN = BusAddress(arn: arrival.bus)?.ruleARN(part.name) ?? ""
            for (number, target) in part.targets.enumerated() {
                guard let place = target.destination, let owner = ARN(place).flatMap({ AccountID($0.account) }),
                    RetainedBusARN(place) == nil,
                    // The owner may have been in this cell then.
                    !story.arrivals.contains(where: { $0.bus == place && $0.sender == ruleARN })
                else { continue }
                let path: WritableKeyPath<EventStory, EventStory.TargetPart> =
                    \.arrivals[index].rules[rule].targets[number]
                var exit = Exit(report: path.appending(path: \.report), place: place)
                // The cell of a function keeps nothing: each attempt here lasts until its worker has an outcome.
                if router.isInAnotherCell(place), ARN(place)?.service != "lambda" {
                    exit.question = sender(of: target, rule: ruleARN).map {
                        HopQuestion(id: id(of: target, in: arrival, at: place), place: place, sender: $0)
                    }
                } else if isHidden(place, of: owner, after: arrival) {
                    story[keyPath: path].forgetConsumers()
                    story[keyPath: exit.report] = .hidden(place, id: arrival.id)
                }
                exits.append(exit)
            }
        }
        return exits
    }

    private func id(of target: EventStory.TargetPart, in arrival: EventStory.Arrival, at place: String) -> String {
        guard BusAddress(arn: place) == nil, let last = target.deliveries.last else { return arrival.id }
        return HistoryKey.id(of: DeliveryID(event: last.sequence, target: last.target), origin: router.context.origin)
    }

    /// The permission for a bus covers the queues of its owner, but no other bus and no queue of a third account.
    private func isHidden(_ place: String, of owner: AccountID, after arrival: EventStory.Arrival) -> Bool {
        let isForeignQueue = ARN(place)?.service == "sqs" && ARN(arrival.bus)?.account != owner.description
        return (isForeignQueue || BusAddress(arn: place) != nil) && router.catalog.state.accounts.contains(owner)
            && !shows(place)
    }

    /// The role of a target, or else the root of its account.
    private func sender(of target: EventStory.TargetPart, rule: String) -> Asker? {
        guard let (bus, name) = BusAddress.rule(arn: rule) else { return nil }
        let state = router.catalog.state
        let partition = ARN.partition(of: bus.region)
        // A replaced revision is forgotten. Its successor mostly has the same role.
        let known =
            state.revision(target.key)?.target
            ?? (try? state.existingRule(name, on: bus))?.targets.first { $0.id == target.id }
        let role = known?.definition["RoleArn"]?.string.flatMap { ARN($0) }
        guard let role, known?.subscription == nil, target.outcome == .delivered else {
            return Asker(principal: "arn:\(partition):iam::\(bus.account):root", rule: rule)
        }
        return Asker(principal: role.canonicalRole(in: partition).description, session: name, rule: rule)
    }
}
