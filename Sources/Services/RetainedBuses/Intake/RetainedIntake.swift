import Authorization
import Delivery
import EventModel
import Metrics
import PeerProtocol
import Queues
import Router
import SansIO
import StorePorts

/// Lets rules, schedules and subscribers of any cell send events to the retained buses of this one.
package final class RetainedIntake {
    /// The request of the sender for an action.
    typealias Sender = (_ action: String, _ keys: [(key: String, values: [String])]) -> AccessRequest

    let buses: RetainedBusCatalog
    var context: RouterContext { buses.context }

    private init(_ buses: RetainedBusCatalog) { self.buses = buses }

    /// Adds the target kind, and the handler for other cells.
    package static func connect(_ buses: RetainedBusCatalog, to router: EventRouter) {
        let intake: RetainedIntake = RetainedIntake(buses)
        router.register(RetainedBusTarget.self, backend: intake)
        router.calls.register(ForwardingCall.method) { [weak intake, weak calls = router.calls] call, respond in
            guard let intake, let calls else { return respond(.unavailable("The node is stopping.")) }
            intake.receive(call, admitsEvent: calls.admitsEvent, respond: respond)
        }
    }

    /// What this cell can say about each entry before it is written or sent.
    func verdicts(on forwarding: Forwarding, from sender: Sender, payer: AccountID) -> [ForwardingVerdict] {
        let bus: String = forwarding.bus.description
        var allowed: PublishedEntry?
        var hasStopped: Bool = false
        return forwarding.entries.map { entry in
            guard !hasStopped else { return ForwardingVerdict(.skipped, "") }
            if let text = entry.fault { return ForwardingVerdict(.invalid, text) }
            if let failure = context.settings.loopFailure(entry.hops.dropLast(), to: bus) {
                return ForwardingVerdict(.loop, failure.message.withoutQuotes)
            }
            if let allowed, Self.lookAlike(allowed, entry) { return .taken }
            let work: WorkBudget = context.work(about: payer)
            for action in entry.actions {
                let request: AccessRequest = sender(action, entry.conditions)
                guard case .denied(let text) = context.decider.decide(request, work: work) else { continue }
                // An undecided guardrail is retried too.
                hasStopped = forwarding.stopsAtDenial || DeliveryFailure.refusal(text).isRetryable
                return ForwardingVerdict(.denied, text)
            }
            allowed = entry
            return .taken
        }
    }

    /// Whether policies cannot tell two entries apart.
    private static func lookAlike(_ one: PublishedEntry, _ other: PublishedEntry) -> Bool {
        let texts: (PublishedEntry) -> [TextKey?] = { entry in
            [entry.contentType, entry.kind?.source, entry.kind?.detailType].map { $0.map { TextKey($0) } }
        }
        return texts(one) == texts(other) && one.metadata == other.metadata && one.hops.isEmpty == other.hops.isEmpty
    }

    /// Writes the entries whose verdict is `taken`, with the ends of their attempts, and completes with the final verdicts.
    func write(
        _ forwarding: Forwarding,
        _ verdicts: [ForwardingVerdict],
        by publisher: AccountID,
        ending attempts: [DeliveryAttempt] = [],
        completion: @escaping ([ForwardingVerdict]) -> Void
    ) {
        let taken: [Int] = verdicts.indices.filter { verdicts[$0].kind == .taken }
        let completion: ([ForwardingVerdict]) -> Void = { [self] final in
            count(final, on: forwarding.bus)
            completion(final)
        }
        guard !taken.isEmpty else { return completion(verdicts) }
        let ending: [DeliveryAttempt] = attempts.isEmpty ? [] : taken.map { attempts[$0] }
        buses.publish(
            taken.map { forwarding.entries[$0] },
            to: forwarding.bus,
            by: publisher,
            contentBased: forwarding.isContentBased,
            settling: ending.settling,
            finishing: ending.finishing
        ) { result in
            guard case .failure(let fault) = result else { return completion(verdicts) }
            completion(verdicts.map { $0.kind == .taken ? ForwardingVerdict(fault) : $0 })
        }
    }

    private func count(_ verdicts: [ForwardingVerdict], on bus: RetainedBusARN) {
        guard buses.record(bus) != nil else { return }
        let tally: Tally = context.queues.tallies.tally(
            MetricSubject(.retainedBus, account: bus.account, region: bus.region, name: bus.name)
        )
        tally.count(.publishEntries, times: verdicts.count { $0.kind != .skipped })
        tally.count(.publishFailedEntries, times: verdicts.count { $0.kind != .skipped && $0.kind != .taken })
    }

    private func receive(
        _ call: IncomingCall,
        admitsEvent: (AccountID) -> Bool,
        respond: @escaping (CallResponse) -> Void
    ) {
        guard let source = call.source, let decoded = ForwardingCall(call.body, of: source),
            decoded.forwarding.bus.account == call.account, !decoded.principal.isService
        else { return respond(.rejected("The events for the retained bus cannot be read.")) }
        if let fault = decoded.principal.fault { return respond(.rejected(fault)) }
        let forwarding: Forwarding = decoded.forwarding
        let resource: PolicyResource = buses.resource(forwarding.bus)
        let sender: Sender = { [context] in
            decoded.principal.request($0, on: resource, keys: $1, organization: call.organization, host: context)
        }
        var verdicts: [ForwardingVerdict] = verdicts(on: forwarding, from: sender, payer: call.account)
        var hasRoom: Bool = true
        for (index, entry) in forwarding.entries.enumerated() where verdicts[index].kind == .taken {
            hasRoom = hasRoom && admitsEvent(source)
            if !hasRoom {
                verdicts[index] = ForwardingVerdict(.later, "Account \(source) sends more events than its rate allows.")
            } else if let text = Self.forgery(in: entry, from: source, to: call.account) {
                verdicts[index] = ForwardingVerdict(.invalid, text)
            }
        }
        write(forwarding, verdicts, by: source) { respond(.success(ForwardingCall.encode($0))) }
    }

    /// Why another cell may not bring a classic event, by the rules of classic buses.
    private static func forgery(in entry: PublishedEntry, from source: AccountID, to owner: AccountID) -> String? {
        guard entry.kind != nil, let facts = EnvelopeFacts(Array(entry.data)) else { return nil }
        if facts.account == owner, source != owner, facts.kind.source == NoticeSource.name {
            return "Only the cell of an account makes its notices."
        }
        guard entry.hops.isEmpty, facts.account != source || facts.kind.source.utf8.starts(with: "aws.".utf8) else {
            return nil
        }
        return "The event does not name account \(source) and a source of its own."
    }
}
