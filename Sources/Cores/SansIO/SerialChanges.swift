/// Runs changes one after the other, on one shard.
///
/// A change can end long after it started, for example when the store has written it. The next change starts after
/// that. Those who make changes take turns, so that nobody waits for more than one change of each other one.
public final class SerialChanges {
    /// Ends a change: runs its argument, which reports the result, and then starts the next change.
    public typealias End = (_ report: () -> Void) -> Void
    /// A change. It must call its argument exactly once, immediately or later.
    public typealias Change = (@escaping End) -> Void

    /// First in, first out.
    private struct Line<Element> {
        private var elements: [Element?] = []
        private var first = 0

        var count: Int { elements.count - first }

        mutating func append(_ element: Element) { elements.append(element) }

        mutating func next() -> Element? {
            guard first < elements.count else { return nil }
            defer {
                elements[first] = nil
                first += 1
                if first * 2 > elements.count {
                    elements.removeFirst(first)
                    first = 0
                }
            }
            return elements[first]
        }
    }

    /// The changes that have not started, by the number of who makes them.
    private var waiting: [UInt64: Line<Change>] = [:]
    /// Who has waiting changes, in the order of their turns.
    private var turns = Line<UInt64>()
    private var isRunning = false
    private var isStarting = false

    private let clock: (any ClockPort)?

    /// Creates an empty queue. With a clock, makers other than 0 and `.max` are accounts, and each is charged for starting its changes.
    public init(charging clock: (any ClockPort)? = nil) { self.clock = clock }

    /// The number of changes that have not started.
    public private(set) var waitingCount = 0

    /// The number of these changes that are by one maker.
    public func waitingCount(of maker: UInt64) -> Int { waiting[maker]?.count ?? 0 }

    /// Runs a change after the previous ones of the same maker.
    ///
    /// - Parameters:
    ///   - maker: who makes the change, such as the number of an account.
    ///   - change: the change.
    public func run(for maker: UInt64 = 0, _ change: @escaping Change) {
        if waiting[maker] == nil { turns.append(maker) }
        waiting[maker, default: Line()].append(change)
        waitingCount += 1
        startNext()
    }

    private func takeNext() -> (maker: UInt64, change: Change)? {
        guard let maker = turns.next(), let change = waiting[maker]?.next() else { return nil }
        waitingCount -= 1
        if waitingCount(of: maker) > 0 { turns.append(maker) } else { waiting[maker] = nil }
        return (maker, change)
    }

    private func startNext() {
        // A change that ends immediately calls this function again. The loop below starts the next change instead, so
        // that the stack does not grow.
        guard !isStarting else { return }
        isStarting = true
        defer { isStarting = false }
        while !isRunning, let (maker, change) = takeNext() {
            isRunning = true
            let start = { [self] in
                change({ [self] report in
                    report()
                    isRunning = false
                    startNext()
                })
            }
            guard let clock, maker != 0, maker != .max else {
                start()
                continue
            }
            let owner = WorkOwner(accountNumber: maker)
            let charged = { clock.turns.run(for: owner, as: "change", start) }
            // All accounts wait for this change, so it must not wait behind the other work of its own.
            if waitingCount == 0 || clock.turns.mayRun(owner) { charged() } else { clock.afterReading(charged) }
        }
    }
}
