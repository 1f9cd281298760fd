import EventModel
import Replication
import SansIO

/// The leader's decision about a submission.
package struct StateMerge {
    /// What the leader knows besides the state.
    package struct Context {
        /// The ids of all members.
        let members: [UInt64]
        /// The latest submission of each member that is reachable, including the one to merge.
        let submissions: [StateSubmission]
        /// The leader's files.
        let files: StateFiles
        /// Whether the leader's certificate covers an account.
        let covers: (AccountID) -> Bool
        /// The name of the member that submits, and the time, for the history of the settings.
        let submitter: String
        let time: Timestamp
        /// Whether an account has resources or events. Before the store is open, each may.
        package var hasData: (String) -> Bool = { _ in true }

        package init(
            members: [UInt64],
            submissions: [StateSubmission],
            files: StateFiles,
            submitter: String,
            time: Timestamp,
            covers: @escaping (AccountID) -> Bool
        ) {
            (self.members, self.submissions, self.files, self.covers) = (members, submissions, files, covers)
            self.submitter = submitter
            self.time = time
        }
    }

    package private(set) var state: CellState
    package private(set) var verdict: StateVerdict = StateVerdict()
    /// Whether the restarts of a majority have changed a setting that the leader reads only when it takes over.
    package private(set) var needsHandOver: Bool = false
    private let context: Context
    private let ports: IdentityPorts

    package init(_ submission: StateSubmission, into former: CellState, _ context: Context) {
        (state, self.context) = (former, context)
        var ports: IdentityPorts = context.files.ports(covers: context.covers, hasData: context.hasData)
        // The leader may not have the secret of a key that another member adds.
        ports.bareSecret = { [own = ports.bareSecret] key, value in
            let entry: String = CellState.bareEntry(of: value)
            return own(key, value) ?? ([submission] + context.submissions).compactMap { $0.offers[entry] }.first
        }
        self.ports = ports
        adopt()
        agreeOnTraits()
        shareOffsite()
        let author: String = "the file of \(context.submitter)"
        apply(state.admitted(submission.edits), by: author)
        verdict.invalid.merge(state.take(submission.inputs ?? [], by: author, at: context.time, ports)) { $1 }
        for command in submission.commands ?? [] {
            verdict.invalid.merge(state.run(command, at: context.time, ports)) { $1 }
        }
        let edited = state
        let agreed = StateEdit.agreed(among: context.submissions.map(\.proposals), memberCount: context.members.count)
        let admitted: [StateEdit] = state.admitted(proposals: agreed)
        apply(
            state.keepingAccounts(in: admitted, own: submission.proposals, of: context.submitter, ports),
            by: "the files of most members"
        )
        if state.revision != edited.revision {
            needsHandOver = !SharedSettings.needingRestart(from: edited, to: state).isEmpty
        }
        state.noteDeclarations(context.submissions.compactMap(\.declarations))
        if submission.dropsUnusedLists, context.submissions.count == context.members.count {
            let used = Set(context.submissions.flatMap(\.revocationLists))
            remove(.crl) { !used.contains($0) }
        }
        guard state.revision != former.revision || !submission.offers.isEmpty else { return }
        accept(submission.offers)
        state.noteIdentities(since: former)
        verdict.applied = StateChanges.lines(from: former, to: state)
    }

    private mutating func adopt() {
        let files: StateFiles = context.files
        let origin: CellState.Origin = state.origin(members: context.members)
        guard origin != .own else { return state.adopt(files: [], declarations: "", members: context.members) }
        let followsFile: Bool = origin == .new && state.hasAdoptedFiles
        // A configuration without any account changes none.
        let keepsAccounts: Bool = origin == .restored && EntryKind.declared.entries(in: files.entries).isEmpty
        let edits: [StateEdit] = files.differing(from: state).filter {
            !keepsAccounts || !EntryKind.declared.contains($0.key)
        }
        state.adopt(files: edits, declarations: files.declarations, members: context.members)
        files.adoptIdentities(into: &state, wasOfCell: origin == .restored)
        let inputs: [FileInput] =
            files.inputs(
                followsFile ? [.identities: .apply, .accounts: .apply] : [.identities: .apply],
                for: state,
                standsAlone: true
            )
        verdict.invalid = state.take(inputs, by: "the file of \(files.configuration.node)", at: context.time, ports)
        // Without its sealing key, a restored cell would drop the secrets of its declared accounts.
        let sealing: String? = state.entries[MemberSecrets.sealingTrait]
        let keepsSealing: Bool = origin == .restored && sealing.map { files.secrets.sealingKeys[$0] != nil } == true
        remove(.requires) { !keepsSealing || $0 != MemberSecrets.sealingTrait }
        if let ring = files.entries[EntryKind.ringKey] { set([EntryKind.ringKey: ring]) }
        if state.ledger.held.contains(where: { SettingKey.isOffsite($0.name) }) {
            state.shareOffsite(startingWith: files.settings)
        }
    }

    /// The cell takes the leader's section `offsite` once all members agree that its URL is the right one.
    private mutating func shareOffsite() {
        guard !state.sharesOffsite, context.submissions.count == context.members.count,
            state.entries[MemberSecrets.offsiteTrait] == context.files.traits[MemberSecrets.offsiteTrait]
        else { return }
        state.shareOffsite(startingWith: context.files.settings)
    }

    private mutating func set(_ values: [String: String?]) {
        let edits = values.filter { state.entries[$0.key] != $0.value }.map { StateEdit(key: $0.key, value: $0.value) }
        if !edits.isEmpty { state.apply(edits) }
    }

    private mutating func remove(_ kind: EntryKind, where isRemoved: (String) -> Bool) {
        set(kind.entries(in: state.entries).filter { isRemoved($0.key) }.mapValues { _ in nil })
    }

    /// A majority establishes a requirement. Only all members together change it, because stored data may depend on it.
    private mutating func agreeOnTraits() {
        for key in MemberSecrets.traitKeys where key != MemberSecrets.offsiteTrait || !state.sharesOffsite {
            let values = context.submissions.map { $0.traits[key] }
            let needed = state.entries[key] == nil ? context.members.count / 2 + 1 : context.members.count
            if let value = values.first(where: { value in values.count { $0 == value } >= needed }) {
                set([key: value])
            }
        }
    }

    private mutating func accept(_ offers: [String: String]) {
        let entries = state.entries
        let digests: Set<String> = DeclaredEntries.digests(in: entries)
        let wanted: Set<String> = Set(digests.compactMap { MemberSecrets.secretKey($0, in: entries) })
            .union(digests.map(CellState.bareEntry(of:)))
        // A new cell keeps the secrets of its single node until the members agree on a sealing key.
        let isAgreed: Bool = entries[MemberSecrets.sealingTrait] != nil
        remove(.secret) { isAgreed ? !wanted.contains($0) : !digests.contains(EntryPath($0).name) }
        set(
            offers.filter { key, value in
                guard EntryKind.crl.contains(key) else { return wanted.contains(key) && entries[key] == nil }
                return SharedRevocations.isNewer(value, than: entries[key])
            }
        )
    }

    private mutating func apply(_ edits: [StateEdit], by author: String) {
        guard !edits.isEmpty else { return }
        let former: CellState = state
        let errors: [String: String] = state.errors(in: edits, fromFile: false, ports)
        verdict.invalid.merge(errors) { $1 }
        verdict.stale += state.apply(edits.filter { errors[$0.key] == nil })
        state.removeDependents(since: former)
        state.noteAsDeclared(since: former, ports)
        state.settleSecrets(since: former, spared: former.continuedSecrets(in: edits, ports), ports)
        state.recordIdentities(since: former, by: author, at: context.time, ports)
        state.noteFileEdits(since: former, by: author, at: context.time)
    }
}
