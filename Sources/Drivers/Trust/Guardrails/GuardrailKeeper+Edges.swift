import AccessPolicy
import EventModel
import JSONRecords
import SansIO

/// An edge's request for what concerns it: the guardrails of its accounts, and the organizations of those that it deals with.
struct ExcerptRequest: JSONRecord, Sendable {
    struct Response: JSONRecord, Sendable {
        /// The guardrails that the edge lacks.
        var offers: [RegistryStatement]
        /// The keys of those that no longer concern it.
        var dropped: [String]
        /// The removals among those. The edge keeps them, so that a cell that has gone back in time learns of them again.
        var removals: [RegistryStatement]?
        /// The keys of those that the edge has in a later version, because the cell was restored.
        var lacking: [String]
        /// The body of a ``PlaceList``.
        var places: String?
    }

    /// Of the edge's guardrails.
    var versions: [String: RegistryStatement.Version]
    var accounts: [String]
    /// Those that the cell has said it lacks.
    var offers: [RegistryStatement]

    static let path: String = "/peer/v1/edge-guardrails"
    static let maximumAccounts: Int = 1_024

    /// What an edge and its cell compare; nil if the edge has nothing.
    static func digest(of guardrails: [RegistryStatement], places: String?) -> String? {
        let lines: [String] = guardrails.map(\.summary) + [places].compactMap { $0 }
        return lines.isEmpty ? nil : RegistryStatement.digest(of: lines.joined(separator: "\n"))
    }
}

/// What a leader remembers about an edge that uses guardrails.
struct EdgeStanding {
    /// Those of its last request.
    var accounts: [AccountID] = []
    /// The digest in its last report.
    var reported: String?
    /// The names of the guardrails that it has and this cell lacks.
    var surplus: [String] = []
    /// The digest that it should have, as of ``revision``.
    var expected: String?
    var revision: UInt64?
}

/// The state of an edge's own requests.
struct EdgeFetching {
    /// The accounts that the edge needs and has not been told about.
    var wanted: Set<AccountID> = []
    var isInFlight: Bool = false
    /// Whether there was news during the request in flight.
    var isOutdated: Bool = false
    var failures: Int = 0
    var problem: String?
    var timer: TimerToken?
}

/// The cell's side. An edge may pay for each byte, so it asks only when the response to its report has another digest.
extension GuardrailKeeper {
    private struct Excerpt {
        let guardrails: [RegistryStatement]
        let places: String?
    }

    func serveEdges() {
        network?.link.serve(ExcerptRequest.path, to: [.edge]) { [weak self] caller, body, respond in
            guard let self, let request = ExcerptRequest(untrustedJSON: body) else {
                return respond(TrustRefusal("the request is malformed").response)
            }
            guard takesStatements, !request.offers.isEmpty else { return respond(answer(request, of: caller.node)) }
            // What cannot be verified stays among those that are lacking, which the doctor names.
            take(Array(request.offers.prefix(GuardrailSet.maximumCount))) { _ in
                respond(self.answer(request, of: caller.node))
            }
        }
    }

    private func answer(_ request: ExcerptRequest, of name: String) -> HTTPResponse {
        guard let record = issuer?.registry.edges[name] else { return .plain(503, "it does not know the edge") }
        let versions: [String: RegistryStatement.Version] = request.versions.filter {
            RegistryStatement.isKey($0.key) && GuardrailBook.Kind(of: $0.key) == .guardrail
        }
        let accounts: [AccountID] = request.accounts.prefix(ExcerptRequest.maximumAccounts).compactMap { AccountID($0) }
        let excerpt: Excerpt = excerpt(for: record, asking: accounts)
        let lacking: [String] = versions.filter { key, version in book[key].map { $0.version < version } ?? true }
            .keys.sorted()
        noteVersions(versions)
        edges[name, default: EdgeStanding()].accounts = accounts
        edges[name]?.revision = nil
        edges[name]?.surplus = lacking.prefix(8).map(GuardrailBook.Kind.guardrail.name(in:))
        // An edge that has a removal keeps it.
        let dropped: [String] = Set(versions.keys).subtracting(lacking).subtracting(excerpt.guardrails.map(\.key))
            .filter { book[$0]?.body != nil || book[$0]?.version != versions[$0] }.sorted()
        let removals: [RegistryStatement] = dropped.compactMap { book[$0] }.filter { $0.body == nil }
        let response: ExcerptRequest.Response = ExcerptRequest.Response(
            offers: excerpt.guardrails.filter { offer in versions[offer.key].map { $0 < offer.version } ?? true },
            dropped: dropped,
            removals: removals.isEmpty ? nil : removals,
            lacking: lacking,
            places: excerpt.places
        )
        if !response.offers.isEmpty, digest(forEdge: name) != edges[name]?.reported { reporters.remove(name) }
        return HTTPResponse(status: 200, body: response.jsonBytes)
    }

