import StorePorts

/// Accounts take turns in front of the two threads (architecture §10).
///
/// Each thread gets at most a few megabytes at a time and does them in the order in which it got them. The rest waits here.
/// Whoever comes later thus waits for these megabytes and for one turn of each other account, however much one has asked for.
extension EmbeddedStore {
    /// An operation for the RocksDB thread.
    struct WaitingOperation {
        var operation: RocksOperation
        var isUrgent: Bool
    }

    /// Events for the journal. They get their sequences when it is their turn, because sequences ascend in the journal.
    struct WaitingAppend {
        var records: [IntakeRecord]
        var settling: [DeliveryRef]
        var completion: StoreCompletion<[UInt64]>
    }

    /// What the threads are busy with. The limits are enough to write one part while the shard hands over the next one.
    struct Busy {
        var journal = ThreadLoad(largest: 4 << 20)
        var rocks = ThreadLoad(largest: 2 << 20)
        /// Bytes of the appends that wait for their turn.
        var waitingAppends = 0
    }

    /// Bytes of one turn.
    static let turnBytes = 64 << 10
    /// What an operation counts for at least.
    static let leastBytes = 1 << 10
    /// How long closing lets work wait for its turn.
    static let closingNanoseconds: UInt64 = 4_000_000_000

    /// Hands an operation over now, or when it is its turn. One without a place never waits.
    func take(_ work: WaitingOperation, bytes: Int, at place: StorePlace?, isEarly: Bool = false) {
        guard let place, !rocksTurns.isEmpty || !busy.rocks.hasRoom else { return give(work, bytes, isEarly: isEarly) }
        // Work without a completion is small. It waits only if it would overtake other work of its place.
        guard work.operation.number != 0 || rocksTurns.contains(place) else { return give(work, bytes) }
        rocksTurns.add(work, bytes: bytes, at: place, of: payer?(place))
    }

    private func give(_ work: WaitingOperation, _ bytes: Int, isEarly: Bool = false) {
        if work.operation.number != 0 { busy.rocks.begin(bytes, now: monotonicNanoseconds()) }
        queue.add(work.operation, isUrgent: work.isUrgent)
        if isEarly { queue.kick() } else { kickLater(.rocks) }
    }

    /// How much the account of some work asks for. If that is little, a thread begins with the work before the shard's turn is over.
    func demand(at place: StorePlace?) -> QuietAccounts.Demand {
        guard let place else { return .much }
        return quiet.note(payer?(place), now: monotonicNanoseconds())
    }

    /// Lets RocksDB wait for a write of a quiet account, and returns whether it does. An account may seem to be alone because a flood
    /// waits for the disk, and RocksDB is busy for some time after a flood.
    func begin(_ write: DiskPrecedence.Write, of demand: QuietAccounts.Demand) -> Bool {
        guard isShared, demand != .much else { return false }
        precedence.begin(write)
        return true
    }

    /// The place of some deliveries, which are nearly always of one target. If they are not, everything that waits is handed
    /// over first, so that the order holds.
    func place(of refs: some Sequence<DeliveryRef>) -> StorePlace? {
        var target: UInt64?
        for ref in refs where ref.target != target {
            guard target == nil else {
                giveAll()
                return nil
            }
            target = ref.target
        }
        return target.map { .target($0) }
    }

    /// Hands over all operations that wait, for one that must see the effect of each.
    func giveAll() {
        while let next = rocksTurns.next() { give(next.work, next.bytes) }
    }

    /// Takes events now, or when it is their turn.
    func take(_ append: WaitingAppend) {
        let bytes = append.records.reduce(Self.leastBytes) { $0 + $1.event.count }
        let unwritten = busy.journal.bytes + busy.waitingAppends
        let limit = configuration.pendingAppendBytes
        // The journal refuses what is too large by itself, with another error.
        guard unwritten == 0 || bytes > limit || unwritten + bytes <= limit else {
            return write(append, refusal: StoreError(.full, "\(unwritten) bytes of appends already wait for the disk"))
        }
        guard !appendTurns.isEmpty || !busy.journal.hasRoom else { return write(append) }
        let account = append.records.first?.targets.first.flatMap { payer?(.target($0)) }
        busy.waitingAppends += bytes
        appendTurns.add(append, bytes: bytes, at: account, of: account)
    }

    /// Hands over what has its turn while the threads have room. Called when they have finished something.
    func takeTurns() {
        let now = monotonicNanoseconds()
        busy.rocks.adapt(now: now)
        busy.journal.adapt(now: now)
        while busy.rocks.hasRoom, let next = rocksTurns.next() { give(next.work, next.bytes) }
        while busy.journal.hasRoom, let next = appendTurns.next() {
            busy.waitingAppends -= next.bytes
            write(next.work)
        }
    }

    /// Fails what has waited for its turn since closing began, if that takes long. Nothing of it was acknowledged, and
    /// deliveries that did not move are still where they were.
    func endTurnsWhenLate() {
        guard phase == .draining, monotonicNanoseconds() >= closingDeadline else { return }
        let error = StoreError(.closed, "the store is closing")
        while let next = appendTurns.next() {
            busy.waitingAppends -= next.bytes
            next.work.completion(.failure(error))
        }
        while let next = rocksTurns.next() {
            let number = next.work.operation.number
            guard number != 0 else {
                give(next.work, next.bytes)
                continue
            }
            busy.rocks.begin(next.bytes, now: monotonicNanoseconds())
            next.work.operation.fail(error)
            operations.removeValue(forKey: number)?()
        }
    }
}
