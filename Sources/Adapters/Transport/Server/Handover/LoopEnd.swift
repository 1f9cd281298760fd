import NIOCore
import SansIO

/// An I/O loop's end of a ``Handover``. It prepares requests, passes them on, and renders their responses.
///
/// It holds a reply for as long as the handler holds its proxy, so a request counts in all budgets as it would on the shard.
final class LoopEnd: HTTPRequestHandler {
    private final class Exchange {
        let reply: any HTTPReply
        let connection: ServerConnection
        /// Set while the request waits for its preparation.
        var request: HTTPRequest?
        /// Set while the response waits for its rendering.
        var response: DeferredResponse?
        var isCancelled: Bool = false
        var watch: ConnectionLink.Watch?

        init(_ reply: any HTTPReply, _ connection: ServerConnection) {
            self.reply = reply
            self.connection = connection
        }
    }

    let channels: [ChannelRoute]
    private let eventLoop: any EventLoop
    private let toShard: Mailbox<Handover.ToShard>
    private let own: Mailbox<Handover.ToLoop>
    private let prepare: HTTPServer.Preparer
    private let turns: LoopTurns = LoopTurns()
    private var batch: [Handover.ToShard] = []
    private var connections: [Int: ServerConnection] = [:]
    private var exchanges: [Int: Exchange] = [:]
    private var lastID: Int = 0
    private var isRoundEndScheduled: Bool = false

    init(
        on eventLoop: any EventLoop,
        _ toShard: Mailbox<Handover.ToShard>,
        _ own: Mailbox<Handover.ToLoop>,
        prepare: @escaping HTTPServer.Preparer,
        channels: [ChannelRoute]
    ) {
        self.channels = channels
        self.eventLoop = eventLoop
        self.toShard = toShard
        self.own = own
        self.prepare = prepare
    }

    func add(_ connection: ServerConnection) -> ConnectionLink {
        lastID += 1
        connections[lastID] = connection
        return ConnectionLink(id: lastID, connection, end: self)
    }

    func remove(_ link: ConnectionLink) {
        connections[link.id] = nil
        link.watches = []
        post(.closed(connection: link.id))
    }

    func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
        guard let connection = reply.carrier as? ServerConnection, let link = connection.link else { return }
        lastID += 1
        let (id, exchange, bytes) = (lastID, Exchange(reply, connection), request.body.count)
        exchanges[id] = exchange
        scheduleRoundEnd()
        if !link.isPrepared || bytes > Upload.largeBytes {
            pass(request, id, exchange, prepares: false)
        } else if turns.admit(id, bytes: bytes, account: link.account) {
            pass(request, id, exchange, prepares: true)
        } else {
            exchange.request = request
        }
        reply.onCancel = { [self] in cancel(id) }
    }

    func receive(_ messages: [Handover.ToLoop]) {
        for message in messages {
            switch message {
            case .response(let id, let response): finish(id)?.reply.send(response)
            case .deferred(let id, let response): render(response, id)
            case .released(let id): release(id)
            case .sender(let sender, let id): connections[id]?.link?.found(sender)
            case .claimed(let account, let id): connections[id]?.link?.claimed(by: account)
            case .enablePreparation(let id): connections[id]?.link?.isPrepared = true
            case .endSoon(let id): connections[id]?.endSoon()
            case .watch(let id, let mark):
                guard let exchange = exchanges[id], let reply = exchange.reply as? any WatchableReply else { break }
                exchange.watch = (mark, reply.watchResponse())
            case .stream(let stream, let command, let id): connections[id]?.link?.streams[stream]?.run(command)
            case .consumed(let weight, let id): connections[id]?.link?.consumed(weight)
            }
        }
        while let id = turns.next(where: { exchanges[$0] != nil }), let exchange = exchanges[id] {
            if let request = exchange.request.take() {
                pass(request, id, exchange, prepares: true)
            } else if let response = exchange.response {
                finish(id)?.reply.send(response.render())
            }
        }
        scheduleRoundEnd()
    }

    func post(_ message: consuming Handover.ToShard) {
        if batch.isEmpty { batch.reserveCapacity(8) }
        batch.append(message)
        scheduleRoundEnd()
    }

    private func pass(_ request: HTTPRequest, _ id: Int, _ exchange: Exchange, prepares: Bool) {
        guard let link = exchange.connection.link else { return release(id) }
        var request = request
        if prepares { request.preparation = prepare(request) }
        post(.request(id, request, connection: link.id))
        exchange.reply.onClientEnd = { [self] in post(.clientEnded(id)) }
    }

    private func render(_ response: DeferredResponse, _ id: Int) {
        guard let exchange = exchanges[id], !exchange.isCancelled, let link = exchange.connection.link else {
            return release(id)
        }
        if turns.admit(id, bytes: response.estimatedBytes, account: link.account) {
            finish(id)?.reply.send(response.render())
        } else {
            exchange.response = response
        }
    }

    private func cancel(_ id: Int) {
        guard let exchange = exchanges[id] else { return }
        guard exchange.request == nil, exchange.response == nil else { return release(id) }
        exchange.isCancelled = true
        post(.cancelled(id))
    }

    /// Drops a reply. Its connection may have stopped reading because of it.
    private func release(_ id: Int) { finish(id)?.connection.scheduleDrain() }

    private func finish(_ id: Int) -> Exchange? {
        let exchange = exchanges.removeValue(forKey: id)
        if let watch = exchange?.watch { exchange?.connection.link?.watches.append(watch) }
        return exchange
    }

    private func scheduleRoundEnd() {
        guard !isRoundEndScheduled else { return }
        isRoundEndScheduled = true
        eventLoop.assumeIsolated().execute { [self] in
            isRoundEndScheduled = false
            if !batch.isEmpty { toShard.post(exchange(&batch, with: [])) }
            turns.endRound()
            if turns.hasWaiting { own.post([]) }
        }
    }
}