    private func excerpt(for record: Enrollee, asking accounts: [AccountID]) -> Excerpt {
        let own: [AccountID] = record.accountIDs
        let guardrails: [RegistryStatement] = book.statements(concerning: own, in: record.organization)
        guard !guardrails.isEmpty || !accounts.isEmpty else { return Excerpt(guardrails: [], places: nil) }
        let places: [AccountID: AccountPlace] = Dictionary((accounts + own).map { ($0, place(of: $0)) }) { $1 }
        return Excerpt(guardrails: guardrails, places: PlaceList(places).body)
    }

    /// Takes the digest in the report of an edge that this cell has enrolled.
    package func noteReport(ofEdge name: String, digest: String?) {
        guard issuer?.registry.edges[name] != nil else { return }
        reporters.insert(name)
        guard digest != nil || edges[name] != nil else { return }
        edges[name, default: EdgeStanding()].reported = digest.map { String($0.prefix(64)) }
    }

    /// The digest that the edge should have; nil if nothing concerns it.
    package func digest(forEdge name: String) -> String? {
        guard !book.guardrails.isEmpty || edges[name] != nil, let record = issuer?.registry.edges[name] else {
            return nil
        }
        var standing: EdgeStanding = edges[name] ?? EdgeStanding()
        guard standing.revision != revision else { return standing.expected }
        let excerpt: Excerpt = excerpt(for: record, asking: standing.accounts)
        standing.expected = ExcerptRequest.digest(of: excerpt.guardrails, places: excerpt.places)
        standing.revision = revision
        edges[name] = standing
        return standing.expected
    }

    /// The edges of this cell that have not reported what they should have, in order.
    var laggingEdges: [GuardrailLag] {
        let hasHadGuardrails: Bool = book.known.values.contains { $0.kind == .guardrail }
        guard hasHadGuardrails || !edges.isEmpty, let issuer, let network else { return [] }
        return issuer.registry.edges.compactMap { name, record -> GuardrailLag? in
            guard record.revoked == nil else { return nil }
            let differs: Bool = digest(forEdge: name) != edges[name]?.reported
            guard differs || (hasHadGuardrails && !reporters.contains(name)) else { return nil }
            func lag(_ problem: String, _ state: GuardrailLag.State) -> GuardrailLag {
                GuardrailLag(name: name, isEdge: true, problem: problem, state: state)
            }
            guard network.view.accounts(ofEdge: record.identity) != nil else {
                return lag("it is not connected, and enforces what it had when it last was", .behind)
            }
            guard differs else { return lag("it has not reported its guardrails yet", .pending) }
            if let surplus = edges[name]?.surplus, !surplus.isEmpty {
                let names: String = surplus.joined(separator: ", ")
                return lag("it has guardrails that this cell has lost; put or remove them again: \(names)", .retried)
            }
            guard edges[name]?.reported == nil else { return lag("it has not fetched the change yet", .pending) }
            return lag("it has fetched no guardrail; an edge of release 0.3.0 cannot enforce any", .retried)
        }.sorted { $0.name < $1.name }
    }
}

/// The edge's side. It verifies no signature, because it asks only the cell that issues its certificates.
extension GuardrailKeeper {
    private static let longestPause: Duration = .seconds(600)

    /// What this edge reports; nil if it has nothing, or is no enrolled edge.
    package var excerptDigest: String? {
        guard case .edge = role, !book.known.isEmpty else { return nil }
        return ExcerptRequest.digest(
            of: book.entries(.guardrail).map(\.statement).filter { $0.body != nil },
            places: book[GuardrailBook.excerptKey]?.body
        )
    }

