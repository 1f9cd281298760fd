import EventModel
import Foundation
import Replication
import SansIO

/// Reads the files of a node as entries of the cell state. Its methods block.
package struct StateFiles: Sendable {
    /// The node's last good configuration.
    package var configuration: NodeConfiguration
    /// The configuration file as it was last read without errors.
    private var tree: FileNode
    package let file: String
    /// What the edits of the configuration file and of the key ring would change in the cell, if they were confirmed.
    package private(set) var edits: [StateEdit] = []
    /// The errors in the files.
    package private(set) var errors: [ReloadRefusal] = []
    /// What the configuration file of a new member has and the cell lacks. These are no edits, but a majority may agree on them.
    package private(set) var initialProposals: [StateEdit] = []
    /// The entries of the configuration file and of the key ring.
    private(set) var entries: [String: String]
    private(set) var secrets: MemberSecrets = MemberSecrets()
    /// The digests of the keys that the configuration file has in entries with an error.
    private(set) var unusedKeys: Set<String> = []
    private(set) var identities: IdentityInput = IdentityInput()
    /// What the files had before the cell knew them.
    private(set) var first: FirstFiles
    var ring: KnownRing
    private var isRead: Bool = false
    private let startEnvironment: [String: String]
    private var environment: [String: String] { EnvironmentFile(beside: file).merged(with: startEnvironment) }

    package var queue: CommandQueue { CommandQueue(in: configuration.dataDirectory) }

    package init(_ loaded: LoadedConfiguration) throws {
        configuration = loaded.configuration
        file = loaded.file
        startEnvironment = loaded.environment
        tree = loaded.tree
        secrets.readKeys(of: configuration, environment: loaded.environment)
        entries = try DeclaredEntries.encode(secrets.learn(configuration))
        entries.merge(SharedSettings.entries(of: loaded.tree, former: [:]) { _ in true }) { $1 }
        first = FirstFiles(configuration, entries: entries)
        ring = KnownRing(in: configuration.dataDirectory, former: first.ring)
    }

    package var traits: [String: String] { secrets.traits(of: configuration) }

    /// The shared settings in the configuration file.
    package var settings: [Setting] { SettingKey.settings(in: entries) }

    /// The digest of the declared accounts in the configuration file.
    var declarations: String {
        let lines: [String] = EntryKind.declared.entries(in: entries).map { "\($0.key)\n\($0.value)\n" }.sorted()
        return Hexadecimal.text(Array(OpenSSLDigest.sha256(Array(lines.joined().utf8)).prefix(8)))
    }

    /// The same; nil while edits of them are not submitted.
    package var settledDeclarations: String? {
        edits.contains { EntryKind.declared.contains($0.key) } ? nil : declarations
    }

    /// Validates commands as if the configuration file had their values.
    package var editor: SettingsEditor {
        SettingsEditor(file: file, tree: tree, environment: environment, own: configuration, secrets: secrets)
    }

    /// Changes whenever one of the main files does.
    package var fingerprint: [Int] {
        let identities = configuration.identities
        let variables: String = EnvironmentFile(beside: file).path
        return [file, variables, identities?.file, identities?.sealingKeyFile, configuration.cluster?.gossip?.keyRing]
            .flatMap { path -> [Int] in
                var status = stat()
                guard let path, stat(path, &status) == 0 else { return [0] }
                return [Int(truncatingIfNeeded: status.st_ino), status.st_ctim.tv_sec, status.st_ctim.tv_nsec]
            }
    }

    /// Reads the files. Whatever has an error counts as unchanged. `covers` tells whether the certificate in use covers an account.
    package mutating func read(against state: CellState, covers: (AccountID) -> Bool = { _ in true }) throws {
        errors = []
        var found: [String: String] = try readConfiguration(former: entries, covers: covers)
        found[EntryKind.ringKey] = ringInFile?.text ?? entries[EntryKind.ringKey]
        entries = found
        readIdentities(against: state)
        guard configuration.cellMembers != nil else { return }
        if !isRead, !first.isUpgraded, !state.knows(.settings, of: configuration.node) {
            initialProposals = found.filter { EntryKind.isConfigured($0.key) && !EntryKind.offsite.contains($0.key) }
                .map { StateEdit(key: $0.key, value: $0.value, since: 0) }
        }
        isRead = true
        initialProposals.removeAll { $0.value != found[$0.key] || $0.value == state.entries[$0.key] }
        let configured: [FileInput] = inputs([.accounts: .apply, .settings: .confirm], for: state)
        edits = state.edits(for: configured, ports) + ring.edits(in: found[EntryKind.ringKey], state: state)
    }

    /// The edits of settings that the cell refuses without a confirmation, because the file is an earlier version.
    package func earlierEdits(for state: CellState) -> [ReloadRefusal] { refusals(earlierReasons(for: state)) }

    private func earlierReasons(for state: CellState) -> [String: String] {
        guard edits.contains(where: { FileSource.settings.contains($0.key) }) else { return [:] }
        var next: CellState = state
        return next.take(inputs([.settings: .apply], for: state), by: "", at: .zero, ports)
    }

    /// What a member proposes at its start.
    package func proposals(for state: CellState) -> [StateEdit] {
        let earlier: [String: String] = earlierReasons(for: state)
        let own: [StateEdit] = edits.filter { edit in
            EntryKind.isConfigured(edit.key)
                && (earlier[edit.key] == nil || SharedOffsite.locationKeys.contains(edit.key))
        }
        return own + initialProposals
    }

    package mutating func readKeys() {
        guard secrets.identityKey == nil else { return }
        secrets.readKeys(of: configuration, environment: environment)
    }

    /// Names the file of each refusal, given the reasons by key.
    package func refusals(_ reasons: [String: String]) -> [ReloadRefusal] {
        reasons.sorted { $0.key < $1.key }.map { key, reason in
            let path: String? = EntryKind.identity.contains(key) ? configuration.identities?.file : nil
            return ReloadRefusal(file: path ?? file, entry: StateChanges.subject(of: key), reason: reason)
        }
    }

    private mutating func readIdentities(against state: CellState) {
        let member: String = configuration.node
        errors += identities.read(configuration.identities?.file, sealing: secrets.identityKey) {
            state.file(.identities, of: member) ?? FileSource.identities.entries(in: state.entries)
        }
    }

    /// Records that the leader has applied edits, or rejected them as stale.
    package mutating func settle(_ settled: [StateEdit]) {
        let keys = Set(settled.map(\.key))
        for edit in settled {
            if edit.key == EntryKind.ringKey { ring.note(edit.value) }
            if EntryKind.isConfigured(edit.key) { first.configuration[edit.key] = entries[edit.key] }
        }
        edits.removeAll { keys.contains($0.key) }
        initialProposals.removeAll { keys.contains($0.key) }
    }

    /// The edits that make the cell's settings and declared accounts those of the configuration file.
    func differing(from state: CellState) -> [StateEdit] {
        entries.keysDiffering(from: state.entries).filter(EntryKind.isConfigured)
            .map { StateEdit(key: $0, value: entries[$0], isAddition: state.entries[$0] == nil) }
    }

    /// What `--overwrite` would change.
    package func overwriting(_ state: CellState) -> [StateEdit] {
        state.edits(for: inputs([.accounts: .overwrite, .settings: .overwrite], for: state), ports)
    }

    /// How the configuration file differs from the cell, one line each. It is not expected to have what commands have set.
    package func differences(from state: CellState) -> [String] {
        let held: [String] = state.ledger.held.map(\.key)
        let shared: [String: String] = FileSource.settings.entries(in: state.entries)
            .merging(state.declared(by: .accounts)) { $1 }
        return entries.keysDiffering(from: shared).filter { key in
            EntryKind.isConfigured(key) && entries[key] != state.entries[key] && !held.contains(key)
                && (state.sharesOffsite || !EntryKind.offsite.contains(key))
        }.map { key in
            let how =
                entries[key] == nil ? "only in the cell" : shared[key] == nil ? "only in the file" : "another value"
            return "\(StateChanges.subject(of: key)): \(how)"
        }
    }

    /// The sealed secrets and the newer revocation lists that this member has for the cell.
    package func offers(to state: CellState, revocationLists: [String: String]) throws -> [String: String] {
        let digests = DeclaredEntries.digests(in: entries).union(DeclaredEntries.digests(in: state.entries))
        return try revocationLists.filter { SharedRevocations.isNewer($0.value, than: state.entries[$0.key]) }
            .merging(secrets.offers(digests, to: state.entries)) { $1 }
    }

    /// Takes the key ring alone. Unlike ``read(against:)``, it changes no file.
    mutating func readRing() { entries[EntryKind.ringKey] = ringInFile?.text }

    var ringInFile: GossipKeyRing? { configuration.cluster?.gossip.flatMap { try? GossipKeyRing.load($0.keyRing) } }

    private mutating func readConfiguration(former: [String: String], covers: (AccountID) -> Bool) throws -> [String:
        String]
    {
        var reading: ConfigurationFile.Reading
        do {
            reading = try ConfigurationFile.read(ConfigurationFile.text(file), file: file, environment: environment)
        } catch {
            errors.append(ReloadRefusal(unreadable: file, error))
            return former.filter { EntryKind.isConfigured($0.key) }
        }
        if configuration.cellMembers == nil, reading.isSound("identities"), reading.namesAccounts {
            configuration.identities = reading.configuration.identities
        }
        if reading.isSound("identities"), reading.isSound("endpoints"), reading.namesAccounts {
            secrets.readKeys(of: reading.configuration, environment: environment)
        }
        reading.configuration.accounts = secrets.learn(reading.configuration)
        var accounts = AccountFiles(try DeclaredEntries.decode(former), file: file)
        errors += accounts.update(reading, covers: covers)
        if reading.problems.isEmpty { tree = reading.tree }
        let settings = SharedSettings.entries(of: reading, former: former)
        let declared: [String: String] = try DeclaredEntries.encode(accounts.accounts)
        unusedKeys = DeclaredEntries.digests(in: try DeclaredEntries.encode(reading.configuration.accounts))
            .subtracting(DeclaredEntries.digests(in: declared))
        return declared.merging(settings) { $1 }
    }
}
