import Authorization
import EventModel
import Router
import SansIO
import ServiceKit
import StorePorts

/// The event of a dead letter enters its bus as the source would have put it, with its ID and time.
extension BrokerSourceCatalog {
    func handover(of letter: StoredLetter, work: WorkBudget) -> Result<LetterHandover, LetterFault> {
        guard let event = letter.event, let bus = letter.bus, let facts = EnvelopeFacts(event),
            facts.account == bus.account
        else { return .failure(LetterFault(text: "the event cannot be read")) }
        let name: String = String(letter.rule.split(separator: "/").last ?? "")
        let key: ResourceKey = table.key(name, of: bus.account, region: bus.region)
        guard let record = table[key] else { return .failure(LetterFault(text: "the source does not exist any more")) }
        let route: SourceRoute = SourceRoute(key, record)
        guard route.bus == bus else { return .failure(LetterFault(text: "the source has another bus now")) }
        guard ports.context.catalog.state.bus(bus) != nil else { return .failure(LetterFault(text: route.missingBus)) }
        var request: AccessRequest = IntakePath(to: bus, by: route.sender)
            .request(sources: [facts.kind.source], detailTypes: [facts.kind.detailType], ports.context.resources)
        request.needsAllow = false
        if case .denied(let text) = ports.decider.decide(request, work: work) {
            return .failure(LetterFault(text: text))
        }
        return .success(LetterHandover { [self] finish in put(event, by: route, finish: finish) })
    }

    private func put(_ envelope: [UInt8], by route: SourceRoute, finish: @escaping (LetterHandover.Outcome) -> Void) {
        guard !ports.context.isDraining else { return finish(.later("the node is draining")) }
        guard ports.intake.hasRoom() else { return finish(.later("the node has much to write")) }
        let path: IntakePath = IntakePath(to: route.bus, by: route.sender, bus: route.busARN)
        path.asksPolicies = false
        path.isRedrive = true
        let head: [UInt8] = StoredEvent.head(traceHeader: "")
        var batch: IntakeBatch = IntakeBatch(now: ports.context.clock.now, isWhole: true, capacity: 1)
        let event: ArrivingEvent = ArrivingEvent(bytes: head + envelope, start: head.count)
        if case .refused(let refusal) = ports.intake.take(event, by: path, into: &batch) {
            return finish(Self.outcome(of: refusal, on: route))
        }
        ports.intake.append(batch) { result in
            switch result {
            case .success: finish(.taken)
            case .failure(let error): finish(.refused(error.reason))
            }
        }
    }

    private static func outcome(of refusal: IntakeRefusal, on route: SourceRoute) -> LetterHandover.Outcome {
        do throws(MessageRejection) {
            let reason: String = try SourceIntake.delay(for: refusal, on: route).reason
            switch refusal {
            case .key, .unknownBus: return .refused(reason)
            default: return .later(reason)
            }
        } catch {
            return .refused(error.message)
        }
    }
}
