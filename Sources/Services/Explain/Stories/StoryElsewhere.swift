import Cluster
import EventModel
import PeerProtocol
import Router

/// Asks the cells that have taken an event in what became of it there.
struct StoryElsewhere {
    let router: EventRouter
    /// The most cells that are asked for one story.
    private static let limit = 8

    /// Where in a story a cell took the event.
    private struct Place {
        var arrival: Int
        /// The places of the rule and its target; nil for an event that the caller put to a bus of the cell.
        var delivery: (rule: Int, target: Int)?
        var question: WalkStep.Question
    }

    /// Adds the answers to the buses of other cells that the event went to.
    func complete(_ story: EventStory, completion: @escaping (EventStory) -> Void) {
        let places = Array(places(in: story).prefix(Self.limit))
        guard let forwarder = router.forwarder, !places.isEmpty else { return completion(story) }
        var story = story
        var missing = places.count
        for place in places {
            let (entry, account) = (place.question.entry, place.question.account)
            let add = { (text: String) in
                let lines = text.split(separator: "\n").map(String.init)
                if let (rule, target) = place.delivery {
                    story.arrivals[place.arrival].rules[rule].targets[target].toldElsewhere = lines
                } else {
                    story.arrivals[place.arrival].toldElsewhere = lines
                }
            }
            forwarder.inquire(entry, to: account, timeout: EventRouter.questionTimeout, told: add) { result in
                if case .failure(let failure) = result { add("That cell was not heard: \(failure.message)") }
                missing -= 1
                if missing == 0 { completion(story) }
            }
        }
    }

    private func places(in story: EventStory) -> [Place] {
        var places: [Place] = []
        for (arrival, one) in story.arrivals.enumerated() {
            if one.isElsewhere, let question = question(one, id: story.id) {
                places.append(Place(arrival: arrival, question: question))
            }
            for (rule, part) in one.rules.enumerated() {
                for (target, delivery) in part.targets.enumerated() where delivery.outcome == .delivered {
                    guard let question = question(delivery, one, id: story.id) else { continue }
                    places.append(Place(arrival: arrival, delivery: (rule, target), question: question))
                }
            }
        }
        return places
    }

    /// The event as it went to the other cell, as far as the history has it.
    private func question(
        _ target: EventStory.TargetPart,
        _ arrival: EventStory.Arrival,
        id: String
    ) -> WalkStep.Question? {
        guard let bus = BusAddress(arn: target.arn), router.context.isRemote(bus.account),
            let revision = router.catalog.state.revision(target.key)
        else { return nil }
        guard let put = event(of: arrival, id: id, from: revision.bus.account, region: revision.bus.region) else {
            return nil
        }
        var walk = EventWalk(router: router)
        let foreseen = ForeseenEvent(envelope: put.envelope, hops: [])
        return walk.follow(foreseen, to: revision).question
    }

    /// An event as its caller put it to a bus of the other cell.
    private func question(_ arrival: EventStory.Arrival, id: String) -> WalkStep.Question? {
        guard let bus = BusAddress(arn: arrival.bus),
            let account = ARN(arrival.sender).flatMap({ AccountID($0.account) }),
            let put = event(of: arrival, id: id, from: account, region: bus.region)
        else { return nil }
        let entry = ForwardEntry(
            id: .hypothetical,
            sourceAccount: account,
            principal: arrival.sender,
            bus: arrival.bus,
            envelope: put.envelope
        )
        return WalkStep.Question(entry: entry, account: bus.account, ifRefused: [])
    }

    private func event(
        of arrival: EventStory.Arrival,
        id: String,
        from account: AccountID,
        region: String
    ) -> HypotheticalEvent? {
        var event = arrival.event
        event["id"] = .string(id)
        if event["detail"]?.object == nil { event["detail"] = .object([:]) }
        let text = JSONValue.object(event).bytes
        return try? HypotheticalEvent(text, from: account, region: region, now: router.now)
    }
}
