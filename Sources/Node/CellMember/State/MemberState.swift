import AdminAPI
import Consensus
import Gateway
import Logging
import NodeRuntime
import NodeSettings
import Replication
import SansIO

/// A member's copy of the cell state, and its files. Its methods block, and run on the thread of ``CellStateService``.
final class MemberState {
    /// Why the files were read, which decides what is submitted.
    enum Occasion: Comparable, Sendable {
        /// Nothing is submitted.
        case idle
        /// A start or a takeover submits commands and edits of the identity file and the key ring, and proposes those of the configuration file.
        case start
        /// A reload submits all edits.
        case reload
        /// Also submits every difference between the configuration file and the cell.
        case overwrite
    }

    /// The committed state; nil until the member has heard from a leader.
    var state: CellState?
    var version: StateVersion?
    var leader: StateLeader?
    /// What the leader's own files have changed, while the store does not accept it. It is in force on this member only.
    var uncommitted: CellState?
    var files: StateFiles
    /// Hears the settings with which this member may relay to other cells; nil if it may not.
    var onGateway: @Sendable (GatewaySettings?) -> Void = { _ in }
    let board: CellBoard
    let id: UInt64
    let log: Logger
    private(set) var local: MemberReload
    private var due: Occasion = .start
    /// That of the present reload.
    private var consent: ReloadConsent = .init()
    /// What the cell can note of the files, because it agrees with them.
    private var notes: [FileInput] = []
    /// What every request repeats.
    private(set) var standing: StateSubmission = StateSubmission()
    /// The files that cannot be kept up to date.
    private(set) var writeFailures: [String] = []
    /// Revocation lists of a standby that cannot reach the leader, until the cell has them.
    private var relayedLists: [String: String] = [:]
    private var loggedEarlierEdits: [ReloadRefusal] = []
    private var lastResolved: CellConfiguration?
    private var fingerprint: [Int] = []
    /// When to look again whether a problem is solved; nil without a problem.
    private var nextCheck: ContinuousClock.Instant?
    private let report: @Sendable (UnfitCause, String?) -> Void

    init(
        _ local: MemberReload,
        member: MemberSetup,
        log: Logger,
        report: @escaping @Sendable (UnfitCause, String?) -> Void
    ) throws {
        (self.local, board, id, self.log, self.report) = (local, member.board, member.own.id, log, report)
        files = try StateFiles(local.lastGood)
    }

    /// Applies the node's own settings, and reads what the next submission will have.
    func reload(for occasion: Occasion, with consent: ReloadConsent = .init()) throws -> (
        report: ReloadReport, plan: CellChange.Plan?
    ) {
        self.consent = consent
        var report = ReloadReport(time: .system)
        let reading = local.run(&report)
        files.configuration = local.configuration
        due = max(due, occasion)
        try refresh()
        report.refused += files.errors.filter { !report.refused.contains($0) }
        if let missing = state.flatMap(files.missingIdentityFile) { report.refused.append(missing) }
        if state == nil {
            report.refused += (reading?.problems ?? []).map { .init(file: files.file, reason: $0.description) }
        }
        if occasion == .overwrite, !report.refused.isEmpty {
            due = .reload
            report.refused.append(
                .init(file: files.file, reason: "files with errors do not overwrite the cell's settings")
            )
        }
        return (report, reading.flatMap { leader?.node.plan(for: $0) })
    }

    /// Applies the node's own settings alone.
    func reloadOwnSettings() {
        var report = ReloadReport(time: .system)
        _ = local.run(&report)
        ReloadLog.writeChanges(report, to: log)
    }

    /// Neither an overwrite nor a confirmation holds later, when the cell may have changed.
    func endReload() {
        due = min(due, .reload)
        consent = ReloadConsent()
    }

    /// The revocation lists in this member's files that the cell lacks.
    var unsharedLists: [String: String] {
        local.revocationLists.filter { SharedRevocations.isNewer($0.value, than: state?.entries[$0.key]) }
    }

    /// Offers the revocation lists of another standby to the leader.
    func relay(_ lists: [String: String]) throws {
        let new = lists.filter { key, list in
            EntryKind(key: key) == .crl
                && SharedRevocations.isNewer(list, than: relayedLists[key] ?? state?.entries[key])
        }
        guard !new.isEmpty else { return }
        relayedLists.merge(new) { $1 }
        try refresh()
    }

    func nextRequest() throws -> StateRequest {
        guard let state else { return StateRequest(submission: standing) }
        if fingerprint != presentFingerprint || nextCheck.map({ $0 <= .now }) == true { try refresh() }
        var submission = standing
        submission.isConfirmed = consent.isConfirmed ? true : nil
        // The first leader's files begin the state.
        let isInitialized: Bool = state.origin(members: memberIDs) == .own
        var inputs: [FileInput] = isInitialized ? notes : []
        var commands: [IdentityCommand] = []
        if due != .idle {
            if isInitialized { inputs = files.inputs(intents, for: state, disowns: consent.disowns) }
            commands = Array(waitingCommands().filter { !state.hasRun($0) }.prefix(CommandQueue.batch))
            submission.edits = files.edits.filter { $0.key == EntryKind.ringKey }
        }
        if due == .start {
            standing.proposals = files.proposals(for: state)
            submission.proposals = standing.proposals
            logEarlierEdits()
        } else if due == .overwrite {
            for index in submission.edits.indices { submission.edits[index].since = nil }
            submission.dropsUnusedLists = true
        }
        submission.inputs = inputs
        submission.commands = commands
        return StateRequest(version: version, submission: submission)
    }

