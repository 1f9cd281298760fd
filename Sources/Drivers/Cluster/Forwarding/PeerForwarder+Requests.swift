import EventModel
import Membership
import PeerProtocol
import SansIO

/// Counts the events of a batch without a result, in all requests with events of this batch.
final class OpenBatch {
    let count: Int
    var open: Int
    /// Whether a request with some of the events timed out.
    var isLate = false
    /// Whether some of the events were sent, or could not be sent because of the cell. If this node had no room, that
    /// says nothing about the cell.
    var wasSent = false
    /// When the batch was taken from the queue.
    let began: Timestamp
    /// The size of its entries, each with its body.
    let expandedBytes: Int
    /// Whether it is one event of the ``LargeLane``.
    let isLarge: Bool
    /// Whether the ``BacklogWindow`` applies, and its record there once it has left.
    let isBacklog: Bool
    var flight: BacklogWindow.Flight?
    /// Whether verdicts have arrived.
    var isAnswered: Bool = false

    init(_ items: [PeerForwarder.Item], at now: Timestamp, isLarge: Bool = false, isBacklog: Bool = false) {
        self.isBacklog = isBacklog
        count = items.count
        open = items.count
        expandedBytes = items.reduce(0) { $0 + $1.entry.size }
        self.isLarge = isLarge
        began = now
    }
}

/// A request with a batch or a part of one.
struct PeerRequest {
    let lane: PeerForwarder.Lane
    var items: [PeerForwarder.Item]
    let batch: OpenBatch
    /// The node that was asked, over a connection of this node or over its uplink.
    var node: NodeIdentity?
    /// The version of the frame.
    var version: UInt8 = 1
    /// Nodes that were asked without success.
    var failed: [NodeIdentity] = []
    /// Whether the version was lowered already.
    var isRenegotiated = false
    /// The size of the frame with each body once, before compression.
    var bytes = 0

    /// How many nodes are asked for one request before its events fail for now.
    static let attempts = 3
}

/// Requests and their answers.
extension PeerForwarder {
    /// The two kinds of destination.
    enum Destination {
        case uplink(UplinkSession)
        case node(PeerNode)

        var peer: NodeIdentity {
            switch self {
            case .uplink(let session): session.peer
            case .node(let node): node.identity
            }
        }
    }

    func send(_ request: PeerRequest) {
        guard !request.items.isEmpty else { return }
        guard let destination = destination(for: request) else {
            let failure = ForwardFailure(.offline, Self.offlineText(request.lane.cell, request.lane.sponsors))
            _ = clock.schedule(after: .zero, for: .node) { [self] in settle(request, failure) }
            return
        }
        send(request, destination)
    }

    static func offlineText(_ cell: CellIdentity, _ sponsors: [NodeIdentity]) -> String {
        let text = "Cell \(cell) accepts no connections, and has no open uplink to this node."
        guard !sponsors.isEmpty else { return text }
        let names = sponsors.map { "\($0.node) of cell \($0.cell)" }.joined(separator: " and ")
        return text + " It is reached only through \(names)."
    }

    /// Chooses the destination of a request. Uplinks come first, because a cell that has uplinks usually accepts no
    /// connections.
    private func destination(for request: PeerRequest) -> Destination? {
        let lane = request.lane
        let sessions = uplinks.sessions(of: lane.cell)
        if !sessions.isEmpty,
            let session = choose(from: sessions, for: request)
        {
            return .uplink(session)
        }
        if lane.nodes.isEmpty, let session = tunnels?.session(with: lane.cell) {
            return request.failed.contains(session.peer) ? nil : .uplink(session)
        }
        if let session = dialledSession(for: request) { return .uplink(session) }
        if let leader = lane.failover.cell?.leader, !request.failed.contains(leader.identity) { return .node(leader) }
        return choose(from: lane.candidates, for: request).map(Destination.node)
    }

    private func choose<Candidate: PeerDestination>(
        from candidates: [Candidate],
        for request: PeerRequest
    ) -> Candidate? {
        table.choose(
            from: candidates,
            avoiding: request.failed,
            now: clock.now,
            life: settings.pressureLife,
            using: &generator
        )
    }

    /// The destination of a node that was asked already, if it still exists.
    private func destination(to node: NodeIdentity, _ lane: Lane) -> Destination? {
        if let session = uplinks.sessions(of: lane.cell).first(where: { $0.peer == node }) { return .uplink(session) }
        if let leader = lane.failover.cell?.leader, leader.identity == node { return .node(leader) }
        return lane.candidates.first { $0.identity == node }.map(Destination.node)
    }

    private func send(_ request: PeerRequest, _ destination: Destination) {
        var request = request
        guard !request.items.isEmpty else { return }
        let session: UplinkSession? = if case .uplink(let session) = destination { session } else { nil }
        let body = encode(&request, destination.peer, over: session)
        let givenBefore: Int = session?.givenBytes ?? 0
        transmit(body, of: request, to: destination, completion: completion(of: request))
        countInWindow(request, bytes: session.map { $0.givenBytes - givenBefore } ?? body.count)
    }

