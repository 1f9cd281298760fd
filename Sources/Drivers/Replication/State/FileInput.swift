import SansIO

/// What one source in a member's files has that the cell has not dealt with.
package struct FileInput: Codable, Equatable, Sendable {
    package enum Intent: Int, Codable, Comparable, Sendable {
        /// The cell only notes what agrees with it.
        case note
        case apply
        /// The operator has agreed to what needs consent.
        case confirm
        /// The file replaces what the files of all members have declared.
        case overwrite

        package static func < (left: Intent, right: Intent) -> Bool { left.rawValue < right.rawValue }
    }

    /// What the cell assumes that a file has had, when it sees it for the first time.
    package struct First: Codable, Equatable, Sendable {
        package var entries: [String: String]
        /// Whether a node has written the file, as nodes did up to format 6, so that its accounts count as made by commands.
        package var isAdopted: Bool

        package init(_ entries: [String: String], isAdopted: Bool = false) {
            self.entries = entries
            self.isAdopted = isAdopted
        }
    }

    package let source: FileSource
    package let member: String
    package let intent: Intent
    let digest: String
    let first: First?
    /// The entries that differ from those which the cell knows of this file. Nil stands for one that it lacks.
    package var changes: [String: String?] = [:]
    /// The bare digests of new keys that the file has, but that are not among its entries, because of an error.
    package var pendingSecrets: [String]?
    /// Whether the file has a `cellVersion`, which only nodes wrote. It then takes over nothing that commands have made.
    package var isWrittenByNode: Bool?
    /// Whether the operator agrees that accounts which the file cannot remove leave it, and keep their keys.
    package var disowns: Bool?
    /// Whether these are all differences.
    private(set) var isComplete: Bool = true

    /// Nil if there is nothing to tell the cell.
    package init?(
        _ source: FileSource,
        of member: String,
        entries file: [String: String],
        intent: Intent,
        for state: CellState,
        first: () -> First
    ) {
        let known: [String: String]? = state.file(source, of: member)
        self.source = source
        self.member = member
        self.intent = intent
        self.first = known == nil ? first() : nil
        digest = FileSource.digest(of: file)
        var keys: [String] = file.keysDiffering(from: known ?? self.first?.entries ?? [:])
        if intent == .overwrite {
            keys += file.keysDiffering(
                from: source == .settings ? source.entries(in: state.entries) : state.declared(by: source)
            )
        }
        // A file can end the suspension of another member, but must not remove what it has never had.
        keys += state.suspensions(in: source, decidedBy: member, intent)
            .filter { $0.files[member] != nil || state.agrees(with: file[$0.key], at: $0.key) }.map(\.key)
        for key in keys {
            // These wait until the cell shares the section.
            let waits: Bool = !state.sharesOffsite && SettingKey.name(of: key).map(SettingKey.isOffsite) == true
            if waits || intent == .note && !state.agrees(with: file[key], at: key) {
                isComplete = false
            } else {
                changes[key] = .some(file[key])
            }
        }
        guard self.first != nil || !changes.isEmpty else { return nil }
    }
}

extension CellState {
    /// Whether a value of a file is in force, or was already applied for another member.
    func agrees(with value: String?, at key: String) -> Bool {
        guard !editsDepartedAccount(key, to: value) else { return false }
        return value == entries[key] || value != nil && value == declaration(of: key).applied
    }

    /// Applies what was edited in the files of a member. Returns why some edits are not applied, by key. Most of those are offered
    /// again with the next reload.
    package mutating func take(_ inputs: [FileInput], by author: String, at time: Timestamp, _ ports: IdentityPorts)
        -> [String: String]
    {
        let former: CellState = self
        var outcome: Outcome = take(inputs, ports)
        removeDependents(since: former, except: Set(outcome.named.filter { $0.value != nil }.keys))
        settleSecrets(since: former, spared: former.secrets(in: inputs, ports), ports)
        // Nothing that a file takes away may go on working unless a refusal says so.
        if outcome.refusals.isEmpty, let key = outcome.named.keys.filter({ IdentityKey($0) != nil }).min() {
            outcome.refusals[key] = breach(since: former, naming: outcome.named, ports)
        }
        recordIdentities(since: former, by: author, at: time, ports)
        noteFileEdits(since: former, by: author, at: time)
        return outcome.refusals
    }