    /// A start does not propose them, so no verdict names them.
    private func logEarlierEdits() {
        let found: [ReloadRefusal] = earlierEdits
        for edit in found where !loggedEarlierEdits.contains(edit) {
            log.warning("the settings differ from the file", metadata: ["difference": "\(edit)"])
        }
        loggedEarlierEdits = found
    }

    private var intents: [FileSource: FileInput.Intent] {
        let own: FileInput.Intent = consent.isConfirmed ? .confirm : .apply
        let configured: FileInput.Intent = due == .overwrite ? .overwrite : due == .reload ? own : .note
        var intents: [FileSource: FileInput.Intent] = [.identities: own, .accounts: configured, .settings: configured]
        // An earlier file only suspends, so it needs no majority.
        for source in FileSource.allCases where intents[source] == .note {
            if let state, files.isEarlier(source, in: state) { intents[source] = .apply }
        }
        return intents
    }

    /// A queue that cannot be read must not keep the member from following its cell. It shows among the ``writeFailures``.
    private func waitingCommands() -> [IdentityCommand] {
        do { return try files.queue.commands() } catch { return [] }
    }

    /// Takes the leader's response to a request of this member.
    func receive(_ response: StateResponse, to request: StateRequest) throws {
        if request.version != nil { due = .idle }
        let (submission, verdict) = (request.submission, response.verdict)
        let settled =
            submission.edits.filter { verdict.invalid[$0.key] == nil }
            + submission.proposals.filter { verdict.stale.contains($0.key) }
        files.settle(settled)
        standing.proposals.removeAll { verdict.stale.contains($0.key) }
        if let update = response.update {
            var entries = update.isComplete ? [:] : state?.entries ?? [:]
            for (key, value) in update.entries { entries[key] = value }
            state = CellState(entries: entries, history: update.history)
        }
        version = response.version
        if response.update != nil || !settled.isEmpty { try refresh() }
    }

    /// The edits that the leader has not applied.
    func refusals(in verdict: StateVerdict) -> [ReloadRefusal] {
        let stale = verdict.stale.map { key in
            let advice =
                EntryKind(key: key) != .identity ? "; `busbar config reload --overwrite` applies it anyway" : ""
            return (key: key, value: "the cell has changed or removed this since the file was edited" + advice)
        }
        return files.refusals(verdict.invalid.merging(stale.map { ($0.key, $0.value) }) { first, _ in first })
    }

    /// Compares the files with the state, updates them, and puts the state in force.
    func refresh() throws {
        guard let state else { return }
        fingerprint = presentFingerprint
        nextCheck = .now + .seconds(2)
        local.noteRenewedCertificates()
        try local.useRevocationLists(of: state)
        try files.read(against: state)
        notes = files.inputs([.identities: .note, .accounts: .note, .settings: .note], for: state)
        let lists = local.revocationLists
        standing.offers = try files.offers(
            to: state,
            revocationLists: lists.merging(relayedLists) { SharedRevocations.isNewer($1, than: $0) ? $1 : $0 }
        )
        relayedLists = relayedLists.filter { standing.offers[$0.key] == $0.value }
        (standing.traits, standing.revocationLists) = (files.traits, Array(lists.keys))
        standing.declarations = files.settledDeclarations
        let open = Dictionary((files.edits + files.initialProposals).map { ($0.key, $0.value) }) { $1 }
        standing.proposals.removeAll { open[$0.key] != .some($0.value) }

        let isInitialized = state.origin(members: memberIDs) == .own
        let failures = isInitialized ? files.write(state) : []
        for failure in failures where !writeFailures.contains(failure) {
            log.warning("a file of this member does not follow the cell", metadata: ["reason": "\(failure)"])
        }
        writeFailures = failures
        guard isInitialized || uncommitted != nil else { return }
        let inForce = uncommitted ?? state
        let resolved = try resolve(inForce)
        try leader?.apply(resolved.node, of: inForce)
        reportFitness(resolved)
        if resolved.problems.isEmpty, failures.isEmpty { nextCheck = nil }
    }

    func resolve(_ state: CellState) throws -> CellConfiguration {
        let resolved = try CellConfiguration(state, files: files, after: lastResolved, covers: local.coverage)
        lastResolved = resolved
        ConsoleFront.show(offsite: offsite != nil)
        return resolved
    }

    func reportFitness(_ resolved: CellConfiguration) {
        var problems = resolved.problems
        if let leader, leader.needsHandOver, let setting = leader.needsRestart.first {
            problems[.settings] = "it leads with an earlier value of \(setting)"
        }
        if resolved.node.gateway != nil, !local.hasGatewayCertificate {
            problems[.settings] = CellStatus.ungrantedGateway
        }
        onGateway(local.hasGatewayCertificate ? resolved.node.gateway : nil)
        for cause in [UnfitCause.sealingKey, .certificateCoverage, .settings] { report(cause, problems[cause]) }
    }

    var memberIDs: [UInt64] { Array(Set(board.status.members.map(\.member.id) + [id])) }

    /// The offsite backup that this member runs if it leads; nil if it is off, or the state is not known yet.
    var offsite: OffsiteSettings? { lastResolved?.node.offsite }

    /// The settings of this member's file that a command has replaced.
    var overridden: [String] { state?.overridden(in: files.settings) ?? [] }

    var differences: [String] { state.map(files.differences) ?? [] }

    var earlierEdits: [ReloadRefusal] { state.map { files.earlierEdits(for: $0) } ?? [] }

    private var presentFingerprint: [Int] { files.fingerprint + [local.certificateReloads] }
}
