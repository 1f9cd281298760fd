import Certificates
import EventModel
import Membership
import SansIO
import StorePorts

/// The state of the issuing cell's work on its statements.
struct GroupPublication {
    var reports: [String: GroupSurvey.Report] = [:]
    /// Nil until this leader has read them.
    var storedRetentions: [String: Int]?
    /// Whether the store is known to take the rows.
    var isAdopted: Bool = false
    var isBusy: Bool = false
    /// Whether something has changed during the present round.
    var isOutdated: Bool = false
    var problem: String?
    /// Why the labels of an edge have not returned.
    var labelProblem: String?
    /// Those that the present round completes, and those that need the next one.
    var served: [() -> Void] = []
    var waiters: [() -> Void] = []
}

/// How the issuing cell keeps the statements up to date.
extension GroupKeeper: GroupRecorder {
    /// The most statements in one write, and the most labels that one round restores.
    private static let batchSize: Int = 256

    /// Why the statements lack something that the registry has; nil if they do not.
    package var publishingProblem: String? { publication.problem ?? publication.labelProblem }

    func isLeaving(_ cell: String) -> Bool { book.cells[cell]?.state == .leaving }

    func registryChanged() { publish() }

    /// Takes the retention with which an edge enrolls or reports.
    func note(retentionHours hours: Int?, ofEdge name: String, key: String) {
        let report: GroupSurvey.Report = GroupSurvey.Report(key: key, retentionHours: hours)
        guard role == .issuing, publication.reports.updateValue(report, forKey: name) != report else { return }
        // Each edge reports to a new leader, and nearly all repeat what the book has.
        if let known = book.edges[name], known.key == key, known.retentionHours == hours { return }
        publish()
    }

    /// Signs what has changed. Completes when the first batch of that is durable or has failed, and at once outside of the issuing cell.
    package func publish(completion: (() -> Void)? = nil) {
        guard role == .issuing, isRunning, let issuer, let key = issuer.usableSigner(.node)?.key else {
            for waiter in exchange(&publication.waiters, with: []) { waiter() }
            return completion?() ?? ()
        }
        if let completion { publication.waiters.append(completion) }
        guard !publication.isBusy else { return publication.isOutdated = true }
        publication.isBusy = true
        publication.isOutdated = false
        publication.served = exchange(&publication.waiters, with: [])
        let basis: GroupBook = book
        side.run { [survey = survey(issuer, authority: key.certificate.pem)] in
            Result { try survey.compare(with: basis) }
        } then: { [self] result in
            switch result {
            case .failure(let error): endRound(error)
            case .success(let outcome):
                sign(outcome.drafts, after: basis, with: key) { [self] error in
                    if let error { return endRound(error) }
                    let lost: [String] = outcome.lostLabels.keys.sorted()
                    let failure: JoinFailure? = outcome.unreadable.min().map {
                        JoinFailure("the labels of \($0) cannot be decrypted; set them again")
                    }
                    restore(lost.prefix(Self.batchSize), from: outcome.lostLabels, failure: failure) { [self] in
                        publication.labelProblem = $0.map { "\($0)" }
                        endRound(nil)
                    }
                }
            }
        }
    }

    private func survey(_ issuer: Issuer, authority: String) -> GroupSurvey {
        let own: CellIdentity = relay.context.cell
        let retired: [String] = GroupNames.further(than: own.cell).filter {
            facts.isRetired(CellIdentity(authority: own.authority, cell: $0))
        }
        let stored: [String: Int] =
            publication.storedRetentions
            ?? issuer.registry.edges.compactMapValues { $0.accountIDs.first.flatMap(node.retentionHours(of:)) }
        publication.storedRetentions = stored
        return GroupSurvey(
            first: own.cell,
            registry: issuer.registry,
            retired: retired,
            reports: publication.reports,
            storedRetentions: stored,
            labels: labels?.labelSnapshot,
            cipher: node.labelCipher,
            authority: authority,
            now: clock.wall
        )
    }

