import EventModel
import Replication
import SansIO

/// Gives the files to the rules of the cell state.
extension StateFiles {
    /// They refuse nothing that depends on the node.
    var ports: IdentityPorts {
        var ports: IdentityPorts = IdentityPorts(secret: secrets.digest(ofEntry:_:))
        ports.bareSecret = secrets.bareDigest(ofEntry:_:)
        ports.subject = StateChanges.subject
        ports.canonical = EntryValue.canonical
        ports.narrows = { state, key, value in
            SettingKey.name(of: key) == nil
                ? SuspendedPrincipals.narrows(key, to: value, in: state)
                : SuspendedSettings.narrows(key, to: value, in: state)
        }
        return ports
    }

    /// The ports of a leader or a single node. `covers` tells whether its certificate covers an account.
    func ports(covers: @escaping (AccountID) -> Bool, hasData: @escaping (String) -> Bool) -> IdentityPorts {
        var ports: IdentityPorts = ports
        ports.hasData = hasData
        ports.errors = EntryCheck(sealing: secrets.identityKey, covers: covers).errors
        return ports
    }

    /// What the cell has not dealt with in some sources. `standsAlone` is for the files of a single node or of a cell's first leader.
    package func inputs(
        _ intents: [FileSource: FileInput.Intent],
        for state: CellState,
        standsAlone: Bool = false,
        disowns: Bool = false
    ) -> [FileInput] {
        FileSource.allCases.compactMap { source in
            guard let intent = intents[source], let file = entries(of: source, for: state) else { return nil }
            var input: FileInput? = FileInput(source, of: configuration.node, entries: file, intent: intent, for: state)
            {
                first(source, file, for: state, standsAlone: standsAlone)
            }
            if source == .identities, identities.cellVersion != nil { input?.isWrittenByNode = true }
            if source == .identities, disowns { input?.disowns = true }
            if source == .accounts, !unusedKeys.isEmpty {
                input?.pendingSecrets = unusedKeys.subtracting(DeclaredEntries.digests(in: state.entries))
                    .compactMap(secrets.bareDigest(ofDeclared:)).sorted()
            }
            // A file without the section `offsite` does not end the backup.
            if intent == .overwrite, entries[SettingKey.entry(of: SettingKey.offsiteURL)] == nil,
                let changes = input?.changes
            {
                input?.changes = changes.filter { !EntryKind.offsite.contains($0.key) }
            }
            return input
        }
    }

    /// A missing identity file changes nothing, so a reload must not pass for the removal of its keys.
    package func missingIdentityFile(in state: CellState) -> ReloadRefusal? {
        guard identities.isMissing, let known = state.file(.identities, of: configuration.node),
            state.entriesOfIdentityFile.contains(where: { known[$0] != nil && state.entries[$0] != nil })
        else { return nil }
        let reason: String =
            "the identity file is missing, so its accounts and keys stay in force. Put it back, or remove them with "
            + "`busbar tenant remove`"
        return ReloadRefusal(file: configuration.identities?.file ?? file, reason: reason)
    }

    /// Whether a source is a version that another has succeeded.
    package func isEarlier(_ source: FileSource, in state: CellState) -> Bool {
        entries(of: source, for: state).map { state.isEarlier($0, as: source) } ?? false
    }

    /// An identity file that is missing or unreadable says nothing.
    private func entries(of source: FileSource, for state: CellState) -> [String: String]? {
        guard source == .identities else { return source.entries(in: entries) }
        return identities.isMissing && !state.knows(source, of: configuration.node) ? [:] : identities.entries
    }

    private func first(_ source: FileSource, _ file: [String: String], for state: CellState, standsAlone: Bool)
        -> FileInput.First
    {
        guard source == .identities else {
            guard source == .accounts, standsAlone else { return .init(source.entries(in: first.configuration)) }
            return .init(state.hasSeen(file, as: source) ? file : state.declared(by: source))
        }
        guard !identities.isMissing else { return .init([:]) }
        // Up to format 6, commands edited the file, perhaps after the member's last reload.
        if first.isUpgraded, identities.cellVersion != nil, identities.cellVersion == first.identityVersion {
            return .init(first.identities, isAdopted: true)
        }
        // After a restore, a file in the data directory can be from before the upgrade only if there was one.
        let isAdopted: Bool =
            identities.cellVersion != nil
            || first.isBesideStore && (!standsAlone || !state.hasAdoptedFiles || state.hasAdoptedEntries)
        if isAdopted || first.isUpgraded || !state.hasAdoptedFiles || state.hasSeen(file, as: source) {
            return .init(file, isAdopted: isAdopted)
        }
        let declared: [String: String] = state.declared(by: source)
        return .init(standsAlone ? declared : file.filter { state.entries[$0.key] ?? declared[$0.key] != nil })
    }

    /// Takes over the identities that a single node has in its file up to format 6. A new store counts as such a node's.
    ///
    /// - Parameters:
    ///   - state: the state of the store.
    ///   - wasOfCell: whether a cell has used the store last. Its file then counts only if it continues the stored identities.
    ///   - copy: the copy of that file in the store, in case it is lost.
    func adoptIdentities(into state: inout CellState, wasOfCell: Bool, copy: [String: String]? = nil) {
        guard !state.hasAdoptedFiles else { return }
        let former: CellState = state
        let continues: Bool =
            identities.cellVersion != nil && identities.cellVersion == state.entries[EntryKind.identityVersionKey]
        guard !wasOfCell || continues else { return }
        let stored: [String: String] = FileSource.identities.entries(in: state.entries)
        let file: [String: String] = identities.entries ?? (configuration.identities == nil ? [:] : copy ?? stored)
        state.apply(stored.keysDiffering(from: file).map { StateEdit(key: $0, value: file[$0]) })
        state.settleSecrets(since: former, ports)
        if !wasOfCell {
            // A former cell has left these, and the single node has not used them.
            let unused: [String] = EntryKind.declared.entries(in: state.entries).keys.filter { entries[$0] == nil }
            state.apply(unused.map { StateEdit(key: $0, value: nil) })
        }
        let own: [String: String] = identities.entries ?? [:]
        let input: FileInput? = FileInput(.identities, of: configuration.node, entries: own, intent: .note, for: state)
        {
            .init(own, isAdopted: identities.cellVersion != nil || first.isBesideStore)
        }
        _ = state.take([input].compactMap { $0 }, by: "", at: .zero, ports)
    }
}

extension CellState {
    /// Gives the identities a new version if they differ from the former ones. Readers use it to skip decoding.
    mutating func noteIdentities(since former: CellState) {
        guard revision != former.revision,
            former.entries.keysDiffering(from: entries).contains(where: {
                EntryKind.identity.contains($0) || $0.hasPrefix(Self.revokedPrefix)
                    || $0.hasPrefix(Suspension.keyPrefix)
            })
        else { return }
        set(EntryKind.identityVersionKey, to: RandomText.make(26, of: RandomText.identifier))
    }
}
