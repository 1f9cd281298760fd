import Cluster
import EventModel
import Membership
import SansIO

/// What a cell or an edge does when it returns, because the guardrails may have changed meanwhile.
extension GuardrailKeeper {
    /// The longest time by which a registrar that does not respond delays a start.
    package static let startPatience: Duration = .seconds(3)

    /// Asks the registrar once for the present guardrails. Completes when they are in force, when the registrar has turned out to be
    /// unreachable, or after ``startPatience``. The regular exchanges repeat and report what fails here.
    ///
    /// An issuing cell that has gone back in time asks all other cells instead.
    package func catchUp(hasGoneBack: Bool = false, completion: @escaping () -> Void) {
        guard registrar != nil || role == .issuing && hasGoneBack, let network else { return completion() }
        var isOver: Bool = false
        let timer: TimerToken = clock.schedule(after: Self.startPatience, for: .node) {
            isOver = true
            completion()
        }
        let finish: () -> Void = { [clock] in
            guard !isOver else { return }
            isOver = true
            clock.cancel(timer)
            completion()
        }
        if role == .issuing { return compareWithCells(network, finish: finish) }
        guard case .edge = role else { return compareWithRegistrar(network, finish: finish) }
        let seeds: [NodeEndpoint] = network.facts.ports.neighbours.neighbours.uplinkSeeds ?? []
        network.link.call(
            ExcerptRequest.path,
            excerptRequest(wanting: [], offering: []),
            timeout: Self.startPatience,
            firstAt: seeds.map { PeerAddress(endpoint: $0, uri: nil) }
        ) { [self] (result: Result<ExcerptRequest.Response, TrustRefusal>) in
            guard !isStopped, case .success(let response) = result else { return finish() }
            keep(response) { _ in finish() }
        }
    }

    /// Fetches an edge's guardrails over a new uplink. Completes when they are in force or the request has failed, and tells whether
    /// the cell is still starting. If this overtakes a regular request, the digests differ, and the edge fetches once more.
    package func catchUp(
        at address: PeerAddress,
        over links: any PeerLinkPort,
        completion: @escaping (_ isStarting: Bool) -> Void
    ) {
        guard case .edge(let cell) = role, !isStopped else { return completion(false) }
        let request: ExcerptRequest = excerptRequest(wanting: [], offering: [])
        links.exchange(request.jsonBytes, path: ExcerptRequest.path, with: address, timeout: .seconds(60)) {
            [self] result in
            guard !isStopped, case .success(let reply) = result,
                let node = NodeIdentity(reply.identity, trustDomain: relay.context.trustDomain),
                CellIdentity(of: node) == cell
            else { return completion(false) }
            guard reply.status == 200, let response = ExcerptRequest.Response(untrustedJSON: reply.body) else {
                return completion(reply.status == 503)
            }
            keep(response) { _ in completion(false) }
        }
    }

    private func compareWithCells(_ network: Network, finish: @escaping () -> Void) {
        // Gossip has not begun.
        let known: AddressBook = network.facts.successions.set.book
        let peers: [PeerAddress] = known.cells.filter { $0 != relay.context.cell }.flatMap(known.members).map(\.address)
        guard !peers.isEmpty else { return finish() }
        var pending: Int = peers.count
        for peer in peers {
            relay.synchronize(with: peer, over: network.facts.ports.links) { _ in
                pending -= 1
                if pending == 0 { finish() }
            }
        }
    }

    /// Asks all members at once, so that one that is down does not use up the time. `finish` may be called several times.
    private func compareWithRegistrar(_ network: Network, finish: @escaping () -> Void) {
        network.link.addresses { [self] peers in
            guard !peers.isEmpty, !isStopped else { return finish() }
            var pending: Int = peers.count
            for peer in peers {
                relay.synchronize(with: peer, over: network.facts.ports.links) { [registrar] outcome in
                    pending -= 1
                    if pending == 0 || outcome.leader.map({ CellIdentity(of: $0) }) == registrar { finish() }
                }
            }
        }
    }
}