    /// A draft is dropped if another statement about its subject has arrived since `basis`. The next round sees that one.
    private func sign(
        _ drafts: [RegistryStatement],
        after basis: GroupBook,
        with key: any AuthorityKey,
        completion: @escaping ((any Error)?) -> Void
    ) {
        guard !drafts.isEmpty else { return completion(nil) }
        adopt { [self] error in
            if let error { return completion(error) }
            relay.update(
                { [batch = drafts.prefix(Self.batchSize)] book in
                    for draft in batch where book[draft.key] == basis[draft.key] {
                        try book.insert(draft.signed(by: key))
                    }
                },
                completion: completion
            )
        }
    }

    /// A statement is in force before it is stored, so the store is asked first whether it takes such rows.
    func adopt(completion: @escaping ((any Error)?) -> Void) {
        guard !publication.isAdopted else { return completion(nil) }
        store.keep([GroupBook.marker]) { [self] error in
            publication.isAdopted = error == nil
            completion(error)
        }
    }

    /// The labels of one edge may conflict with the templates, which must not hold up the others.
    private func restore(
        _ names: ArraySlice<String>,
        from lost: [String: EdgeLabels],
        failure: (any Error)?,
        completion: @escaping ((any Error)?) -> Void
    ) {
        guard isRunning, let name = names.first, let value = lost[name], let labels else { return completion(failure) }
        labels.restore(value, of: name) { [self] error in
            if error == nil { facts.ports.log.notice("an edge has its labels back", ["edge": name]) }
            let own: JoinFailure? = error.map { JoinFailure("the labels of \(name) cannot be restored: \($0)") }
            restore(names.dropFirst(), from: lost, failure: failure ?? own, completion: completion)
        }
    }

    private func endRound(_ error: (any Error)?) {
        publication.isBusy = false
        publication.problem = error.map { "\($0)" }
        let served: [() -> Void] = exchange(&publication.served, with: [])
        // After a failure, the next tick tries again.
        if publication.isOutdated && error == nil || !publication.waiters.isEmpty { publish() }
        for waiter in served { waiter() }
    }

    /// Begins or ends the removal of a further cell. Completes when that is durable.
    package func setLeaving(_ cell: String, _ isLeaving: Bool, completion: @escaping (TrustRefusal?) -> Void) {
        publish { [self] in
            let state: GroupRecord.Cell.State = isLeaving ? .leaving : .active
            guard role == .issuing else {
                return completion(TrustRefusal("only the issuing cell can do this; run the command there"))
            }
            guard let known = book.cells[cell], known.state != .removed else {
                return completion(TrustRefusal("the group has no cell \(cell.prefix(64))", status: 404))
            }
            guard known.isFirst != true else {
                return completion(TrustRefusal("the first cell cannot leave its group"))
            }
            change(cell, to: GroupBook.Cell(state: state), completion: completion)
        }
    }

    /// A cell without the grant of a gateway cannot serve on the shared port, so it no longer belongs to the group.
    func gatewayEnded(of cell: String, completion: @escaping (TrustRefusal?) -> Void) {
        guard let known = book.cells[cell], known.isFirst != true, known.state != .removed else {
            return completion(nil)
        }
        change(cell, to: nil, completion: completion)
    }

    private func change(_ cell: String, to value: GroupBook.Cell?, completion: @escaping (TrustRefusal?) -> Void) {
        guard let key = issuer?.usableSigner(.node)?.key else {
            return completion(.unavailable("the node CA cannot be used"))
        }
        relay.update { [now = clock.wall] book in
            try book.state(value?.statementBody, about: GroupBook.Kind.cell.key(cell), signer: key, now: now)
        } completion: { error in
            completion(error.map { .unavailable("the record of the group cannot be stored: \($0)") })
        }
    }
}
