import Accounting
import EventModel
import SansIO
import StorePorts

/// The short time in which a few free places for attempts wait for others.
enum BatchPause {
    case none
    case running
    /// The next batch begins, however small it is.
    case over
}

/// One target's deliveries: a small head in memory over the retry queue in the store.
final class TargetQueue: TurnTaker {
    let target: UInt64
    /// The line of the account that the deliveries count for.
    let line: AccountLine
    var fresh = FreshHead() { didSet { tellAccount() } }
    var backlog = Backlog() { didSet { tellAccount() } }
    /// Nil unless first attempts come from a log.
    var log: LogHead?
    /// The part of ``fresh`` that the log holds, and that costs the account no storage.
    var logged: BacklogSize = .zero { didSet { tellAccount() } }
    var health: TargetHealth
    /// Nil unless single events may be the cause of the target's failures.
    var suspicion: Suspicion?
    /// When the batch with the last success began.
    var lastSuccessBegan: Timestamp = .zero
    /// Nil unless the target gets the events of each key in order.
    var order: KeyLanes?
    var pace = DeliveryPace()
    /// Whether the deliveries end on this cell's own disk. That changes when the account of a bus moves to another cell.
    var isLocal: Bool { didSet { if isLocal != oldValue { tellAccount() } } }
    /// True when something came for the target since the last look for idle queues.
    var isTouched = true
    /// True while the target waits in the driver's list of targets with new deliveries.
    var isDirty = false
    /// True while the target waits for a turn.
    var isWaiting = false
    /// Whether the next batch waits for more free places.
    var pause = BatchPause.none
    /// True when its retry queue is to be read with the next turn.
    var isDue = false
    /// True while the eviction of its oldest deliveries waits for other reads and writes.
    var isTrimPostponed: Bool = false
    /// True while the target is in ``AccountLine/overfull``.
    var isOverfull: Bool = false
    /// The events in memory with lower sequences go to the retry queue before anything else of the target is attempted.
    var parksBefore: UInt64 = 0
    var credit = 0
    /// The target's part of ``AccountLine/outbound``.
    var outboundBytes: Int = 0
    /// See ``DeliveryDispatcher/subscriber(of:)``.
    var subscriber: AccountID?
    /// See ``DeliveryDispatcher/share(of:)``.
    var share: SubscriberShare?
    /// Since when the retry queue has deliveries without a break.
    var behindSince: Timestamp?
    /// The oldest deliveries are deleted until the retry queue has at most so many bytes.
    var evictionLevel: UInt64?
    /// True when the target is known to be back, until it fails again.
    var isBack = false
    /// When the target may be tried, if it has to wait for others that fail too.
    var trial: Timestamp?
    /// What the line and its account were told.
    private var counted = (fresh: 0, stored: 0, unwritten: 0)

    init(target: UInt64, line: AccountLine, isLocal: Bool, health: TargetHealth) {
        self.target = target
        self.line = line
        self.isLocal = isLocal
        self.health = health
    }

    /// Everything that waits or is under way, in memory and on disk.
    var size: BacklogSize { fresh.size + backlog.size }

    /// What stays: everything but what is on its way out.
    var staying: BacklogSize {
        var rest = size
        rest -= fresh.leaving + backlog.leaving
        return rest
    }

    /// What the retry queue has beyond ``evictionLevel``, apart from what is on its way out.
    var unevictedBytes: UInt64 {
        guard let level = evictionLevel else { return 0 }
        return backlog.size.bytes - min(backlog.size.bytes, backlog.leaving.bytes + level)
    }

    /// Attempts and dead letters under way, from memory and from the retry queue.
    var inFlight: Int { Int(clamping: (fresh.attempted + fresh.leaving + backlog.underWay).count) }

    /// Uses bytes of the present turn, or gives some back.
    func spend(_ bytes: Int) { credit -= bytes }

    /// Tells the account what changed. Runs with each change, so that nobody has to add up queues.
    private func tellAccount() {
        var size = self.fresh.size
        size -= logged
        let fresh = Int(size.bytes)
        let stored = fresh + Int(backlog.size.bytes)
        // An account whose events come faster than the disk takes their deliveries is slowed, or more and more would have to be
        // written twice. Other cells may be slow without that.
        let unwritten = Int(backlog.arriving.bytes) + (isLocal ? max(fresh, Int(size.count) << 10) : 0)
        line.freshBytes += fresh - counted.fresh
        if stored != counted.stored {
            line.usage?.store(stored - counted.stored)
            share?.add(stored - counted.stored)
        }
        if unwritten != counted.unwritten { line.usage?.write(unwritten - counted.unwritten) }
        counted = (fresh, stored, unwritten)
    }

    /// Whether nothing waits and nothing is under way.
    var isIdle: Bool {
        fresh.size.count == 0 && backlog.isEmpty && backlog.underWay.count == 0 && log?.undecided.isEmpty != false
    }
}
