import ArgumentParser
import CellMember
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
            abstract: "List the errors and likely mistakes in a configuration file."
        )

        @Argument(help: "The YAML file.")
        var file: String

        func run() async throws {
            let (configuration, problems) = try ConfigurationFile.check(file)
            for warning in configuration.allWarnings(with: PolicyCommand.vocabulary()) { print("warning: \(warning)") }
            if let warning = configuration.adminWarning { print("warning: \(warning)") }
            if configuration.encryption == nil, !configuration.allowsUnencryptedStore {
                print("warning: the node starts only with an existing store, because \(EncryptionSettings.requirement)")
            }
            guard problems.isEmpty else { throw ConfigurationFile.Invalid(file: file, problems: problems) }
            let peers = configuration.cluster.map { ", \($0.role.rawValue) node of \($0.trustDomain)" } ?? ""
            let members: String? = try configuration.cellMembers.map { listed in
                let known: CellSettings =
                    configuration.remembersMembers
                    ? try KnownMembers.applied(to: listed, in: configuration.dataDirectory) : listed
                return ", one of \(known.members.count) nodes of cell \(configuration.cell)"
            }
            print(
                "\(file) is good: \(configuration.accounts.count) accounts, "
                    + "\(configuration.listeners.count) listeners\(peers)\(members ?? "")."
            )
        }
    }
}
