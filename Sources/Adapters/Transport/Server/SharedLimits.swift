import NIOCore
import SansIO
import Synchronization

/// The limits of a listener, which all its event loops count against together.
final class SharedLimits: Sendable {
    /// Whether clients are accounts.
    let knowsSenders: Bool
    /// The budgets for request bodies.
    let budgets: Mutex<ClientBudgets>
    /// Nil where clients are not accounts.
    let unsent: UnsentResponses?
    /// For each address, the open connections on which nobody has signed a request yet.
    private let unsigned: Mutex<[String: Int]> = Mutex([:])
    /// The loops of a running listener.
    let loops: Mutex<[NIOLoopBound<ServerShard>]> = Mutex([])
    let onAcceptFailure: Mutex<(@Sendable (IOError) -> Void)?> = Mutex(nil)

    init(_ configuration: HTTPServerConfiguration, knowsSenders: Bool) {
        self.knowsSenders = knowsSenders
        budgets = Mutex(
            ClientBudgets(
                limit: configuration.maximumClientBufferedBytes,
                total: configuration.maximumLoopBufferedBytes,
                assured: configuration.maximumBodyBytes,
                knowsAccounts: knowsSenders
            )
        )
        let unread = max(configuration.maximumLoopBufferedBytes, configuration.minimumUnreadBytes)
        unsent = knowsSenders ? UnsentResponses(limit: unread) : nil
        budgets.withLock { $0.uploads = ByteBudget(limit: configuration.uploadBufferBytes) }
    }

    /// Changes the number of unsigned connections of an address, and returns it.
    @discardableResult
    func addUnsigned(_ change: Int, at address: String) -> Int {
        unsigned.withLock { counts in
            let count = counts[address, default: 0] + change
            counts[address] = count > 0 ? count : nil
            return count
        }
    }

    /// Closes a connection to make room for a new one: the oldest candidate in a sample from all loops. Checking all connections each
    /// time would let a flood of new ones cause much work.
    ///
    /// - Returns: false if the sample has no candidate. With one loop, the result is ready at once.
    func closeOldest(
        of sample: Int,
        from eventLoop: any EventLoop,
        where isCandidate: @escaping @Sendable (ServerConnection) -> Bool
    ) -> EventLoopFuture<Bool> {
        let loops = loops.withLock { $0 }
        let share = max(16, sample / max(1, loops.count))
        let close: @Sendable (ServerShard) -> Bool = { $0.closeOldest(of: share, where: isCandidate) }
        if loops.count == 1 { return loops[0].run(close) }
        let ages = loops.map { $0.run { $0.oldest(of: share, where: isCandidate)?.since } }
        return EventLoopFuture.whenAllSucceed(ages, on: eventLoop).flatMap { ages in
            let offers = zip(loops, ages).compactMap { loop, since in since.map { (loop: loop, since: $0) } }
            // A candidate may be gone by now, and then the next loop is asked.
            return offers.sorted { $0.since < $1.since }.reduce(eventLoop.makeSucceededFuture(false)) { done, offer in
                done.flatMap { $0 ? done : offer.loop.run(close) }
            }
        }
    }
}

extension NIOLoopBound {
    /// Runs `body` on the value's loop: at once if that is the calling one.
    @discardableResult
    func run<Output: Sendable>(_ body: @escaping @Sendable (Value) -> Output) -> EventLoopFuture<Output> {
        eventLoop.inEventLoop ? eventLoop.makeSucceededFuture(body(value)) : eventLoop.submit { body(value) }
    }
}

extension HTTPRequestHandler {
    /// The same handler, if its clients are accounts.
    var senderDirectory: (any HTTPSenderDirectory)? {
        (self as? any HTTPSenderDirectory).flatMap { $0.knowsSenders ? $0 : nil }
    }
}
