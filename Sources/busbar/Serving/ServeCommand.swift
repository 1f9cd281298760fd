import ArgumentParser
import Foundation
import NodeRuntime
import NodeSettings

struct ServeCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "serve",
        abstract: "Run a node as a configuration file describes it.",
        discussion: """
            SIGHUP makes the node read its files again, as `busbar config reload` does. The log says what was applied, what \
            was refused, and which changes need a restart.
            """
    )

    @Option(name: .long, help: "The YAML file that describes the node.")
    var config: String

    func run() async throws {
        CellRestart.restoreName()
        let configuration = try ConfigurationFile.load(config)
        if configuration.cellMembers == nil {
            try await CellDeparture.run(configuration)
            try await NodeProcess(configuration, file: config).run()
        } else {
            try await CellProcess(configuration, file: config).run()
        }
    }
}
