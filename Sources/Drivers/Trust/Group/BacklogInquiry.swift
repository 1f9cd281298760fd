import EventModel
import JSONRecords
import Membership
import SansIO

/// Asks the other cells which events wait there for the edges of this one, and answers that question. Belongs to the shard.
package final class BacklogInquiry {
    private struct Request: JSONRecord {
        struct Question: Codable {
            var accounts: [String]
            /// Only events count that have waited for so many milliseconds. The clocks of the cells may differ.
            var age: Int64
        }

        var questions: [Question] = []
        var wantsTotals: Bool = false
    }

    private struct Response: JSONRecord {
        /// For each question.
        var isWaiting: [Bool] = []
        /// The numbers of waiting events, by account.
        var totals: [String: UInt64] = [:]
    }

    private struct Pending {
        let accounts: [AccountID]
        let time: Timestamp
        let completion: (Bool) -> Void
    }

    private let facts: FactKeeper
    private let link: IssuerLink
    private let node: any LeaderPort
    private let clock: any ClockPort
    private var pending: [Pending] = []
    private var isAsking: Bool = false
    /// The last response of each cell.
    private var totalsOfCells: [CellIdentity: [String: UInt64]] = [:]

    private static let path: String = "/peer/v1/edge-backlogs"
    private static let maximumQuestions: Int = 256
    /// Questions that come within this time share a request.
    private static let gathering: Duration = .milliseconds(50)
    private static let timeout: Duration = .seconds(3)
    private static let longestAge: Int64 = 366 * 86_400_000

    init(facts: FactKeeper, link: IssuerLink, view: any ClusterViewPort, node: any LeaderPort, registrar: Registrar?) {
        self.facts = facts
        self.link = link
        self.node = node
        clock = facts.ports.clock
        view.route(Self.path) { [weak self] request, reply in
            guard let identity = request.connection.clientIdentity, registrar?.has(identity) == true else {
                return reply.send(.plain(403, "only the issuing cell may ask"))
            }
            guard let self, let body = Request(untrustedJSON: request.body),
                body.questions.count <= Self.maximumQuestions
            else { return reply.send(HTTPResponse(status: 400)) }
            answer(body) { reply.send(HTTPResponse(status: 200, body: $0.jsonBytes)) }
        }
    }

    /// The other cells that have tenants, and so may have events for an edge.
    private var cells: [CellIdentity] {
        guard let issuer = link.issuer else { return [] }
        return issuer.otherCells.filter { issuer.registry.grants.coversAnyAccount(in: $0.cell) }.sorted()
    }

    package var hasCells: Bool { !cells.isEmpty }

    /// The events that waited in the other cells when they were last asked, by account.
    package var totals: [AccountID: UInt64] {
        var sums: [AccountID: UInt64] = [:]
        for (text, count) in totalsOfCells.values.joined() {
            guard let account = AccountID(text) else { continue }
            sums[account, default: 0] += min(count, 1 << 48)
        }
        return sums
    }

    /// Brings ``totals`` up to date. A cell that does not respond keeps its last numbers.
    package func refreshTotals(completion: @escaping () -> Void) {
        let asked: [CellIdentity] = link.issuer?.registry.edges.isEmpty == false ? cells : []
        totalsOfCells = totalsOfCells.filter { asked.contains($0.key) }
        send(Request(wantsTotals: true), to: asked) { [self] responses in
            for (cell, response) in responses { totalsOfCells[cell] = response.totals }
            completion()
        }
    }

    /// Completes with whether events from until `time` may wait for some accounts in another cell. They may in one that does not respond.
    package func hasBacklog(
        for accounts: [AccountID],
        acceptedUntil time: Timestamp,
        completion: @escaping (Bool) -> Void
    ) {
        pending.append(Pending(accounts: accounts, time: time, completion: completion))
        askSoon()
    }

    private func askSoon() {
        guard !isAsking, !pending.isEmpty else { return }
        isAsking = true
        _ = clock.schedule(after: Self.gathering, for: .node) { [weak self] in self?.ask() }
    }

    private func ask() {
        let batch: [Pending] = Array(pending.prefix(Self.maximumQuestions))
        pending.removeFirst(batch.count)
        let questions: [Request.Question] = batch.map {
            Request.Question(accounts: $0.accounts.map(\.description), age: (clock.now - $0.time).milliseconds)
        }
        let asked: [CellIdentity] = cells
        send(Request(questions: questions), to: asked) { [self] responses in
            isAsking = false
            for (index, question) in batch.enumerated() {
                question.completion(asked.contains { responses[$0]?.isWaiting[index] ?? true })
            }
            askSoon()
        }
    }

    /// Completes with the responses of those cells that have sent a valid one.
    private func send(
        _ request: Request,
        to cells: [CellIdentity],
        completion: @escaping ([CellIdentity: Response]) -> Void
    ) {
        guard !cells.isEmpty else { return completion([:]) }
        let targets: [CellIdentity: FactTarget] = facts.cellTargets
        var responses: [CellIdentity: Response] = [:]
        var open: Int = cells.count
        for cell in cells {
            send(request, at: (targets[cell]?.addresses ?? [])[...]) { response in
                responses[cell] = response?.isWaiting.count == request.questions.count ? response : nil
                open -= 1
                if open == 0 { completion(responses) }
            }
        }
    }

    private func send(
        _ request: Request,
        at addresses: ArraySlice<PeerAddress>,
        completion: @escaping (Response?) -> Void
    ) {
        guard let address = addresses.first else { return completion(nil) }
        facts.ports.links.exchange(request.jsonBytes, path: Self.path, with: address, timeout: Self.timeout) {
            [self] result in
            switch result {
            case .success(let reply) where reply.status == 200: completion(Response(untrustedJSON: reply.body))
            default: send(request, at: addresses.dropFirst(), completion: completion)
            }
        }
    }

    private func answer(_ request: Request, completion: @escaping (Response) -> Void) {
        var response: Response = Response(isWaiting: request.questions.map { _ in true })
        for (account, count) in request.wantsTotals ? node.waitingEvents : [:] where count > 0 {
            response.totals[account.description] = count
        }
        var open: Int = request.questions.count
        guard open > 0 else { return completion(response) }
        for (index, question) in request.questions.enumerated() {
            let time: Timestamp = clock.now + .milliseconds(-min(max(question.age, 0), Self.longestAge))
            node.hasBacklog(for: question.accounts.compactMap { AccountID($0) }, acceptedUntil: time) { isWaiting in
                response.isWaiting[index] = isWaiting
                open -= 1
                if open == 0 { completion(response) }
            }
        }
    }
}
