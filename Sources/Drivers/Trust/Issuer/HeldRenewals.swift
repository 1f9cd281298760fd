import EventModel
import SansIO

/// Holds one ``RenewalRequest`` of each node until there is news for it. Belongs to the shard.
final class HeldRenewals {
    private struct Held {
        let proof: RenewalProof
        let audit: TrustAudit
        let reply: any HTTPReply
        /// Milliseconds of uptime.
        let deadline: Int64
        var timer: TimerToken?
    }

    /// What a node uses, as far as this leader has heard.
    private struct Heard {
        let peer: String
        let api: String?
        let version: String?
    }

    private struct Waiter {
        let cell: String
        let timer: TimerToken
        let completion: ([String]) -> Void
    }

    private unowned let issuer: Issuer
    private var held: [String: Held] = [:]
    private var heard: [String: Heard] = [:]
    private var waiters: [Int: Waiter] = [:]
    private var lastWaiter: Int = 0

    private static let shortestPause: Duration = .milliseconds(200)

    init(_ issuer: Issuer) { self.issuer = issuer }

    private var clock: any ClockPort { issuer.ports.clock }

    func take(_ body: RenewalRequest, audit: TrustAudit, _ reply: any HTTPReply) throws {
        let proof: RenewalProof = try RenewalProof(body, certificates: issuer.ports.certificates)
        let id: String = proof.id
        guard body.peer.chain != nil || issuer.registry.nodes[id]?.peer.key == proof.peer.key else {
            throw TrustRefusal.unavailable("it needs the certificate of the node")
        }
        let record: Enrollee = try issuer.recognize(proof)
        if record != issuer.registry.nodes[id] { issuer.save(record) { _ in } }
        let time: Int64 = clock.uptime.milliseconds
        // The listeners may have a certificate from elsewhere, which is never renewed.
        let api: String? = proof.api?.key == record.api?.key ? proof.api?.fingerprint : nil
        heard[id] = Heard(peer: proof.peer.fingerprint, api: api, version: body.version)
        release(id)?.reply.send(HTTPResponse(status: 204))
        held[id] = Held(
            proof: proof,
            audit: audit,
            reply: reply,
            deadline: time + RenewalRequest.longestWait.milliseconds
        )
        review(id)
    }

    /// Responds to the held requests for which there is news.
    func review() { held.keys.sorted().forEach(review) }

    private func review(_ id: String) {
        guard var waiting = release(id) else { return }
        defer { finishWaiters() }
        do {
            let policy: IssuancePolicy = try issuer.policy(.node)
            let proof: RenewalProof = waiting.proof
            let known: Enrollee = try policy.recognize(proof, known: issuer.registry.nodes[id]) { _ in }
            let record: Enrollee = try policy.renew(known, proof, names: issuer.registry.names(of: known.cell))
            let api: IssuedCertificate? = proof.api?.key == record.api?.key ? record.api : nil
            if record.peer.fingerprint != proof.peer.fingerprint || heard[id]?.version != issuer.version
                || api.map({ $0.fingerprint != proof.api?.fingerprint }) == true
            {
                return try send(record, isNew: record.peer != known.peer || record.api != known.api, waiting)
            }
            if record != issuer.registry.nodes[id] { issuer.save(record) { _ in } }
            let left: Duration = .milliseconds(waiting.deadline - clock.uptime.milliseconds)
            guard left > .zero else { return waiting.reply.send(HTTPResponse(status: 204)) }
            let due: [Duration] = [record.peer, api].compactMap { $0 }.map {
                policy.signer.due($0, now: policy.now) - policy.now
            }
            // A certificate with other names may have to wait for the next second.
            let pause: Duration = hasPresentNames(record) ? due.reduce(left, min) : .zero
            waiting.timer = clock.schedule(after: max(pause, Self.shortestPause), for: .node) { [weak self] in
                self?.review(id)
            }
            held[id] = waiting
        } catch {
            issuer.refuse(error, .node, audit: waiting.audit, waiting.reply)
        }
    }

    private func release(_ id: String) -> Held? {
        let waiting: Held? = held.removeValue(forKey: id)
        if let timer = waiting?.timer { clock.cancel(timer) }
        return waiting
    }

    private func send(_ record: Enrollee, isNew: Bool, _ waiting: Held) throws {
        try issuer.finishRenewal(record, isNew: isNew, audit: waiting.audit) {
            [issuer, listeners = issuer.listeners, version = issuer.version] result in
            do {
                var response: RenewalResponse = RenewalResponse(
                    credentials: try result.get(),
                    issuers: listeners,
                    version: version
                )
                if waiting.proof.api?.key != record.api?.key { response.credentials.api = nil }
                waiting.reply.send(HTTPResponse(status: 200, body: response.jsonBytes))
            } catch {
                issuer.refuse(error, .node, audit: waiting.audit, waiting.reply)
            }
        }
    }

    func renewNow(_ cell: String, within limit: Duration, completion: @escaping ([String]) -> Void) {
        lastWaiter += 1
        let timer: TimerToken = clock.schedule(after: limit, for: .node) { [weak self, number = lastWaiter] in
            self?.finish(number)
        }
        waiters[lastWaiter] = Waiter(cell: cell, timer: timer, completion: completion)
        for record in issuer.registry.records(of: cell) { review(record.id) }
        finishWaiters()
    }

    /// Whether a node uses its latest certificates, and has the present roots and lists.
    func hasEverything(_ record: Enrollee) -> Bool { usesLatest(record) && heard[record.id]?.version == issuer.version }

    private func hasPresentNames(_ record: Enrollee) -> Bool {
        IssuedCertificate.digest(issuer.registry.names(of: record.cell)) == record.peer.names
    }

    private func usesLatest(_ record: Enrollee) -> Bool {
        guard let heard = heard[record.id], heard.peer == record.peer.fingerprint else { return false }
        return heard.api == nil || record.api.map { !$0.authority.isEmpty && $0.fingerprint == heard.api } ?? true
    }

    private func lagging(in cell: String) -> [String] {
        let records: [Enrollee] = issuer.registry.records(of: cell)
        let known: [String] = records.filter { $0.revoked == nil && !(usesLatest($0) && hasPresentNames($0)) }.map(
            \.node
        )
        // After `init` or a recovery, the leader has no record until its first request.
        guard cell == issuer.own.cell, !records.contains(where: { $0.node == issuer.own.node }),
            let leaf = issuer.ports.trust.ownChain.first, issuer.usableSigner(.node)?.hasIssued(leaf) == true
        else { return known }
        return known + [issuer.own.node]
    }

    private func finishWaiters() {
        let done: Set<String> = Set(waiters.values.map(\.cell)).filter { lagging(in: $0).isEmpty }
        waiters.filter { done.contains($0.value.cell) }.keys.sorted().forEach(finish)
    }

    private func finish(_ number: Int) {
        guard let waiter = waiters.removeValue(forKey: number) else { return }
        clock.cancel(waiter.timer)
        waiter.completion(lagging(in: waiter.cell))
    }

    /// Sends the nodes on to the next leader.
    func stop() {
        for id in held.keys.sorted() { release(id)?.reply.send(.plain(503, "it is stopping")) }
        waiters.keys.sorted().forEach(finish)
    }
}