    private func completion(of request: PeerRequest) -> (Result<PeerReply, PeerLinkError>) -> Void {
        let lane = request.lane
        guard lane.failover.cell != nil else { return { [self] in finish(request, $0) } }
        lane.failover.lastTicket += 1
        let ticket = lane.failover.lastTicket
        lane.failover.inFlight[ticket] = request
        return { [self] result in
            // The request is gone if it was repeated at a new leader.
            if let request = lane.failover.inFlight.removeValue(forKey: ticket) { finish(request, result) }
        }
    }

    /// Stops counting a request as in flight.
    func release(_ request: PeerRequest) {
        if let node = request.node { table.ended(node) }
    }

    private func finish(_ request: PeerRequest, _ result: Result<PeerReply, PeerLinkError>) {
        release(request)
        switch result {
        case .failure(let error):
            if error.code == .timedOut {
                request.batch.isLate = true
                request.lane.gauge.timedOut(at: clock.now)
            }
            if error.code != .overloaded {
                request.batch.wasSent = true
                noteFailure(request)
            }
            retryAtAnotherNode(request, ForwardFailure(error))
        case .success(let reply):
            request.batch.wasSent = true
            do throws(FrameError) {
                take(try VerdictFrame(decoding: reply.body, limits: settings.limits), reply.identity, request)
            } catch {
                noteFailure(request)
                takeUnreadable(reply, error, request)
            }
        }
    }

    private func noteFailure(_ request: PeerRequest) {
        guard let node = request.node else { return }
        table.failed(node, now: clock.now, coolDown: settings.coolDown)
    }

    /// Handles an answer that is not a frame. It comes from something in front of the receiver, or from a node that
    /// does not know frames; its status tells whether the request was passed on.
    private func takeUnreadable(_ reply: PeerReply, _ error: FrameError, _ request: PeerRequest) {
        let text = "The response of status \(reply.status) cannot be read: \(error)."
        switch reply.status {
        case 413: takeApart(request, VerdictFrame(status: .tooLarge, message: text), reply.identity)
        case 400...407, 421, 429, 503: retryAtAnotherNode(request, ForwardFailure(.refused, text))
        default: settle(request, ForwardFailure(.misunderstood, text, mayHaveArrived: true))
        }
    }

    /// Asks another node at once if the first one cannot have processed the request. Otherwise the events fail for now,
    /// and their owner retries them later with the same ids.
    private func retryAtAnotherNode(_ request: PeerRequest, _ failure: ForwardFailure) {
        guard !failure.mayHaveArrived, let node = request.node, request.failed.count + 1 < PeerRequest.attempts else {
            return holdOrSettle(request, failure)
        }
        var again = request
        again.failed.append(node)
        guard let destination = destination(for: again) else { return holdOrSettle(request, failure) }
        again = inTime(again)
        guard !again.items.isEmpty else { return }
        statistics.resent += 1
        send(again, destination)
    }

    private func holdOrSettle(_ request: PeerRequest, _ failure: ForwardFailure) {
        if !hold(request, after: failure) { settle(request, failure) }
    }

    private func take(_ answer: VerdictFrame, _ identity: CertificateIdentity, _ request: PeerRequest) {
        if let node = request.node {
            if let refusal = judgeRelease(of: node, by: answer) {
                noteFailure(request)
                return settle(request, ForwardFailure(.misunderstood, refusal))
            }
            let isServing = answer.status != .notServing
            table.answered(node, pressure: answer.pressure, isServing: isServing, now: clock.now)
            // If a newer release has replaced the node, later requests use the newer version.
            if answer.status != .unsupportedVersion, let best = settings.versions.best(with: answer.versions),
                best > request.version
            {
                table.speaks(node, version: best)
            }
        }
        switch answer.status {
        case .answered:
            noteAnswer(answer, request)
            guard answer.verdicts.count == request.items.count else {
                let text = "\(answer.verdicts.count) verdicts for \(request.items.count) events"
                return settle(request, ForwardFailure(.misunderstood, text, mayHaveArrived: true))
            }
            settle(request, answer.verdicts, scopes.scope(of: identity))
        case .unsupportedVersion: renegotiate(request, answer)
        case .malformed, .tooLarge: takeApart(request, answer, identity)
        case .notServing:
            noteFailure(request)
            // A lone node may have become a standby.
            for node in request.lane.nodes where node.identity == request.node { follower?.refresh(node.endpoint) }
            let text = "The node does not serve now: \(answer.message)"
            retryAtAnotherNode(request, ForwardFailure(.refused, text, retryWithin: settings.notServingDelay))
        case .notANode: settle(request, ForwardFailure(.refused, answer.message))
        }
    }

    /// Why the events of a request must wait for the node's upgrade; nil if they need not.
    private func judgeRelease(of node: NodeIdentity, by answer: VerdictFrame) -> String? {
        // A standby of any release states no forms.
        guard answer.status != .notServing, answer.status != .notANode else { return nil }
        guard !answer.takesShared else {
            releases.confirm(node)
            return nil
        }
        let refusal: String = releases.refuse(node)
        // An older release that has replaced the node has taken these events, so its verdicts count.
        return answer.status == .answered ? nil : refusal
    }

