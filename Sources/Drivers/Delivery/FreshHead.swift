import StorePorts

/// First attempts of one target: they wait in memory, are under way, or end with a dead letter. The intake journal holds their
/// deliveries.
struct FreshHead {
    private var attempts: [DeliveryAttempt] = []
    /// Index of the first that waits; what is before it is removed in large steps.
    private var first = 0
    private var waitingBytes: UInt64 = 0
    /// What is attempted.
    private(set) var attempted = BacklogSize.zero
    /// What is on its way to the dead letters.
    private(set) var leaving = BacklogSize.zero

    /// How many wait.
    var count: Int { attempts.count - first }

    /// What has waited longest.
    var next: DeliveryAttempt? { first < attempts.count ? attempts[first] : nil }

    var waitingSize: BacklogSize { BacklogSize(count: UInt64(count), bytes: waitingBytes) }

    /// Everything that waits or is under way.
    var size: BacklogSize { waitingSize + attempted + leaving }

    mutating func append(_ attempt: DeliveryAttempt) {
        attempts.append(attempt)
        waitingBytes += UInt64(attempt.event.count)
    }

    /// Adds the first attempts of events that were just accepted, and returns the bytes of these.
    mutating func append(_ records: ArraySlice<IntakeRecord>, _ sequences: ArraySlice<UInt64>, target: UInt64) -> Int {
        let former = waitingBytes
        for (index, sequence) in zip(records.indices, sequences) {
            append(
                DeliveryAttempt(
                    ref: DeliveryRef(event: sequence, target: target),
                    source: .intake,
                    acceptedAt: records[index].acceptedAt,
                    event: records[index].event,
                    attempts: 0,
                    mayRepeat: false
                )
            )
        }
        return Int(waitingBytes - former)
    }

    /// Begins the attempts that have waited longest, as many as have no more than so many bytes together.
    mutating func begin(_ limit: Int, bytes: UInt64) -> [DeliveryAttempt] {
        var size = BacklogSize.zero
        for attempt in attempts[first...].prefix(limit) {
            let next = size + attempt.size
            guard next.bytes <= bytes else { break }
            size = next
        }
        attempted += size
        return remove(Int(size.count), bytes: size.bytes)
    }

    enum Choice { case begin, wait, park, stop }

    /// Like ``begin(_:bytes:)``, but passes over up to so many attempts that must wait, or that are taken out to be parked.
    mutating func choose(_ limit: Int, bytes: UInt64, passing most: Int, _ choose: (inout DeliveryAttempt) -> Choice)
        -> (begun: [DeliveryAttempt], parked: [DeliveryAttempt], passed: Int)
    {
        var (begun, parked, waiting) = ([DeliveryAttempt](), [DeliveryAttempt](), [Int]())
        var (size, end) = (BacklogSize.zero, first)
        search: while end < attempts.count, begun.count < limit, parked.count + waiting.count < most,
            begun.isEmpty || size.bytes + attempts[end].size.bytes <= bytes
        {
            switch choose(&attempts[end]) {
            case .stop: break search
            case .wait: waiting.append(end)
            case .park: parked.append(attempts[end])
            case .begin:
                begun.append(attempts[end])
                size += attempts[end].size
            }
            end += 1
        }
        // Those that wait move up to the rest, in their order.
        for (place, index) in waiting.reversed().enumerated() { attempts.swapAt(index, end - 1 - place) }
        attempted += size
        drop(begun.count + parked.count, bytes: size.bytes + parked.size.bytes)
        return (begun, parked, parked.count + waiting.count)
    }

    /// The attempt of an event, if it waits.
    func waiting(_ event: UInt64) -> DeliveryAttempt? { attempts[first...].first { $0.ref.event == event } }

    /// Ends attempts.
    mutating func end(_ ended: BacklogSize) { attempted -= ended }

    /// How many of those that have waited longest have so many bytes together; all if they have fewer.
    func number(worth bytes: Int) -> Int {
        guard bytes > 0 else { return 0 }
        var sum = 0
        let last = attempts[first...].firstIndex { attempt in
            sum += attempt.event.count
            return sum >= bytes
        }
        return last.map { $0 + 1 - first } ?? count
    }

    /// How many of those that have waited longest meet a condition.
    func number(while condition: (DeliveryAttempt) -> Bool) -> Int { attempts[first...].prefix(while: condition).count }

    /// Takes out what has waited longest.
    mutating func take(_ limit: Int) -> [DeliveryAttempt] {
        let number = min(limit, count)
        // A slice that still exists would have the removal copy everything that waits.
        let bytes = attempts[first..<first + number].size.bytes
        return remove(number, bytes: bytes)
    }

    /// Takes out what came last.
    mutating func takeNewest() -> DeliveryAttempt? {
        guard count > 0, let newest = attempts.popLast() else { return nil }
        waitingBytes -= newest.size.bytes
        return newest
    }

    /// Sends what is not attempted any more to the dead letters.
    mutating func bury(_ letters: BacklogSize) { leaving += letters }

    /// Hears what became of dead letters: they are written, or go to the retry queue.
    mutating func endBurial(_ letters: BacklogSize) { leaving -= letters }

    private mutating func remove(_ count: Int, bytes: UInt64) -> [DeliveryAttempt] {
        let taken = Array(attempts[first..<first + count])
        drop(count, bytes: bytes)
        return taken
    }

    private mutating func drop(_ count: Int, bytes: UInt64) {
        // Or their events would stay in memory until they are removed.
        for index in first..<first + count { attempts[index].event = [] }
        waitingBytes -= bytes
        first += count
        if first == attempts.count {
            attempts.removeAll(keepingCapacity: attempts.capacity <= 1024)
            first = 0
        } else if first > 1024, first * 2 >= attempts.count {
            attempts.removeFirst(first)
            first = 0
        }
    }
}

extension DeliveryAttempt {
    var size: BacklogSize { BacklogSize(count: 1, bytes: UInt64(event.count)) }
}

extension Sequence<DeliveryAttempt> {
    var size: BacklogSize { reduce(into: .zero) { $0 += $1.size } }
}
