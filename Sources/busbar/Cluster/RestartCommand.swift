import AdminAPI
import ArgumentParser
import EmbeddedStore
import Foundation
import NodeSettings

struct RestartCommand: ScopedCommand {
    static let scope: CommandScope = .machine
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "restart",
        abstract: "Restart the nodes of this machine safely, for example after an upgrade.",
        discussion: scope.help(
            """
            It first checks each configuration and store. Then, for one node at a time, it waits until the cell can spare it, \
            restarts its systemd unit, and waits until it has caught up. A leader hands over as it stops. It skips the nodes that \
            already run this program with their present configuration, so it can be repeated. Run it on one machine at a time.
            """
        )
    )

    @Option(help: "The configuration file of the only node to restart; by default all in /etc/busbar.")
    var config: String?

    @Flag(help: "Also restart the nodes that are up to date, for example for a changed unit or environment file.")
    var force: Bool = false

    @Flag(help: "Do not ask before an edit of the configuration causes an outage or a loss.")
    var yes: Bool = false

    @Option(help: "Seconds to wait until a cell can spare its member, and then until the member is back.")
    var wait: Int = 600

    var node: NodeFile {
        get { NodeFile(config: config) }
        set { config = newValue.config }
    }

    /// A node of this machine whose files this program can use.
    private struct Candidate {
        let unit: NodeUnit
        /// What it runs with after a restart.
        let wanted: ProcessView
        let plan: ChangePlan
    }

    func validate() throws {
        guard (1...86_400).contains(wait) else { throw ValidationError("--wait takes 1 to 86400 seconds.") }
    }

    func run(in group: LocalGroup) async throws { try await restart(group.cells.map(\.file)) }

    func run() async throws {
        let folder: String = "/etc/busbar"
        let found: [String] = ConfigurationFolder.names(in: folder).map { "\(folder)/\($0)" }
        let isNamed: Bool = config != nil || ProcessInfo.processInfo.environment["BUSBAR_CONFIG"] != nil
        try await restart(isNamed || found.isEmpty ? [try TenantFiles.path(config)] : found)
    }

    private func restart(_ files: [String]) async throws {
        let candidates: [Candidate] = try files.map(check)
        var plan: ChangePlan = ChangePlan()
        for candidate in candidates where try isDue(candidate) {
            plan.merge(candidate.plan)
            // A start applies the edits of the file, including those that a reload has held back.
            plan.merge(try SettingsReview(reloading: [candidate.unit.client], overwrites: false).plan)
        }
        try Confirmation.review(plan, question: "Restart?", yes: yes)
        for candidate in candidates {
            let unit: NodeUnit = candidate.unit
            guard try isDue(candidate) else {
                // An interrupted command may have restarted it.
                try await unit.awaitReturn()
                print("\(unit.name) already runs this program and configuration.")
                continue
            }
            if unit.client.isListening, unit.isMember { try await awaitSpare(unit) }
            try await unit.restart()
            guard try unit.client.read(\.process).program == candidate.wanted.program else {
                throw JoinFailure(
                    "\(unit.name) has restarted, but runs another program than this command; see `systemctl cat \(unit.name)`"
                )
            }
            print("Restarted \(unit.name).")
        }
    }

    /// Throws unless the node would start.
    private func check(_ file: String) throws -> Candidate {
        let (configuration, problems) = try ConfigurationFile.check(file)
        guard problems.isEmpty else { throw ConfigurationFile.Invalid(file: file, problems: problems) }
        let unit: NodeUnit = try NodeUnit(
            CellGroup.Cell(name: configuration.cell, node: configuration.node, file: file, port: 0),
            isMember: configuration.cellMembers != nil,
            patience: .seconds(wait)
        )
        var plan: ChangePlan = ChangePlan()
        let data: String = configuration.dataDirectory
        // A node that has never run has no store.
        if FileManager.default.fileExists(atPath: "\(data)/rocksdb") {
            let store: StoreDescription = try StoreDescription(of: data)
            guard store.canBeOpened else {
                throw JoinFailure(
                    "this version cannot open the store in \(data); see `busbar version --store \(data)`. Nothing was restarted"
                )
            }
            if !store.additions.isEmpty { plan.steps.append("Earlier versions cannot open \(data) afterwards") }
        }
        for warning in StoppedRoutes(of: configuration, in: file).warnings {
            StandardStreams.say("warning: \(warning)")
        }
        if !unit.client.isListening {
            plan.steps.append("\(unit.name) does not run, and is started")
        } else if try !unit.isMember || unit.client.ifAvailable(\.cell)?.members.count(where: \.votes) ?? 3 < 3 {
            plan.steps.append(
                "\(configuration.cell) pauses during the restart, because it has fewer than three members"
            )
        }
        return Candidate(unit: unit, wanted: try ProcessView(configuration), plan: plan)
    }

    private func isDue(_ candidate: Candidate) throws -> Bool {
        try force || candidate.unit.client.ifAvailable(\.process) != candidate.wanted
    }

    private func awaitSpare(_ unit: NodeUnit) async throws {
        // A node whose file has just got `cell.members` is still a single one.
        guard try unit.client.read(\.nodeDrainStatus).node != nil else { return }
        guard let first = try await unit.need(within: .zero) else { return }
        StandardStreams.say("Waiting: \(first)")
        guard let need = try await unit.need(within: .seconds(wait)) else { return }
        throw JoinFailure("\(need). \(unit.name) was not restarted; run the command again when all members run")
    }
}