    /// Why this edge's last request has failed; nil if it has not.
    package var fetchingProblem: String? { fetching.problem }

    /// Takes the digest with which the enrolling cell has responded to this edge's report.
    package func heard(digest: String?) {
        guard case .edge = role else { return }
        if digest != excerptDigest || !fetching.wanted.isEmpty { fetch() } else { fetching.problem = nil }
    }

    /// Puts the guardrails in force that came with this edge's first certificate, and completes when they are durable.
    package func adopt(_ statements: [RegistryStatement], completion: @escaping ((any Error)?) -> Void) {
        relay.update({ book in for statement in statements { try book.insert(statement) } }, completion: completion)
    }

    func want(_ account: AccountID) {
        guard fetching.wanted.count < ExcerptRequest.maximumAccounts, fetching.wanted.insert(account).inserted,
            fetching.timer == nil
        else { return }
        // The caller is in the middle of a decision, and others will follow.
        fetch(after: .milliseconds(20))
    }

    private func fetch(after pause: Duration) {
        guard !isStopped else { return }
        if let timer = fetching.timer { clock.cancel(timer) }
        fetching.timer = clock.schedule(after: pause, for: .node) { [weak self] in
            self?.fetching.timer = nil
            self?.fetch()
        }
    }

    private func fetch(offering offers: [RegistryStatement] = []) {
        guard !isStopped, let network else { return }
        guard !fetching.isInFlight else { return fetching.isOutdated = true }
        if let timer = fetching.timer.take() { clock.cancel(timer) }
        fetching.isInFlight = true
        fetching.isOutdated = false
        let wanted: [AccountID] = fetching.wanted.sorted()
        let request: ExcerptRequest = excerptRequest(wanting: wanted, offering: offers)
        network.link.call(ExcerptRequest.path, request, timeout: .seconds(120)) {
            [self] (result: Result<ExcerptRequest.Response, TrustRefusal>) in
            guard !isStopped else { return }
            switch result {
            case .failure(let refusal): endFetching(problem: refusal.text)
            case .success(let response): apply(response, for: wanted, mayOffer: offers.isEmpty)
            }
        }
    }

    func excerptRequest(wanting wanted: [AccountID], offering offers: [RegistryStatement]) -> ExcerptRequest {
        // Beyond the limit, new accounts displace some of the former ones.
        let former: [AccountID] = book.places.keys.sorted().shuffled(using: &generator)
        return ExcerptRequest(
            versions: book.image.filter { GuardrailBook.Kind(of: $0.key) == .guardrail },
            accounts: (wanted + former).prefix(ExcerptRequest.maximumAccounts).map(\.description),
            offers: offers
        )
    }

    /// Puts a response in force, and completes when it is durable.
    func keep(_ response: ExcerptRequest.Response, completion: @escaping ((any Error)?) -> Void) {
        relay.update { [now = clock.wall] book in
            for key in response.dropped { book.forget(key) }
            for offer in response.offers + (response.removals ?? []) { try book.insert(offer) }
            try book.state(response.places, about: GuardrailBook.excerptKey, signer: nil, now: now)
        } completion: { error in
            completion(error)
        }
    }

    private func apply(_ response: ExcerptRequest.Response, for wanted: [AccountID], mayOffer: Bool) {
        keep(response) { [self] error in
            if let error { return endFetching(problem: "\(error)") }
            fetching.wanted.subtract(wanted)
            let offers: [RegistryStatement] = response.lacking.compactMap { book[$0] }.filter { $0.authority != nil }
            guard mayOffer, !offers.isEmpty else { return endFetching(problem: nil) }
            fetching.isInFlight = false
            fetch(offering: offers)
        }
    }

    private func endFetching(problem: String?) {
        fetching.isInFlight = false
        fetching.problem = problem
        fetching.failures = problem == nil ? 0 : fetching.failures + 1
        if problem != nil {
            fetch(after: min(.seconds(1 << min(fetching.failures, 10)), Self.longestPause))
        } else if fetching.isOutdated || !fetching.wanted.isEmpty {
            fetch()
        }
    }
}
