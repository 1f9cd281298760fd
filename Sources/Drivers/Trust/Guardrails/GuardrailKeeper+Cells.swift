import AccessPolicy
import Certificates
import Membership
import SansIO

/// What a ``GuardrailKeeper`` remembers about other cells.
struct CellSpreading {
    /// The last report of each cell to this leader of the issuing cell.
    var heard: [String: GrantRequest.Report] = [:]
    /// The cells that have reported other statements than this one has.
    var differing: Set<CellIdentity> = []
    var round: Recurrence = Recurrence()
    var repair: Recurrence = Recurrence()
    var isPublishing: Bool = false
    var mustPublishAgain: Bool = false
    /// Why the last publication has failed.
    var problem: String?
}

/// Publishes the organizations, and exchanges statements with other cells.
///
/// The issuing cell tells each cell of a change. The others tell only the issuing cell, which may have been restored, and
/// compare with one cell at a time. So a new tenant costs one exchange for each cell, and not one for each pair.
extension GuardrailKeeper {
    /// Why the issuing cell has not signed the present organizations; nil if it has.
    package var publishingProblem: String? { cells.problem }

    func noteReport(in request: GrantRequest, from cell: String) {
        guard let report = request.report else { return }
        let isNews: Bool = cells.heard.updateValue(report, forKey: cell) != report
        let isFirstDemand: Bool = request.needsOrganizations == true && book.digest == nil
        if isFirstDemand { isAsked = true }
        if isNews || isFirstDemand { publish() }
        guard request.enforcesGuardrails == true, request.guardrails != digest, cell != relay.context.cell.cell else {
            return
        }
        cells.differing.insert(CellIdentity(authority: relay.context.cell.authority, cell: cell))
        network?.facts.wake()
    }

    func publish() {
        guard role == .issuing, isInUse, !isStopped, let issuer, let key = issuer.usableSigner(.node)?.key else {
            return
        }
        guard !cells.isPublishing else { return cells.mustPublishAgain = true }
        cells.isPublishing = true
        cells.mustPublishAgain = false
        relay.update { [registry = issuer.registry, reports = cells.heard, now = clock.wall] book in
            try book.publish(registry, reports: reports, signer: key, now: now)
        } completion: { [self] error in
            cells.isPublishing = false
            cells.problem = error.map { "\($0)" }
            if cells.mustPublishAgain { publish() }
        }
    }

    /// Returns the time until the next exchange.
    func review() -> Duration? {
        if relay.hasFailedWrite, !relay.isBehind, cells.repair.isDue(every: FactKeeper.longestRest, now: clock.now) {
            // The doctor reports a failure meanwhile.
            relay.update({ _ in }, completion: { _ in })
        }
        return spread(isUrgent: false)
    }

    /// Begins the exchanges that are due, or else all with cells that lack something.
    func spread(isUrgent: Bool) -> Duration? {
        guard takesStatements, digest != nil || !cells.differing.isEmpty, let network, let spreader else { return nil }
        let targets: [CellIdentity: FactTarget] = targets(network)
        var urgent: Set<CellIdentity> = cells.differing
        cells.differing = []
        if isUrgent { urgent.formUnion(targets.keys.filter { spreader.contacts[$0]?.agreed != digest }) }
        if cells.round.isDue(every: network.facts.settings.interval, now: clock.now),
            let any = targets.keys.sorted().randomElement(using: &generator)
        {
            urgent.insert(any)
        }
        return spreader.spread(to: targets, urgent: urgent)
    }

    private func targets(_ network: Network) -> [CellIdentity: FactTarget] {
        var targets: [CellIdentity: FactTarget] = network.facts.cellTargets
        guard role != .issuing else {
            let enrolled: Set<CellIdentity> = issuer?.otherCells ?? []
            return targets.filter { enrolled.contains($0.key) }
        }
        for cell in targets.keys where cell != registrar { targets[cell]?.retry = nil }
        return targets
    }

    /// The cells that may not enforce what this one has, in order.
    var laggingCells: [GuardrailLag] {
        guard registrar == nil, let network, let spreader else { return [] }
        let enrolled: Set<CellIdentity> = role == .issuing ? issuer?.otherCells ?? [] : []
        let reachable: Set<CellIdentity> = Set(network.facts.cellTargets.keys)
        return enrolled.union(reachable).sorted().compactMap { cell -> GuardrailLag? in
            func lag(_ problem: String, _ state: GuardrailLag.State = .behind) -> GuardrailLag {
                GuardrailLag(name: cell.cell, isEdge: false, problem: problem, state: state)
            }
            guard enrolled.contains(cell) else {
                let problem: String =
                    "this cell does not issue its certificates, so it has its own guardrails; run the same commands there"
                return book.guardrails.isEmpty ? nil : lag(problem, .separate)
            }
            let contact: FactSpreader<GuardrailBook, CellIdentity>.Contact? = spreader.contacts[cell]
            guard digest != nil, contact?.agreed != digest else { return nil }
            guard reachable.contains(cell) else { return lag("it is stopped, or has never been reached") }
            guard let contact, let problem = contact.problem else { return lag("it has not responded yet", .pending) }
            guard problem != FactOutcome.unknownPath else {
                return book.guardrails.isEmpty
                    ? nil : lag("its release cannot enforce guardrails; upgrade it", .refusing)
            }
            if contact.inFlight > 0 || contact.offered != digest { return lag(problem, .retried) }
            return lag(problem, problem == GuardrailBook.kind.disagreement ? .refusing : .behind)
        }
    }
}
