import EmbeddedStore
import Foundation
import Replication
import SansIO
import StorePorts

/// The shared settings of a single node: those of its file, and what commands or a restore have set. Its methods block.
package struct SingleNodeSettings: Sendable {
    /// The rows that ``resume(from:at:)`` needs.
    package static let rows: [String] = keys.map { CellState.entryPrefix + $0 }
    /// A single node removes the entry of the members, so that a later cell does not take its store for a backup.
    private static let keys: [String] = [
        SettingsLedger.key, SettingsMemory.key, SettingChange.key, CellState.membersKey,
    ]

    package private(set) var state = CellState()
    package private(set) var editor: SettingsEditor
    /// Why the store could not be read before it was opened. Opening it reports any corruption.
    package private(set) var earlyFailure: String?
    /// The edits that are not applied, because the file is an earlier version.
    package private(set) var refusals: [ReloadRefusal] = []
    /// The state with which the node has started.
    private var initial = CellState()
    /// What the store has of ``keys``.
    private var stored: CellState = CellState()
    private var memory = SettingsMemory(in: CellState())
    /// The entries of the file as it is.
    private var written: [String: String]
    private var isRestored: Bool

    /// No backup has this file, so a store with settings and without the file was restored.
    private static func marker(in data: String) -> String { data + "/settings.seen" }

    /// For a restore into a directory that has served before.
    package static func forgetStore(in data: String) throws {
        guard access(marker(in: data), F_OK) == 0 else { return }
        try FileManager.default.removeItem(atPath: marker(in: data))
    }

    /// Reads the store before the node opens it, because the node is built from these settings.
    package init(_ loaded: LoadedConfiguration, at time: Timestamp) {
        let data: String = loaded.configuration.dataDirectory
        var early: CellState = CellState()
        var failure: String?
        do {
            early = try StoredSettings.read([SettingsLedger.key, SettingsMemory.key, CellState.membersKey], in: data)
        } catch {
            failure = "\(error)"
        }
        self.init(loaded, stored: early, isRestored: access(Self.marker(in: data), F_OK) != 0, at: time)
        earlyFailure = failure
    }

    init(_ loaded: LoadedConfiguration, stored: CellState, isRestored: Bool, at time: Timestamp) {
        var secrets: MemberSecrets = MemberSecrets()
        secrets.readKeys(of: loaded.configuration, environment: loaded.environment)
        _ = secrets.learn(loaded.configuration)
        editor = SettingsEditor(
            file: loaded.file,
            tree: loaded.tree,
            environment: loaded.environment,
            own: loaded.configuration,
            secrets: secrets
        )
        written = SharedSettings.entries(of: loaded.tree, former: [:]) { _ in true }
        self.isRestored = isRestored
        start(with: stored, at: time)
        initial = state
    }

    /// The ledger decides what a restored node takes from its file.
    private mutating func start(with stored: CellState, at time: Timestamp) {
        memory = SettingsMemory(in: stored)
        // A restore gives no consent to what the backup had suspended.
        let intent: FileInput.Intent = isRestored && memory.suspensions.isEmpty ? .confirm : .apply
        remember(intent, except: [], exempt: SharedOffsite.locationKeys, stored.ledger)
        state = CellState(single: stored, file: memory.settings, isRestored: isRestored, at: time)
        state.entries.merge(memory.suspensions) { $1 }
    }

    private mutating func remember(
        _ intent: FileInput.Intent,
        except held: [String],
        exempt: [String],
        _ ledger: SettingsLedger
    ) {
        // These edits leave the value that a command has set.
        let idle: [String] = ledger.held.filter { held in
            written[held.key] == held.value || written[held.key] == nil && !SettingKey.grantsAccess(held.name)
        }.map(\.key)
        let reasons: [String: String] = memory.take(written, intent, except: held, exempt: exempt + idle)
        let file: String = editor.file
        refusals = reasons.sorted { $0.key < $1.key }.map {
            ReloadRefusal(file: file, entry: SettingKey.name(of: $0.key), reason: $0.value)
        }
    }

    /// Takes the ``rows`` of the open store. Returns whether they change a setting with which the node has started.
    package mutating func resume(from rows: [ConfigurationEntry], at time: Timestamp) throws -> Bool {
        let former: CellState = state
        stored = try CellState(rows: rows)
        start(with: stored, at: time)
        return state.settings != former.settings || state.suspensions != former.suspensions
            || state.ledger.bucketAccess != former.ledger.bucketAccess
    }

    /// Takes the edits of the file. A section with an error counts as unchanged, and so do the settings in `except`. An earlier
    /// version of the file needs a confirmation.
    package mutating func take(
        _ reading: ConfigurationFile.Reading,
        isConfirmed: Bool = false,
        except held: [String] = [],
        at time: Timestamp
    ) {
        written = SharedSettings.entries(of: reading, former: written)
        remember(isConfirmed ? .confirm : .apply, except: held.map(SettingKey.entry), exempt: [], state.ledger)
        state = CellState(single: state, file: memory.settings, isRestored: false, at: time)
        state.entries.merge(memory.suspensions) { $1 }
        let environment: [String: String] = EnvironmentFile(beside: editor.file).merged(with: editor.environment)
        var secrets: MemberSecrets = editor.secrets
        _ = secrets.learn(reading.configuration)
        var own: NodeConfiguration = editor.own
        if reading.problems.isEmpty {
            secrets.readKeys(of: reading.configuration, environment: environment)
            own = reading.configuration
        }
        editor = SettingsEditor(
            file: editor.file,
            tree: reading.problems.isEmpty ? reading.tree : editor.tree,
            environment: environment,
            own: own,
            secrets: secrets
        )
    }

    /// Puts the settings into the configuration of the file, and returns what the node cannot use of them.
    package func apply(to node: inout NodeConfiguration) -> [String] {
        let offsite: SharedOffsite = editor.offsite(in: state)
        var problems: [String] = offsite.problem.map { [$0] } ?? []
        node.offsite = editor.own.suspendsOffsite || Isolation.isOn ? nil : offsite.settings
        if SettingsLedger(in: stored) == nil { problems.append("it cannot read what commands have set") }
        node.accounts = marking(node.accounts)
        let inForce: [String: String] = SuspendedSettings.entries(of: state)
        let edits: [Setting] = SettingKey.settings(in: written).edits(to: SettingKey.settings(in: inForce))
        guard !edits.isEmpty else { return problems }
        do {
            problems += try SharedSettings.apply(inForce, to: &node) + editor.secrets.complete(&node)
            let places: FileSettings = FileSettings(FileNode(try SharedSettings.document(with: edits)))
            node.settings.values = node.settings.values
                .filter { place in !edits.contains { place.key.isWithin($0.name) } }.merging(places.values) { $1 }
        } catch {
            problems.append("it cannot read what commands have set: \(error)")
        }
        return problems
    }

    /// The accounts, with a mark on those that a suspended setting may concern.
    package func marking(_ accounts: [NodeConfiguration.Account]) -> [NodeConfiguration.Account] {
        var marked: [NodeConfiguration.Account] = accounts
        SuspendedSettings.mark(&marked, in: state)
        return marked
    }

    /// The settings of the file that are not in force.
    package var overridden: [String] { state.overridden(in: memory.settings) }

    /// The settings of a state that the node would use only after a restart.
    package func pending(in state: CellState) -> [String] {
        SharedSettings.needingRestart(from: initial, to: state)
    }

    /// The same settings after a command.
    package func accepting(_ draft: SettingsDraft) -> SingleNodeSettings {
        var next: SingleNodeSettings = self
        next.state = draft.state
        next.state.ledger.file = memory.settings
        return next
    }

    /// What the store should have of ``keys``.
    private func wanted() throws -> CellState {
        var wanted = CellState(entries: state.entries.filter { Self.keys.contains($0.key) })
        wanted.entries[SettingsMemory.key] = try memory.text()
        return wanted
    }

    /// What the store lacks.
    package func unsaved() throws -> [ConfigurationChange] { stored.rowChanges(to: try wanted(), keys: Self.keys) }

    /// Call it when the store has ``unsaved()``.
    package mutating func noteSaved() throws {
        stored = try wanted()
        guard isRestored else { return }
        try DurableFile.write("", to: Self.marker(in: editor.own.dataDirectory))
        isRestored = false
    }
}
