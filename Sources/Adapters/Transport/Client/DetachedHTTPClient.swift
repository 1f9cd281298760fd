import NIOCore
import SansIO
import TLS

/// An ``HTTPSClient`` for a shard, on another event loop.
///
/// The sockets, TLS and HTTP of other servers then cost the shard no time. Requests and responses cross between the loops in
/// groups. Every call must come from the shard, and completions run there, in a turn of the request's caller. Without a caller,
/// they belong to the work that sent the request.
public final class DetachedHTTPClient: HTTPClientPort {
    /// Receives the response, or why there is none.
    public typealias Completion = HTTPSClient.Completion

    /// So many requests pay for waking the other loop, and cross at once. Otherwise it would idle until the shard's turn ends.
    private static let crossingRequests: Int = 16

    private let shard: any EventLoop
    private let eventLoop: any EventLoop
    private let worker: NIOLoopBoundBox<DetachedWorker>
    private let exchanges: DetachedExchanges
    /// What crosses at the end of this turn.
    private var orders: [DetachedWorker.Order] = []
    /// The number of requests in these orders.
    private var orderedRequests: Int = 0

    /// Creates a client without connecting to a server. Must be called on the shard.
    ///
    /// - Parameters:
    ///   - shard: the loop that uses the client.
    ///   - clock: the clock of that loop.
    ///   - eventLoop: the loop of the connections.
    ///   - tls: as for ``HTTPSClient``.
    ///   - settings: as for ``HTTPSClient``.
    ///   - seed: of the jitter.
    public init(
        shard: any EventLoop,
        clock: any ClockPort,
        on eventLoop: any EventLoop,
        tls: TLSContext,
        settings: HTTPSClientSettings = HTTPSClientSettings(),
        seed: UInt64
    ) {
        self.shard = shard
        self.eventLoop = eventLoop
        self.exchanges = DetachedExchanges(clock: clock)
        let exchanges = NIOLoopBound(self.exchanges, eventLoop: shard)
        worker = .makeBoxSendingValue(
            DetachedWorker(
                HTTPSClient(eventLoop: eventLoop, tls: tls, settings: settings, seed: seed),
                on: eventLoop,
                shard: shard,
                exchanges
            ),
            eventLoop: eventLoop
        )
    }

    /// Sends one request; see ``HTTPSClient/send(_:timeout:maximumResponseBytes:completion:)``.
    @discardableResult
    public func send(
        _ request: HTTPClientRequest,
        timeout: Duration,
        maximumResponseBytes: Int,
        completion: @escaping Completion
    ) -> HTTPExchangeToken {
        send(request, under: nil, timeout: timeout, maximumResponseBytes: maximumResponseBytes, completion: completion)
    }

    /// Sends one request, with the guards of a permit in place of those of the client.
    package func send(
        _ request: HTTPClientRequest,
        under permit: ConnectionPermit?,
        timeout: Duration,
        maximumResponseBytes: Int,
        completion: @escaping Completion
    ) -> HTTPExchangeToken {
        let terms: DetachedWorker.Terms = DetachedWorker.Terms(
            permit: permit,
            timeout: timeout,
            maximumResponseBytes: maximumResponseBytes
        )
        return send([request], terms, isBatch: false) { answer in
            guard case .ended(_, let result) = answer else { preconditionFailure("only batches drop their responses") }
            completion(result)
        }
    }

    /// Sends requests as one message to the other loop, and reports together the successes that have come when the shard looks.
    public func send(
        batch requests: [HTTPClientRequest],
        timeout: Duration,
        maximumResponseBytes: Int,
        report: @escaping (HTTPBatchAnswer) -> Void
    ) {
        send(batch: requests, under: nil, timeout: timeout, maximumResponseBytes: maximumResponseBytes, report: report)
    }

    /// The same, with the guards of a permit in place of those of the client.
    package func send(
        batch requests: [HTTPClientRequest],
        under permit: ConnectionPermit?,
        timeout: Duration,
        maximumResponseBytes: Int,
        report: @escaping (HTTPBatchAnswer) -> Void
    ) {
        guard !requests.isEmpty else { return }
        let terms: DetachedWorker.Terms = DetachedWorker.Terms(
            permit: permit,
            timeout: timeout,
            maximumResponseBytes: maximumResponseBytes
        )
        _ = send(requests, terms, isBatch: true, report: report)
    }

    private func send(
        _ requests: [HTTPClientRequest],
        _ terms: DetachedWorker.Terms,
        isBatch: Bool,
        report: @escaping (HTTPBatchAnswer) -> Void
    ) -> HTTPExchangeToken {
        shard.preconditionInEventLoop()
        let caller: HTTPCaller? = requests[0].caller
        assert(requests.allSatisfy { $0.caller == caller }, "a batch has one caller")
        let token: HTTPExchangeToken = exchanges.add(requests.count, for: caller, report)
        orderedRequests += requests.count
        give(.send(token, requests, terms, isBatch: isBatch))
        return token
    }

    /// Gives up an exchange. Its completion does not run any more.
    public func cancel(_ token: HTTPExchangeToken) {
        shard.preconditionInEventLoop()
        if exchanges.remove(token) { give(.cancel(token)) }
    }

    /// Ends what accounts have begun so far: their waiting requests fail as `closed`, and their connections take no further ones.
    package func closeConnections(of accounts: Set<UInt64>) {
        shard.preconditionInEventLoop()
        give(.closeConnections(accounts: accounts))
    }

    /// Fails the requests that a caller has sent so far as `closed`, if they still wait for a connection.
    package func withdrawWaiting(of caller: HTTPCaller) {
        shard.preconditionInEventLoop()
        give(.withdrawWaiting(caller))
        handOver()
    }

    private func give(_ order: consuming DetachedWorker.Order) {
        orders.append(order)
        if orderedRequests >= Self.crossingRequests { return handOver() }
        if orders.count == 1 { shard.assumeIsolated().execute { [self] in handOver() } }
    }

    private func handOver() {
        guard !orders.isEmpty else { return }
        let ready = orders
        orders = []
        orderedRequests = 0
        eventLoop.execute { [worker] in worker.value.take(ready) }
    }

    /// Starts nothing new, lets open requests finish, and closes.
    ///
    /// - Parameter limit: after this time, the remaining requests fail.
    /// - Returns: completes on the shard when every completion has run and no connection is left.
    public func close(within limit: Duration) -> EventLoopFuture<Void> {
        let promise = shard.makePromise(of: Void.self)
        handOver()
        eventLoop.execute { [worker] in worker.value.close(within: limit, promise) }
        return promise.futureResult.assumeIsolated().map { [exchanges] in exchanges.flush() }.nonisolated()
    }
}
