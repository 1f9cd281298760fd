import AdminAPI
import EmbeddedStore
import Foundation
import Logging
import NIOCore
import NIOPosix
import NodeSettings
import Replication
import Router
import SansIO
import StorePorts

/// The shared settings of a single node. Commands take their turn among the reloads, so neither undoes the other.
extension NodeReload {
    /// What a command has done, and the reload that has put it in force.
    struct Commanded: Sendable {
        let outcome: SettingsOutcome
        let report: ReloadReport
    }

    var snapshot: SettingsSnapshot {
        var state: CellState = shared.state
        state.entries[SettingChange.identitiesKey] = identities.state.entries[SettingChange.identitiesKey]
        return SettingsSnapshot(state: state, editor: shared.editor, pending: shared.pending(in: shared.state))
    }

    /// Continues with what the open store has, and records the edits that the file has had since the last start.
    mutating func resumeSettings() async throws {
        let rows: [ConfigurationEntry?] = try await node.core.perform {
            $0.store.configuration(keys: SingleNodeSettings.rows, completion: $1)
        }
        if let failure = shared.earlyFailure {
            node.log.notice("the settings could be read only from the open store", metadata: ["reason": "\(failure)"])
        }
        guard try !shared.resume(from: rows.compactMap { $0 }, at: .system) else {
            _ = await run()
            return
        }
        var report = ReloadReport(time: .system, refused: shared.refusals)
        var configuration: NodeConfiguration = shared.editor.own
        await saveSettings(problems: shared.apply(to: &configuration), &report)
        for line in report.notes + report.refused.map(\.description) {
            node.log.warning("the settings differ from the file", metadata: ["difference": "\(line)"])
        }
        guard !shared.refusals.isEmpty else { return }
        // For the doctor and the alert.
        report.refused += identities.refusals
        try await node.eventLoop.submit { [core = node.core, report] in core.value.admin.reloads.last = report }.get()
    }

    /// Stores the edits of the file. If that fails, they are in force all the same, and the next reload or start stores them.
    mutating func saveSettings(problems: [String], _ report: inout ReloadReport) async {
        report.notes += shared.overridden.map { ReloadReport.note(overridden: $0, in: file) }
        report.refused += problems.map { ReloadRefusal(file: file, reason: $0) }
        do { shared = try await saved(shared) } catch {
            report.notes.append("the history of the settings is not stored yet: \(error)")
        }
    }

    private func saved(_ settings: SingleNodeSettings) async throws -> SingleNodeSettings {
        let rows: [ConfigurationChange] = try settings.unsaved()
        if !rows.isEmpty { try await node.core.perform { $0.store.configure(rows, completion: $1) } }
        return try await NIOThreadPool.singleton.runIfActive {
            var settings: SingleNodeSettings = settings
            try settings.noteSaved()
            return settings
        }
    }

    /// The edits of the file that need a confirmation. If the store cannot tell, all edited settings do. It blocks.
    func refusals(in reading: ConfigurationFile.Reading) -> [ReloadRefusal] {
        var edited: SingleNodeSettings = shared
        edited.take(reading, at: .system)
        do {
            return try node.harms(from: shared.state, to: edited.state).filter { $0.needsConsent(from: .edit) }
                .map { ReloadRefusal(file: file, entry: $0.setting, reason: $0.refusal) }
        } catch {
            return shared.state.settings.edits(to: edited.state.settings).map {
                ReloadRefusal(file: file, entry: $0.name, reason: "its consequences cannot be checked: \(error)")
            }
        }
    }

    /// What a command would do, together with the reload that follows it; for nil, what a reload would do.
    func preview(_ command: SettingsCommand?) async throws -> ChangePlan {
        try await NIOThreadPool.singleton.runIfActive { [self] in
            if let command { return try plan(command, by: "", isDraining: false).consequences }
            let reading: ConfigurationFile.Reading
            do {
                let environment: [String: String] = EnvironmentFile(beside: file).merged()
                let text: String = try ConfigurationFile.text(file)
                reading = try ConfigurationFile.read(text, file: file, environment: environment)
            } catch {
                // The reload reports the error, and changes no setting.
                return ChangePlan()
            }
            var edited: SingleNodeSettings = shared
            edited.take(reading, at: .system)
            let earlier: [String] = edited.refusals.compactMap(\.entry)
            edited.take(reading, isConfirmed: true, at: .system)
            var consequences = ChangePlan(try node.harms(from: shared.state, to: edited.state), from: .edit)
            consequences.noteEarlierFile(changing: earlier)
            return consequences
        }
    }

    /// Stores a command and reloads. The report asks for a restart if the setting needs one.
    mutating func run(_ command: SettingsCommand, by author: String, isConfirmed: Bool) async throws -> Commanded {
        let isDraining: Bool = try await node.eventLoop.submit { [core = node.core] in core.value.router.isDraining }
            .get()
        let plan: Plan = try await NIOThreadPool.singleton.runIfActive { [self] in
            try self.plan(command, by: author, isDraining: isDraining)
        }
        guard isConfirmed || !plan.consequences.isHarmful else { throw plan.consequences.unconfirmed }
        shared = try await saved(plan.settings)
        var report: ReloadReport = await run()
        if !plan.outcome.pending.isEmpty, report.change == nil { report.change = .settings(plan.outcome.pending) }
        return Commanded(outcome: plan.outcome, report: report)
    }

    private struct Plan: Sendable {
        let settings: SingleNodeSettings
        let outcome: SettingsOutcome
        let consequences: ChangePlan
    }

    private func plan(_ command: SettingsCommand, by author: String, isDraining: Bool) throws -> Plan {
        let environment: [String: String] = EnvironmentFile(beside: file).merged()
        let reading = try ConfigurationFile.read(ConfigurationFile.text(file), file: file, environment: environment)
        guard reading.problems.isEmpty else {
            throw ConfigurationFile.Invalid(file: file, problems: reading.problems.map(\.description))
        }
        guard reading.configuration.cellMembers == nil else {
            throw SettingsRefusal("\(file) makes this node a member of a cell: run `busbar config reload` first")
        }
        var present: SingleNodeSettings = shared
        present.take(reading, at: .system)
        let draft: SettingsDraft = try present.editor.draft(command, on: present.state, by: author, at: .system)
        let outcome: SettingsOutcome = SettingsOutcome(
            draft,
            after: present.state,
            pending: present.pending(in: draft.state)
        )
        if let name = outcome.pending.first {
            let ports: Set<Int> = node.listeners.ports(node.configuration)
            let change: CellChange = .settings(outcome.pending)
            let obstacle: String? =
                isDraining
                ? "that would end its drain"
                : change.obstacle(in: reading, after: node.configuration, ports: ports, environment: environment)
            if let obstacle { throw SettingsRefusal("the node must begin anew for \(name), but \(obstacle)") }
        }
        // Only what the command itself withdraws needs a confirmation, and not what edits of the file do.
        let own: [SettingsChange.Harm] = try node.harms(from: present.state, to: draft.state)
        let all: [SettingsChange.Harm] = try node.harms(from: shared.state, to: draft.state)
        var consequences: ChangePlan = ChangePlan(all.filter(own.contains), from: .command)
        consequences.merge(ChangePlan(all.filter { !own.contains($0) }, from: .edit))
        return Plan(settings: present.accepting(draft), outcome: outcome, consequences: consequences)
    }
}
