import ArgumentParser
import EventModel
import NodeSettings
import TLS

extension RotateCommand {
    struct Show: ScopedCommand {
        static let scope: CommandScope = .machine
        enum Item: String, CaseIterable, ExpressibleByArgument {
            case adminToken = "admin-token"
            case rootKey = "root-key"
            case roots
        }

        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "show",
            abstract: "Print the present admin token, root key or root certificates from the files of this machine.",
            discussion: scope.help("The node need not run. API clients must trust the root certificates.")
        )

        @Argument(help: "What to print.")
        var item: Item

        @Argument(help: "The user of an admin token; by default admin.")
        var user: String?

        @Flag(help: "For the root key: also print the former keys, which earlier backups need, one on each line.")
        var all: Bool = false

        @Flag(help: "Print a JSON object with the lines.")
        var json: Bool = false

        @Option(help: "The node's configuration file; by default BUSBAR_CONFIG, or the only one in /etc/busbar.")
        var config: String?

        func validate() throws {
            if user != nil, item != .adminToken { throw ValidationError("Only an admin token has a user.") }
            if all, item != .rootKey { throw ValidationError("--all applies only to root-key.") }
        }

        var node: NodeFile {
            get { NodeFile(config: config) }
            set { config = newValue.config }
        }

        var groupOutput: GroupOutput { json ? .json : .text }

        func cells(in group: LocalGroup) throws -> [GroupCell] {
            item == .roots ? [group.cells[0]] : group.cells
        }

        func run() async throws {
            let file: String = try TenantFiles.path(config)
            let environment: [String: String] = TenantFiles.environment([:], beside: file)
            // Errors in other sections do not matter.
            let node: NodeConfiguration =
                try ConfigurationFile.read(ConfigurationFile.text(file), file: file, environment: environment)
                .configuration
            let lines: [String] = try lines(of: node, file: file)
            CommandOutput.show(["lines": .array(lines.map(JSONValue.string))], as: lines, isJSON: json)
        }

        private func lines(of node: NodeConfiguration, file: String) throws -> [String] {
            let lacking: (String) -> any Error = { BackupCommand.Failure(description: "\(file) has no usable \($0).") }
            switch item {
            case .adminToken:
                let name: String = user ?? "admin"
                guard let path = node.adminAccess.users?.first(where: { $0.name == name })?.tokenFile else {
                    throw lacking("admin user \(name) with a token file")
                }
                return Array(try node.secrets.load().tokens(for: AdminTokenFile.read(path)).prefix(1))
            case .rootKey:
                guard case .file(let path)? = node.encryption?.rootKey else { throw lacking("encryption.rootKey.file") }
                let held: HeldSecrets = try node.secrets.load()
                let present: String = held.present(for: try .rootKey(inFile: path)).key
                return [present] + (all ? held.rootKeys.filter { $0 != present } : [])
            case .roots:
                guard let path = node.cluster?.peers.certificateFiles.authorityFiles.first else {
                    throw lacking("peers.roots")
                }
                return try TextFile.read(path, limit: .document).split(separator: "\n").map(String.init)
            }
        }
    }
}
