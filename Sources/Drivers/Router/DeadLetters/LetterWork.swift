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

/// What a page changes.
struct LetterWork {
    struct Handed {
        let letter: StoredLetter
        let handover: LetterHandover
        /// The cursor of a page that begins with the letter.
        let cursor: MessageKey?
    }

    let queue: QueueKey
    let refusal: (LetterRoute) -> String?
    var withholds: (StoredLetter) -> Bool = { _ in false }
    let budget: WorkBudget
    var detour: LetterHandover.Plan?
    var handovers: [Handed] = []
    /// The targets of the letters whose dead-letter queues other cells have, by key or by the ARN of their schedule.
    var remoteTargets: [(schedule: String?, target: RuleTarget)] = []
    /// The schedules of letters, by ARN.
    let schedules: [String: Schedule]
    /// The occurrences of schedules that happen again.
    var occurrences: [(occurrence: Occurrence, letter: StoredLetter)] = []
    var batch: IntakeBatch
    /// Why the dead-letter queues of targets would not take a delivery that fails again, by the keys of the targets.
    var obstacles: [UInt64: String?] = [:]
    /// The same for schedules, by ARN.
    var obstaclesOfSchedules: [String: String?] = [:]
    /// The other letters that change.
    var keys: [MessageKey] = []
    /// The bus of each delivery.
    var buses: [BusAddress] = []
    var bytes = 0

    var count: Int { keys.count + occurrences.count + handovers.count }

    init(
        queue: QueueKey,
        schedules: [String: Schedule],
        now: Timestamp,
        budget: WorkBudget,
        refusal: @escaping (LetterRoute) -> String?
    ) {
        self.queue = queue
        self.budget = budget
        self.refusal = refusal
        self.schedules = schedules
        batch = IntakeBatch(now: now, capacity: 0)
    }

    mutating func add(_ event: [UInt8], _ target: UInt64, _ bus: BusAddress, _ key: MessageKey) {
        batch.repeatDelivery(of: event, to: target, for: key)
        keys.append(key)
        buses.append(bus)
        bytes += event.count
    }
}
