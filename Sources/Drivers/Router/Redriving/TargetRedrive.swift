import Accounting
import Delivery
import EventModel
import Queues
import SansIO
import Scheduler
import StorePorts

/// A delivery that a dead letter leads to.
enum RepeatedDelivery {
    /// The event for the store, and the key of the target's present revision.
    case event([UInt8], target: UInt64, bus: BusAddress)
    case occurrence(Occurrence)
    case handover(LetterHandover)
}

/// Sends the letters of one page to their targets again.
final class TargetRedrive: PageRedrive {
    /// Deliveries that may wait for a target before further letters follow, so that live events do not wait behind many.
    private static let crowd: UInt64 = 256

    let order: RedriveOrder
    let intake: BusIntake
    let targets: TargetDispatcher
    let scheduleRunner: any ScheduleRunner
    var context: RouterContext { intake.context }

    /// The schedules of letters, by ARN.
    var schedules: [String: Schedule] = [:]
    /// The present revisions of the subscribers of letters, by the ARN in the letter.
    var subscribers: [SubscriberARN: TargetRevision?] = [:]
    /// The targets of the letters whose dead-letter queues other cells have, by key or by the ARN of their schedule.
    var remoteTargets: [(schedule: String?, target: RuleTarget)] = []
    /// Why the dead-letter queues of targets would not take a delivery that fails again, by the keys of the targets.
    var obstacles: [UInt64: String?] = [:]
    /// The same for schedules, by ARN.
    var obstaclesOfSchedules: [String: String?] = [:]
    /// The occurrences of schedules that happen again.
    private(set) var occurrences: [(occurrence: Occurrence, letter: StoredLetter)] = []
    private var batch: IntakeBatch
    /// The letter and the bus of each delivery in the batch.
    private var repeated: [(key: MessageKey, bus: BusAddress)] = []
    private var bytes: Int = 0

    init(_ order: RedriveOrder, intake: BusIntake, targets: TargetDispatcher, scheduleRunner: any ScheduleRunner) {
        self.order = order
        self.intake = intake
        self.targets = targets
        self.scheduleRunner = scheduleRunner
        batch = IntakeBatch(now: intake.context.clock.now, capacity: 0)
    }

    var count: Int { repeated.count + occurrences.count }

    func prepare(_ letters: [StoredLetter], completion: @escaping () -> Void) {
        readSchedules(of: letters) { [self] found in
            schedules = found
            askRemoteQueues(of: letters, completion: completion)
        }
    }

    func way(of letter: StoredLetter) -> Result<LetterWay, LetterFault> {
        delivery(of: letter).flatMap { (delivery: RepeatedDelivery) -> Result<LetterWay, LetterFault> in
            switch delivery {
            case .handover(let handover): return .success(.handover(handover))
            case .occurrence(let occurrence):
                return .success(
                    .batched { [self] _ in
                        occurrences.append((occurrence, letter))
                        return true
                    }
                )
            case .event(let event, let target, let bus):
                // A letter stays in its queue while its delivery could not use a key.
                if let fault = targets.target(target).flatMap(targets.keyFault) {
                    return .failure(LetterFault(text: fault.detail))
                }
                return .success(.batched { [self] page in add(event, of: letter, to: target, on: bus, &page) })
            }
        }
    }

    private func add(
        _ event: [UInt8],
        of letter: StoredLetter,
        to target: UInt64,
        on bus: BusAddress,
        _ page: inout LetterPage
    ) -> Bool {
        page.wait = reasonToWait(event, bus)
        if page.wait == nil { waitIfCrowded(target, of: bus, &page) }
        guard page.wait == nil else { return false }
        batch.repeatDelivery(of: event, to: target, for: letter.key)
        repeated.append((letter.key, bus))
        bytes += event.count
        page.add(letter)
        return true
    }

    /// A crash between the write and the removal repeats deliveries, and loses none.
    func carryOut(_ page: LetterPage, removing remove: @escaping Removal, completion: @escaping LetterPage.Completion) {
        guard !repeated.isEmpty else { return runOccurrences(page, removing: remove, completion: completion) }
        intake.append(batch) { [self] result in
            if case .failure(let error) = result {
                return completion(.failure(LetterFault(text: "The letters stay in the queue: \(error.reason).")))
            }
            for delivery in repeated { context.books[delivery.bus, default: BusBook()].created += 1 }
            remove(repeated.map { $0.key }, page) { [self] result in
                guard case .success(let page) = result else { return completion(result) }
                runOccurrences(page, removing: remove, completion: completion)
            }
        }
    }

    /// Why a delivery cannot begin now; nil when it can.
    private func reasonToWait(_ event: [UInt8], _ bus: BusAddress) -> String? {
        if context.isDraining { return "the node is draining" }
        guard intake.hasRoom(beside: bytes) else { return "the node has much to write" }
        return context.ledger[bus.account].excess(writing: bytes + event.count)?.description
    }

    private func waitIfCrowded(_ target: UInt64, of bus: BusAddress, _ page: inout LetterPage) {
        let waiting = targets.delivery.backlog(of: target).count
        guard waiting > Self.crowd else { return }
        let arn = context.catalog.state.revision(target)?.target.arn ?? "the target"
        page.wait = "\(waiting) deliveries wait for \(arn)"
        page.waitFailure = context.catalog.state.revision(target).flatMap { context.observer?.lastFailure(of: $0) }
        page.waitBus = bus
    }
}
