import Accounting
import Arrivals
import Authorization
import Delivery
import EventModel
import PeerProtocol
import Queues
import RuleCatalog
import SansIO
import StorePorts

/// The letters in a subscriber's own dead-letter queue. The subscriber has the events already, so they enter its bus with the
/// bound role, wherever the owner is and whatever it permits by now.
extension TargetRedrive {
    func handover(toSubscriberOf letter: StoredLetter) -> Result<LetterHandover, LetterFault> {
        guard let way = SubscriberWay(of: letter, in: order.queue.account) else {
            return .failure(LetterFault(text: "the letter does not name a subscription of this account"))
        }
        var route: LetterRoute = LetterRoute(
            source: letter.rule,
            sourceARN: letter.rule,
            target: letter.target,
            action: IntakePath.action,
            role: way.role
        )
        if let text = order.refusal(route) { return .failure(LetterFault(text: text)) }
        route.event = CausedEvents(envelope: way.event.envelope, isFromRule: true)
        if let text = order.refusal(route) { return .failure(LetterFault(text: text)) }
        let path: IntakePath = way.path(in: context)
        if case .failure(let refusal) = intake.rules.admit(way.arrival(by: path), by: path),
            case .refused(let text) = Self.outcome(of: refusal, on: way.bus)
        {
            return .failure(LetterFault(text: text))
        }
        return .success(LetterHandover { [self] done in put(way, completion: done) })
    }

    private func put(_ way: SubscriberWay, completion: @escaping (LetterHandover.Outcome) -> Void) {
        guard !context.isDraining else { return completion(.later("the node is draining")) }
        guard intake.hasRoom() else { return completion(.later("the node has much to write")) }
        let path: IntakePath = way.path(in: context)
        path.isRedrive = true
        var batch: IntakeBatch = IntakeBatch(now: context.clock.now, capacity: 1)
        if case .refused(let refusal) = intake.take(way.arrival(by: path), by: path, into: &batch) {
            return completion(Self.outcome(of: refusal, on: way.bus))
        }
        intake.append(batch) { [context] result in
            if case .failure(let error) = result { return completion(.refused(error.reason)) }
            context.observer?.noteRedrive(ofSubscription: way.rule, target: way.targetID, to: way.bus)
            completion(.taken)
        }
    }

    private static func outcome(of refusal: IntakeRefusal, on bus: BusAddress) -> LetterHandover.Outcome {
        switch refusal {
        case .unknownBus, .notHosted: .refused("the bus \(bus.name) does not exist")
        case .denied(let failure), .loop(let failure): .refused(failure.message.withoutQuotes)
        case .key(let fault): .refused(fault.detail)
        case .unreadable, .tooComplex: .refused("the rules of the bus \(bus.name) cannot match the event")
        case .overQuota(let excess): .later(excess.description)
        case .queueFull(let target): .later("the queue for \(target) is full")
        case .later, .pending, .underWay: .later("the bus \(bus.name) has no capacity now")
        }
    }
}

/// The hop that a subscriber's letter has failed to make.
private struct SubscriberWay {
    let rule: String
    let targetID: String
    let origin: BusAddress
    let bus: BusAddress
    let role: String
    let event: StoredEvent

    init?(of letter: StoredLetter, in subscriber: AccountID) {
        guard let role = letter.attribute(KeptDelivery.roleAttribute), let origin = letter.bus,
            let bus = BusAddress(arn: letter.target), bus.account == subscriber, let kept = letter.kept
        else { return nil }
        rule = letter.rule
        self.origin = origin
        self.bus = bus
        self.role = role
        targetID = kept.targetID
        event = kept.event
    }

    func path(in context: RouterContext) -> IntakePath {
        let owner: AccountID = origin.account
        let organization: RemoteOrganization = context.hosts(owner) ? .unstated : context.statedOrganizations[owner]
        let use: EventSender.BoundUse = .init(by: owner, subscription: nil, organization: organization)
        use.isRedrive = true
        return IntakePath(from: origin, to: bus, by: EventSender(rule: rule, role: role, of: bus.account, use))
    }

    func arrival(by path: IntakePath) -> ArrivingEvent {
        path.event(event.envelope[...], hops: event.hops, traceHeader: event.traceHeader, delivery: .hypothetical)
    }
}
