import HTTP2
import NIOCore
import SansIO
import Synchronization

/// The side of a ``DetachedHTTPClient`` that belongs to the loop of the connections.
final class DetachedWorker {
    /// The guards and limits of a request.
    struct Terms: Equatable, Sendable {
        let permit: ConnectionPermit?
        let timeout: Duration
        let maximumResponseBytes: Int
    }

    enum Order: Sendable {
        /// Sends a batch, or else one request that can be cancelled and gets its whole response.
        case send(HTTPExchangeToken, [HTTPClientRequest], Terms, isBatch: Bool)
        case cancel(HTTPExchangeToken)
        case closeConnections(accounts: Set<UInt64>)
        case withdrawWaiting(HTTPCaller)
    }

    /// The answers that the shard has yet to take. While it is busy, those of several rounds gather here, and cost it one task.
    private final class Outbox: Sendable {
        private let waiting: Mutex<DetachedExchanges.Arrivals> = Mutex(DetachedExchanges.Arrivals())

        /// Returns whether the shard must be told.
        func add(_ arrivals: DetachedExchanges.Arrivals) -> Bool {
            waiting.withLock { waiting in
                let wasEmpty: Bool = waiting.isEmpty
                waiting.answers += arrivals.answers
                waiting.successes += arrivals.successes
                return wasEmpty
            }
        }

        func take() -> DetachedExchanges.Arrivals {
            waiting.withLock { exchange(&$0, with: DetachedExchanges.Arrivals()) }
        }
    }

    /// The series of the latest request, which the next one joins if it differs only in its body.
    private struct Latest {
        let request: HTTPClientRequest
        let terms: Terms
        let series: RequestSeries
    }

    private let eventLoop: any EventLoop
    private let client: HTTPSClient
    private let shard: any EventLoop
    private let exchanges: NIOLoopBound<DetachedExchanges>
    private let outbox: Outbox = Outbox()
    /// The requests that can be cancelled, at the places of their tokens.
    private var streams: [WholeExchange?] = []
    /// The answers of this round of the loop.
    private var answered: DetachedExchanges.Arrivals = DetachedExchanges.Arrivals()

    init(
        _ client: HTTPSClient,
        on eventLoop: any EventLoop,
        shard: any EventLoop,
        _ exchanges: NIOLoopBound<DetachedExchanges>
    ) {
        self.eventLoop = eventLoop
        self.client = client
        self.shard = shard
        self.exchanges = exchanges
    }

    func take(_ orders: [Order]) {
        var latest: Latest?
        for order: Order in orders {
            switch order {
            case .send(let token, let requests, let terms, let isBatch):
                if latest?.terms != terms { latest = nil }
                for index: Int in requests.indices {
                    let series: RequestSeries = series(of: requests[index], terms, after: &latest)
                    let stream: WholeExchange? = client.begin(requests[index].content, of: series) { [self] result, _ in
                        note(result, of: index, in: token, isBatch: isBatch, series)
                    }
                    if !isBatch { keep(stream, for: token) }
                }
            case .cancel(let token):
                // The place is taken anew only by a later order.
                streams[token.place]?.cancel()
                streams[token.place] = nil
            case .closeConnections(let accounts): client.pools.closeConnections(of: accounts)
            case .withdrawWaiting(let caller): client.pools.withdrawWaiting(of: caller)
            }
        }
    }

    private func series(of request: HTTPClientRequest, _ terms: Terms, after latest: inout Latest?) -> RequestSeries {
        if latest?.request.isCopy(of: request) == true, let known: RequestSeries = latest?.series { return known }
        let made: RequestSeries = client.series(
            of: request,
            under: terms.permit,
            timeout: terms.timeout,
            maximumResponseBytes: terms.maximumResponseBytes
        )
        latest = Latest(request: request, terms: terms, series: made)
        return made
    }

    private func keep(_ stream: WholeExchange?, for token: HTTPExchangeToken) {
        while streams.count <= token.place { streams.append(nil) }
        streams[token.place] = stream
    }

    private func note(
        _ result: Result<HTTPResponse, ClientFailure>,
        of index: Int,
        in token: HTTPExchangeToken,
        isBatch: Bool,
        _ series: RequestSeries
    ) {
        if answered.isEmpty { eventLoop.assumeIsolated().execute { [self] in handOver() } }
        if isBatch, case .success(let response) = result, (200..<300).contains(response.status) {
            return answered.successes.append(DetachedExchanges.Success(token: token, index: index))
        }
        var result: Result<HTTPResponse, ClientFailure> = result
        var memory: LentBytes?
        if case .success(let response) = result, response.body.count > ByteBudget.smallResponseBytes,
            let budget = client.pools.shard.responseBudget(for: series.target)
        {
            memory = LentBytes(response.body.count, of: budget)
            if memory == nil { result = .failure(.noMemory(forResponseOf: series.target, status: response.status)) }
        }
        let content: HTTPBatchAnswer = .ended(index, result.mapError(\.httpClientFailure))
        answered.answers.append(DetachedExchanges.Answer(token, content, memory: memory))
    }

    private func handOver() {
        guard !answered.isEmpty else { return }
        let ready: DetachedExchanges.Arrivals = exchange(&answered, with: DetachedExchanges.Arrivals())
        for answer: DetachedExchanges.Answer in ready.answers where answer.token.place < streams.count {
            if streams[answer.token.place]?.isDone == true { streams[answer.token.place] = nil }
        }
        guard outbox.add(ready) else { return }
        shard.execute { [exchanges, outbox] in exchanges.value.take(outbox.take()) }
    }

    func close(within limit: Duration, _ promise: EventLoopPromise<Void>) {
        client.close(within: limit).assumeIsolated().whenComplete { [self] _ in
            handOver()
            promise.succeed()
        }
    }
}
