import SansIO

/// What the first leader of a cell, or a single node, makes of the state in its store and of its file.
extension CellState {
    package enum Origin: Sendable {
        /// The state of this cell.
        case own
        /// No cell has used the store, or a single node has used it since.
        case new
        /// The state of a cell with other members: the store is a backup.
        case restored
    }

    /// The ids of the members. A single node removes this entry.
    package static let membersKey: String = "cell/members"
    private static let restoredKey: String = "cell/restored"
    /// Digests of the declared accounts in the files that members have had.
    private static let declarationsKey: String = "cell/declarations"
    private static let keptDeclarations: Int = 64

    package func origin(members: [UInt64]) -> Origin {
        guard let text = entries[Self.membersKey] else { return .new }
        let known: [UInt64] = text.split(separator: " ").compactMap { UInt64($0) }
        return members.contains(where: known.contains) ? .own : .restored
    }

    /// Makes the state that of a cell with these members.
    ///
    /// A new cell takes the file of its first leader, and a restored cell keeps what the backup has.
    ///
    /// - Parameters:
    ///   - files: the edits that would make the settings and the declared accounts those of the leader's file.
    ///   - declarations: the digest of the declared accounts in that file.
    ///   - members: the ids of all members.
    package mutating func adopt(files: [StateEdit], declarations: String, members: [UInt64]) {
        precondition(!members.isEmpty, "a leader is a member")
        switch origin(members: members) {
        case .own: break
        case .new: begin(with: files)
        case .restored: resume(with: files, isFileKnown: knownDeclarations.contains(declarations))
        }
        set(Self.membersKey, to: members.sorted().map(String.init).joined(separator: " "))
        assert(origin(members: members) == .own)
    }

    private mutating func begin(with files: [StateEdit]) {
        forgetFiles(of: .settings)
        apply(
            suspensions.filter { FileSource.settings.contains($0.key) }.map { Suspension(key: $0.key, files: [:]).edit }
        )
        // The accounts of a single node follow its file already.
        let files: [StateEdit] = files.filter { !hasAdoptedFiles || !FileSource.accounts.contains($0.key) }
        initialize(with: files) { Self.declaredKind(of: $0) != nil }
        for setting in ledger.held { set(setting.key, to: setting.value) }
        ledger.file = nil
        for key in [Self.restoredKey, Self.sharesOffsiteKey] { set(key, to: nil) }
    }

    /// Two things still follow the file. A copy must not upload to the bucket of the original because another member's file has
    /// named it. And a file that the backup has never seen is newer, so a credential that it lacks may have been revoked.
    private mutating func resume(with files: [StateEdit], isFileKnown: Bool) {
        let location: [String] = ledger.holds(SettingKey.offsiteURL) ? [] : SettingKey.location.map(SettingKey.entry)
        let revoked: [Substring] = isFileKnown ? [] : ["key", "certificate"]
        apply(
            files.filter { edit in
                location.contains(edit.key)
                    || edit.value == nil && Self.declaredKind(of: edit.key).map(revoked.contains) == true
            }
        )
        set(Self.restoredKey, to: "")
        for source in FileSource.allCases { forgetFiles(of: source) }
    }

    /// `user`, `role`, `key` or `certificate` for an entry within a declared account.
    private static func declaredKind(of key: String) -> Substring? {
        let components: [Substring] = key.utf8.split(separator: UInt8(ascii: "/")).map(Substring.init)
        return components.count > 3 && components[0] == "declared" ? components[components.count - 2] : nil
    }

    private var knownDeclarations: [String] {
        (entries[Self.declarationsKey] ?? "").split(separator: " ").map(String.init)
    }

    /// Remembers that members have these declared accounts in their files, and no unsubmitted edits of them.
    package mutating func noteDeclarations(_ digests: [String]) {
        let known: [String] = knownDeclarations
        guard !digests.allSatisfy(known.contains) else { return }
        let all: [String] = known.filter { !digests.contains($0) } + Set(digests).sorted()
        set(Self.declarationsKey, to: all.suffix(max(Self.keptDeclarations, digests.count)).joined(separator: " "))
    }

    /// The proposals that count. What a member's file had when it joined replaces nothing that a backup or a command has set.
    package func admitted(proposals: [StateEdit]) -> [StateEdit] {
        guard !proposals.isEmpty else { return proposals }
        let held: [String] = ledger.held.map(\.key)
        let isRestored: Bool = entries[Self.restoredKey] != nil
        return admitted(proposals).filter { $0.since != 0 || !isRestored && !held.contains($0.key) }
    }

    /// The state of a single node: the settings of its file, except those that are held. It stores only the ledger and the history.
    ///
    /// - Parameters:
    ///   - former: has the ledger and the history.
    ///   - file: the settings that the file has now.
    ///   - isRestored: whether the store is a backup. Differences from the former file are no edits then, and the backup prevails.
    ///   - time: the time of edits.
    package init(single former: CellState, file: [Setting], isRestored: Bool, at time: Timestamp) {
        self.init()
        entries[SettingChange.key] = former.entries[SettingChange.key]
        entries[Self.sharesOffsiteKey] = ""
        ledger = former.ledger
        let seen: [Setting] = ledger.file ?? file
        for setting in seen + ledger.held { entries[setting.key] = setting.value }
        let edits: [Setting] = seen.edits(to: file)
        if isRestored {
            for edit in edits where !ledger.holds(edit.name) {
                if SettingKey.location.contains(edit.name) {
                    entries[edit.key] = edit.value
                } else {
                    ledger.hold(Setting(name: edit.name, value: seen.value(of: edit.name)))
                }
            }
        } else {
            let before: CellState = self
            apply(admitted(edits.map { StateEdit(key: $0.key, value: $0.value, since: revision) }))
            noteFileEdits(since: before, by: "the file", at: time)
        }
        if ledger != SettingsLedger() || value(of: SettingKey.offsiteURL) != nil { ledger.file = file }
    }
}