    private struct Outcome {
        var refusals: [String: String] = [:]
        /// The edits that the files ask for.
        var named: [String: String?] = [:]
    }

    private mutating func take(_ inputs: [FileInput], _ ports: IdentityPorts) -> Outcome {
        guard !inputs.isEmpty else { return Outcome() }
        for input in inputs where !knows(input.source, of: input.member) { meet(input) }
        var reviews: [FileReview] = []
        let arriving = Set(inputs.flatMap { $0.changes.filter { $0.value != nil }.keys })
        let moving: Set<String> = Set(Self.keys(in: inputs).map { ports.secret($0.key, $0.value) })
        for input in inputs {
            reviews.append(FileReview(input, of: self, arriving: arriving, moving: moving, ports))
        }
        let edits: [StateEdit] = admitted(reviews.flatMap(\.edits))
        var refusals: [String: String] = errors(in: edits, fromFile: true, ports)
        for key in apply(edits.filter { refusals[$0.key] == nil }) {
            refusals[key] = "its account or its user is not in the cell"
        }
        var memory: [StateEdit] = []
        for review in reviews {
            memory += review.declarations.values.filter { refusals[$0.key] == nil }.map(\.edit)
            var versions: FileVersions = FileVersions(review.input.source, in: self)
            if review.isLatest { versions.noteLatest(review.input.digest) }
            memory.append(StateEdit(key: FileVersions.key(review.input.source), value: versions.text))
        }
        apply(memory)
        var outcome: Outcome = .init(refusals: refusals)
        for review in reviews {
            outcome.refusals.merge(review.refusals) { first, _ in first }
            outcome.named.merge(review.input.changes.filter { !review.disowned.contains($0.key) }) { $1 }
            for key in suspend(review.heldBack.union(refusals.keys), of: review.input, ports) {
                let effect: String = suspension(of: key).isWhole ? "suspended" : "limited to what both versions allow"
                outcome.refusals[key] = outcome.refusals[key].map { "\(effect); \($0)" }
            }
        }
        return outcome
    }

    /// The edits of accounts and settings that ``take(_:by:at:_:)`` would make.
    package func edits(for inputs: [FileInput], _ ports: IdentityPorts) -> [StateEdit] {
        guard inputs.contains(where: { !$0.changes.isEmpty }) else { return [] }
        var next: CellState = self
        _ = next.take(inputs, ports)
        return entries.keysDiffering(from: next.entries).filter { key in inputs.contains { $0.source.contains(key) } }
            .map { StateEdit(key: $0, value: next.entries[$0], isAddition: entries[$0] == nil, since: revision) }
    }

    /// The access keys that files add or change.
    private static func keys(in inputs: [FileInput]) -> [(key: String, value: String)] {
        var found: [(key: String, value: String)] = []
        for input in inputs {
            for case (let key, let value?) in input.changes where IdentityKey(key)?.isAccessKey == true {
                found.append((key, value))
            }
        }
        return found
    }

    private func secrets(in inputs: [FileInput], _ ports: IdentityPorts) -> Set<String> {
        let edits: [StateEdit] = inputs.flatMap { input in input.changes.map { StateEdit(key: $0.key, value: $0.value) }
        }
        return continuedSecrets(in: edits, ports).union(inputs.flatMap { $0.pendingSecrets ?? [] })
    }

    /// Remembers the first file of a member. It changes no account and no setting.
    private mutating func meet(_ input: FileInput) {
        guard let first = input.first else { return }
        var versions: FileVersions = FileVersions(input.source, in: self)
        versions.noteFirst(FileSource.digest(of: first.entries), of: input.member)
        let edits: [StateEdit] = first.entries.filter { input.source.contains($0.key) }.map { key, value in
            var declaration: Declaration = declaration(of: key)
            declaration.files[input.member] = value
            if declaration.applied == nil {
                declaration.applied = entries[key] == value ? value : nil
                declaration.isAdopted = declaration.isAdopted || first.isAdopted
            }
            return declaration.edit
        }
        apply(edits + [StateEdit(key: FileVersions.key(input.source), value: versions.text)])
    }
}