    /// Returns a request that is repeated without the events whose deadline has passed. Those fail, because nobody
    /// waits for their verdicts.
    func inTime(_ request: PeerRequest) -> PeerRequest {
        let now = clock.now
        guard request.items.contains(where: { $0.isLate(at: now) }) else { return request }
        var rest = request
        rest.items.removeAll { $0.isLate(at: now) }
        for item in request.items where item.isLate(at: now) {
            let text = "The deadline of the event passed before another request to cell \(request.lane.cell)."
            fail(item, ForwardFailure(.overloaded, text), request)
        }
        return rest
    }

    private func noteAnswer(_ answer: VerdictFrame, _ request: PeerRequest) {
        noteForms(of: answer, to: request)
        request.batch.isAnswered = true
        let time = clock.now - request.batch.began
        if !request.batch.isLarge { request.lane.latestResponse = (time, clock.now) }
        if time > settings.timeout { request.lane.gauge.timedOut(at: clock.now) }
        if let node = request.node { dialled.keeper?.dialSoon(node) }
        let moreWaits = request.lane.waitingItems > 0
        request.lane.gauge.answered(request.bytes, moreWaits: moreWaits, at: clock.now)
    }

    /// Repeats a request to the same node in the highest version that both sides support.
    private func renegotiate(_ request: PeerRequest, _ answer: VerdictFrame) {
        guard !request.isRenegotiated, let version = settings.versions.best(with: answer.versions),
            version != request.version, let node = request.node
        else {
            let versions = "\(answer.versions.oldest) to \(answer.versions.newest)"
            return settle(request, ForwardFailure(.misunderstood, "The node supports only versions \(versions)."))
        }
        table.speaks(node, version: version)
        var again = inTime(request)
        again.isRenegotiated = true
        if let destination = destination(to: node, request.lane) { send(again, destination) } else { send(again) }
    }

    /// Sends the events of a refused frame one by one, so that one faulty event does not block the others. The answer
    /// for a single event is a verdict, and like every verdict it counts only for accounts that the certificate covers.
    private func takeApart(_ request: PeerRequest, _ answer: VerdictFrame, _ identity: CertificateIdentity) {
        if request.items.count > 1 {
            statistics.split += 1
            for item in inTime(request).items {
                send(PeerRequest(lane: request.lane, items: [item], batch: request.batch))
            }
            return
        }
        let verdict: PeerVerdict =
            answer.status == .tooLarge ? .tooLarge(answer.message) : .malformed(answer.message)
        settle(request, [verdict], scopes.scope(of: identity))
    }

    private func settle(_ request: PeerRequest, _ failure: ForwardFailure) {
        request.lane.failure = LaneFailure(failure, of: request.items)
        returnWaiting(behind: request, after: failure)
        for item in request.items { fail(item, failure, request) }
    }

    private func settle(_ request: PeerRequest, _ verdicts: [PeerVerdict], _ scope: AccountScope) {
        request.lane.failure = nil
        request.lane.failover.failingSince = nil
        // Adjacent events usually have the same verdict, so they are counted together.
        var run: (kind: String, count: UInt64) = ("", 0)
        defer { count(run) }
        for (item, verdict) in zip(request.items, verdicts) {
            guard scope.covers(item.account) else {
                let failure = ForwardFailure(
                    .untrusted,
                    "The certificate of cell \(request.lane.cell) does not cover account \(item.account).",
                    mayHaveArrived: true
                )
                request.lane.failure = LaneFailure(failure, of: [item])
                fail(item, failure, request)
                continue
            }
            if verdict.kind != run.kind {
                count(run)
                run = (verdict.kind, 0)
            }
            run.count += 1
            complete(item, verdict, request)
        }
    }

    private func count(_ run: (kind: String, count: UInt64)) {
        guard run.count > 0 else { return }
        statistics.verdicts[run.kind, default: 0] += run.count
    }

    private func complete(_ item: Item, _ verdict: PeerVerdict, _ request: PeerRequest) {
        item.finish(.success(verdict))
        ended(request)
    }

    private func fail(_ item: Item, _ failure: ForwardFailure, _ request: PeerRequest) {
        statistics.failures[failure.code.rawValue, default: 0] += 1
        item.finish(.failure(failure))
        ended(request)
    }

    /// Counts an event of a batch that has its result. When all events have one, the lane may send another batch.
    private func ended(_ request: PeerRequest) {
        request.batch.open -= 1
        let batch = request.batch
        guard batch.open == 0 else { return }
        leaveWindow(batch, of: request.lane)
        defer { pump(request.lane) }
        guard !batch.isLarge else { return request.lane.large.end(batch) }
        request.lane.batcher.expandedBytes -= batch.expandedBytes
        if batch.wasSent {
            request.lane.batcher.batchFinished(inTime: !batch.isLate, began: batch.began, now: clock.now)
        } else {
            request.lane.batcher.batchDropped()
        }
    }
}
