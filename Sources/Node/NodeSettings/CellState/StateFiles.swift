import Foundation
import Replication
import SansIO

/// Reads the files of a member as entries of the cell state, and finds what was edited in them. Its methods block.
package struct StateFiles: Sendable {
    /// The member's last good configuration.
    package var configuration: NodeConfiguration
    /// The configuration file as it was last read without errors.
    private var tree: FileNode
    package let file: String
    /// What was edited and is not submitted yet.
    package private(set) var edits: [StateEdit] = []
    /// The errors in the files.
    package private(set) var errors: [ReloadRefusal] = []
    /// What the configuration file of a new member has and the cell lacks. These are no edits, but a majority may agree on them.
    package private(set) var initialProposals: [StateEdit] = []
    /// Set when the identity file was replaced by an earlier copy, until a reload has reported that.
    package var outdatedCopy: ReloadRefusal?
    private(set) var entries: [String: String]
    private(set) var secrets: MemberSecrets = MemberSecrets()
    /// Nil until the member has seen the state of its cell for the first time.
    var baseline: StateBaseline?
    /// The identity file as it was last read without errors, so that a takeover need not parse it.
    var validIdentities: (digest: [UInt8], entries: [String: String])?
    private var savedBaseline: StateBaseline?
    private let environment: [String: String]

    private var baselinePath: String { configuration.dataDirectory + "/cell/baseline.json" }

    package init(_ loaded: LoadedConfiguration) throws {
        (configuration, file, environment) = (loaded.configuration, loaded.file, loaded.environment)
        tree = loaded.tree
        secrets.readKeys(of: configuration, environment: environment)
        entries = try DeclaredEntries.encode(secrets.learn(configuration))
        entries.merge(SharedSettings.entries(of: loaded.tree, former: [:]) { _ in true }) { $1 }
        // Without a readable baseline, the member starts over like a new one, which changes nothing in the cell.
        baseline = try? CanonicalJSON.decode(IdentityFile.read(baselinePath))
        savedBaseline = baseline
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
        return [file, identities?.file, identities?.sealingKeyFile, configuration.cluster?.gossip?.keyRing]
            .flatMap { path -> [Int] in
                var status = stat()
                guard let path, stat(path, &status) == 0 else { return [0] }
                return [Int(truncatingIfNeeded: status.st_ino), status.st_ctim.tv_sec, status.st_ctim.tv_nsec]
            }
    }

    /// Reads the files, and compares them with the baseline. Whatever has an error counts as unchanged.
    package mutating func read(against state: CellState) throws {
        errors = []
        let former = baseline?.entries ?? entries
        var found = try readConfiguration(former: former)
        found[EntryKind.ringKey] = ringInFile?.text ?? former[EntryKind.ringKey]
        var baseline = try baseline ?? firstBaseline(found, state)
        found.merge(readIdentities(state, &baseline)) { $1 }
        edits = baseline.edits(in: found, state: state).map { edit in
            var edit = edit
            edit.isDeactivation = !edit.isAddition && IdentityFile.Key(entry: edit.key, edit.value)?.active == false
            // Each step of a rotation keeps a key. Any other ring must be one that the cell never had.
            if edit.key == EntryKind.ringKey, let own = edit.value, let shared = state.entries[edit.key],
                Set(own.split(separator: "\n")).isDisjoint(with: shared.split(separator: "\n"))
            {
                edit.since = 0
            }
            return edit
        }
        // These wait until the cell shares the section.
        if !state.sharesOffsite { edits.removeAll { EntryKind.offsite.contains($0.key) } }
        initialProposals.removeAll { $0.value != found[$0.key] || $0.value == state.entries[$0.key] }
        (entries, self.baseline) = (found, baseline)
    }

    /// Records that the leader has applied edits, or rejected them as stale.
    package mutating func settle(_ settled: [StateEdit]) {
        let keys = Set(settled.map(\.key))
        for edit in settled { baseline?.settle(edit.key, edit.value) }
        edits.removeAll { keys.contains($0.key) }
        initialProposals.removeAll { keys.contains($0.key) }
    }

    package mutating func saveBaseline() throws {
        guard baseline != savedBaseline else { return }
        try DurableFile.write(CanonicalJSON.encode(baseline), to: baselinePath)
        savedBaseline = baseline
    }

    /// The edits that make the cell's settings and declared accounts those of the configuration file.
    func differing(from state: CellState) -> [StateEdit] {
        entries.keysDiffering(from: state.entries).filter(EntryKind.isConfigured)
            .map { StateEdit(key: $0, value: entries[$0], isAddition: state.entries[$0] == nil) }
    }

    /// The same for `--overwrite`. A file without the section `offsite` does not end the backup.
    package func overwriting(_ state: CellState) -> [StateEdit] {
        let hasOffsite: Bool = state.sharesOffsite && entries[SettingKey.entry(of: SettingKey.offsiteURL)] != nil
        return differing(from: state).filter { hasOffsite || !EntryKind.offsite.contains($0.key) }
    }

    /// How the configuration file differs from the cell, one line each. It is not expected to have what commands have set.
    package func differences(from state: CellState) -> [String] {
        let held: [String] = state.ledger.held.map(\.key)
        return differing(from: state).filter { edit in
            !held.contains(edit.key) && (state.sharesOffsite || !EntryKind.offsite.contains(edit.key))
        }.map { edit in
            let how = edit.value == nil ? "only in the cell" : edit.isAddition ? "only in the file" : "another value"
            return "\(StateChanges.subject(of: edit.key)): \(how)"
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

    private mutating func firstBaseline(_ found: [String: String], _ state: CellState) throws -> StateBaseline {
        initialProposals = found.filter { EntryKind.isConfigured($0.key) && !EntryKind.offsite.contains($0.key) }
            .map { StateEdit(key: $0.key, value: $0.value, since: 0) }
        var known = found.merging(try adoptIdentityFile(state)) { $1 }
        if state.entries[EntryKind.ringKey] == nil { known[EntryKind.ringKey] = nil }
        return StateBaseline(entries: known, revision: state.revision)
    }

    private mutating func readConfiguration(former: [String: String]) throws -> [String: String] {
        var reading: ConfigurationFile.Reading
        do {
            reading = try ConfigurationFile.read(ConfigurationFile.text(file), file: file, environment: environment)
        } catch {
            errors.append(ReloadRefusal(unreadable: file, error))
            return former.filter { EntryKind.isConfigured($0.key) }
        }
        if reading.isSound("identities"), reading.isSound("endpoints"), reading.namesAccounts {
            secrets.readKeys(of: reading.configuration, environment: environment)
        }
        reading.configuration.accounts = secrets.learn(reading.configuration)
        var before = NodeConfiguration()
        before.fileAccounts = try DeclaredEntries.decode(former)
        before.accounts = before.fileAccounts
        var accounts = AccountFiles(before, file: file)
        errors += accounts.updateWritten(reading) { _ in true }
        if reading.problems.isEmpty { tree = reading.tree }
        let settings = SharedSettings.entries(of: reading, former: former)
        return try DeclaredEntries.encode(accounts.written).merging(settings) { $1 }
    }

    private mutating func readIdentities(_ state: CellState, _ baseline: inout StateBaseline) -> [String: String] {
        let former = baseline.entries
        guard let path = configuration.identities?.file, FileManager.default.fileExists(atPath: path) else {
            return EntryKind.identity.entries(in: former)
        }
        do {
            let data = try IdentityFile.read(path)
            let digest = OpenSSLDigest.sha256(Array(data) + (secrets.identityKey?.fingerprint ?? "").utf8)
            if let validIdentities, validIdentities.digest == digest { return validIdentities.entries }
            validIdentities = nil
            let reading = try IdentityReading(data, path, sealing: secrets.identityKey)
            if try checkOrigin(of: reading.file, at: path, state, &baseline) {
                return EntryKind.identity.entries(in: former)
            }
            let listing = AccountListing(reading.tree)
            let problems = reading.problems + listing.duplicates
            errors += AccountFiles.refusals(problems, path, listing, reason: \.text)
            let entries = try reading.entries(former: baseline.entries, listing: listing, errors: problems)
            if problems.isEmpty { validIdentities = (digest, entries) }
            return entries
        } catch {
            errors.append(ReloadRefusal(unreadable: path, error))
            return EntryKind.identity.entries(in: former)
        }
    }
}
