import EventModel
import Membership
import PeerProtocol
import SansIO

/// Questions of a person: what a remote cell would do with an event.
extension PeerForwarder {
    /// Asks the cell that hosts an account what would happen to an event there. The event is not sent, and the question
    /// is not repeated.
    ///
    /// - Parameters:
    ///   - entry: the event, as it would be sent.
    ///   - account: the owner of the receiving bus.
    ///   - timeout: how long the question may make no progress. A slow link gets three times as long, because a person waits.
    ///   - completion: receives the verdict that the event would get, as far as permissions are concerned, or why there
    ///     is none.
    public func inquire(
        _ entry: ForwardEntry,
        to account: AccountID,
        timeout: Duration,
        completion: @escaping Completion
    ) {
        var isOver = false
        let limit = clock.schedule(after: timeout * 3, for: .node) {
            isOver = true
            let text = "The link to the cell of account \(account) is slow: the query is still on its way."
            completion(.failure(ForwardFailure(.timedOut, text)))
        }
        ask(cellOf: account, timeout: timeout, frame: { [self] in question(entry, $0) }) { [self] result in
            guard !isOver else { return }
            clock.cancel(limit)
            completion(result.flatMap { verdict($0) })
        }
    }

    /// Sends one inquiry or call to the cell that hosts an account, and completes on a later turn. Only a node whose certificate
    /// covers the account can reply.
    func ask(
        cellOf account: AccountID,
        timeout: Duration,
        frame: @escaping (NodeIdentity) -> [UInt8],
        completion: @escaping (Result<PeerReply, ForwardFailure>) -> Void
    ) {
        let fail = { [clock] (failure: ForwardFailure) in
            _ = clock.schedule(after: .zero, for: .node) { completion(.failure(failure)) }
        }
        let listed = directory.route(to: account)
        let route = listed ?? lastRoute(to: account)
        let edge = uplinks.cell(hosting: account)
        let isIndirect = edge == nil && route?.nodes.isEmpty ?? true
        let tunnel = isIndirect ? tunnels?.session(for: account) : nil
        if isIndirect, tunnel == nil {
            let deadline = clock.now + timeout
            let isConnecting = tunnels?.connect(to: account, within: timeout) { [weak self] failure in
                guard failure == nil, let self else { return completion(.failure(failure ?? .noRoute(to: account))) }
                ask(cellOf: account, timeout: deadline - clock.now, frame: frame, completion: completion)
            }
            if isConnecting == true { return }
        }
        guard let cell = edge ?? tunnel.map({ CellIdentity(of: $0.peer) }) ?? route?.cell else {
            return fail(.noRoute(to: account))
        }
        let lane = lane(to: cell, of: account, route: route, isListed: listed != nil)
        if let session = edge == nil ? tunnel : choose(from: uplinks.sessions(of: cell)) {
            let finish = begin(at: session.peer, of: lane, for: account, completion)
            session.ask(frame(session.peer), kind: .inquiry, timeout: timeout, completion: finish)
        } else if let node = follower?[cell]?.leader ?? choose(from: lane.candidates) {
            if let refusal = releases.refusal(of: node.identity) {
                return fail(ForwardFailure(.misunderstood, refusal))
            }
            let (body, finish) = (frame(node.identity), begin(at: node.identity, of: lane, for: account, completion))
            links.exchange(body, path: PeerPath.explain, with: node.address, timeout: timeout, completion: finish)
        } else {
            fail(ForwardFailure(.offline, Self.offlineText(cell, route?.sponsors ?? [])))
        }
    }

    /// Counts a request to a node, and returns what handles its result. The next request avoids a node that has failed.
    private func begin(
        at node: NodeIdentity,
        of lane: Lane,
        for account: AccountID,
        _ completion: @escaping (Result<PeerReply, ForwardFailure>) -> Void
    ) -> (Result<PeerReply, PeerLinkError>) -> Void {
        table.began(node)
        return { [self] result in
            table.ended(node)
            if (try? result.get())?.status ?? 503 == 503 {
                table.failed(node, now: clock.now, coolDown: settings.coolDown)
                // A lone node may have become a standby.
                for known in lane.nodes where known.identity == node { follower?.refresh(known.endpoint) }
            }
            if case .success(let reply) = result, !scopes.scope(of: reply.identity).covers(account) {
                let text = "The certificate of cell \(lane.cell) does not cover account \(account)."
                return completion(.failure(ForwardFailure(.untrusted, text, mayHaveArrived: true)))
            }
            completion(result.mapError { ForwardFailure($0) })
        }
    }

    private func choose<Destination: PeerDestination>(from destinations: [Destination]) -> Destination? {
        table.choose(from: destinations, now: clock.now, life: settings.pressureLife, using: &generator)
    }

    private func question(_ entry: ForwardEntry, _ node: NodeIdentity) -> [UInt8] {
        ForwardFrame.encode(
            [entry],
            origin: origin,
            version: table.version(node) ?? settings.versions.newest,
            organizations: organizations(of: [entry.sourceAccount])
        )
    }

    private func verdict(_ reply: PeerReply) -> Result<PeerVerdict, ForwardFailure> {
        guard let frame = try? VerdictFrame(decoding: reply.body, limits: settings.limits) else {
            let text = "The response of status \(reply.status) cannot be read."
            return .failure(ForwardFailure(.misunderstood, text))
        }
        guard frame.status == .answered, frame.verdicts.count == 1 else {
            return .failure(ForwardFailure(.refused, frame.message))
        }
        return .success(frame.verdicts[0])
    }
}
