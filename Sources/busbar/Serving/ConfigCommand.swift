import ArgumentParser
import CellMember
import EventModel
import NodeSettings
import Replication

struct ConfigCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "config",
        abstract: "Check, reload and change the configuration.",
        subcommands: [Check.self, Reload.self, Get.self, Assign.self, Unset.self, History.self]
    )

    struct Check: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "check",
            abstract: "List the errors and likely mistakes in a configuration file.",
            discussion: """
                Before an upgrade from 0.6.0, it also reads the node's store, and lists the routes that its guardrails will \
                stop because they cover retained buses. The node can run or be stopped.
                """
        )

        @Argument(help: "The YAML file.")
        var file: String

        @Flag(help: "Print the warnings and the errors as a JSON object.")
        var json: Bool = false

        func run() async throws {
            let (configuration, problems) = try ConfigurationFile.check(file)
            var warnings: [String] = configuration.allWarnings(with: PolicyCommand.vocabulary()).map { "\($0)" }
            if let warning = configuration.adminWarning { warnings.append("\(warning)") }
            if configuration.encryption == nil, !configuration.allowsUnencryptedStore {
                warnings.append(
                    "the node starts only with an existing store, because \(EncryptionSettings.requirement)"
                )
            }
            let stopped = StoppedRoutes(of: configuration, in: file)
            warnings += stopped.warnings
            var result: JSONObject = [
                "warnings": .array(warnings.map(JSONValue.string)), "errors": .array(problems.map { .string("\($0)") }),
            ]
            if !stopped.routes.isEmpty { result["stoppedRoutes"] = .array(stopped.json) }
            CommandOutput.show(result, as: warnings.map { "warning: \($0)" }, isJSON: json)
            guard problems.isEmpty else { throw ConfigurationFile.Invalid(file: file, problems: problems) }
            let peers = configuration.cluster.map { ", \($0.role.rawValue) node of \($0.trustDomain)" } ?? ""
            let members: String? = try configuration.cellMembers.map { listed in
                let known: CellSettings =
                    configuration.remembersMembers
                    ? try KnownMembers.applied(to: listed, in: configuration.dataDirectory) : listed
                return ", one of \(known.members.count) nodes of cell \(configuration.cell)"
            }
            guard !json else { return }
            print(
                "\(file) is good: \(configuration.accounts.count) accounts, "
                    + "\(configuration.listeners.count) listeners\(peers)\(members ?? "")."
            )
        }
    }
}
