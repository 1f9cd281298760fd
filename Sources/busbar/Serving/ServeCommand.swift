import ArgumentParser
import CellMember
import Foundation
import NodeRuntime
import NodeSettings
import NodeSupport
import Offsite
import SansIO

struct ServeCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "serve",
        abstract: "Run a node from a configuration file.",
        discussion: "SIGHUP reloads the files like `busbar config reload`, and logs the result."
    )

    @Option(name: .long, help: "The YAML file that describes the node.")
    var config: String

    func run() async throws {
        EnvironmentFile(beside: config).noteStart()
        try Supervisor.runIfRequested()
        CellRestart.restoreName()
        var loaded = try LastGoodConfiguration.load(config)
        try IsolatedNode.enterIfMarked(loaded.configuration.dataDirectory)
        try StoreSwap(data: loaded.configuration.dataDirectory).requireFinished()
        try Unpromoted.requireAbsent(in: loaded.configuration.dataDirectory)
        try GoAloneProgress.requireAbsent(in: loaded.configuration.dataDirectory)
        try RecoveryProgress.requireFinished(in: loaded.configuration.dataDirectory)
        if let record = try Superseded(in: loaded.configuration.dataDirectory) {
            return try await SupersededProcess.run(loaded.configuration, record)
        }
        if loaded.configuration.cellMembers != nil { loaded.configuration.vocabulary = PolicyCommand.vocabulary() }
        // A full disk must not keep the node from starting.
        do { try KnownGroup.record(loaded.configuration) } catch { StandardStreams.say("warning: \(error)") }
        var configuration = loaded.configuration
        // A member gets its identities from the cell. If it cannot use them, it is unfit to lead, but still votes.
        guard configuration.cellMembers == nil else { return try await CellProcess(loaded).run() }
        try configuration.addIdentities(environment: EnvironmentFile(beside: config).merged())
        try await CellDeparture.run(configuration)
        let identities: SingleNodeIdentities = try SingleNodeIdentities(loaded, at: .system)
        if let problem = identities.sealingProblem {
            throw ConfigurationFile.Invalid(file: config, problems: ["identities: \(problem)"])
        }
        identities.apply(to: &configuration)
        let settings: SingleNodeSettings = SingleNodeSettings(loaded, at: .system)
        // The node logs what it cannot use of them once it serves.
        _ = settings.apply(to: &configuration)
        try await NodeProcess(configuration, file: config, settings: settings, identities: identities).run()
    }
}
