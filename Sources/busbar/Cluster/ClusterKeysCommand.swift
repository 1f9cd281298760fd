import AdminAPI
import ArgumentParser
import EventModel
import NodeCluster
import NodeSettings
import NodeSupport

extension ClusterCommand {
    struct Keys: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "keys",
            abstract: "Manage the gossip encryption keys.",
            subcommands: [ClusterCommand.List.self, ClusterCommand.Rotate.self]
        )
    }

    struct List: ScopedCommand {
        static let scope: CommandScope = .group
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "List the IDs of a node's keys, the current one first.",
            discussion: scope.help()
        )

        @Flag(help: "Print the result as a JSON object.")
        var json: Bool = false
        @OptionGroup var node: AdminOptions

        var groupOutput: GroupOutput { json ? .json : .text }

        func run() async throws {
            let names: [String] = try GossipKeyRing.names(in: try node.client().call(\.cluster))
            CommandOutput.show(["keys": .array(names.map(JSONValue.string))], as: names, isJSON: json)
        }
    }

    struct Rotate: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "rotate",
            abstract: "Replace the gossip key on all nodes.",
            discussion: CommandScope.group.help(
                """
                Name one member of every cell, and every single node. Nothing changes if a known node is omitted or \
                down. Gossip does not pause. If a step fails, repeat the command. A skipped cell needs the new key \
                ring before it starts. If the nodes have different tokens, give --token-file once for each --admin.
                """
            )
        )

        @Option(
            parsing: .singleValue,
            help:
                "The admin address of a node; repeat it for every cell. By default those of this machine's cell group."
        )
        var admin: [String] = []

        @OptionGroup var credentials: AdminCredentials

        @Flag(
            name: [.customLong("incomplete"), .customLong("force")],
            help: "Skip missing nodes. They count as dead until they get the new key ring."
        )
        var incomplete = false

        func run() async throws {
            let clients = try admin.isEmpty ? groupClients() : Self.clients(admin, credentials)
            let plan = try KeyRotationPlan(views: try clients.map { try $0.call(\.cluster) })
            if !incomplete, let obstacle = plan.obstacle { throw AdminClient.Failure(description: obstacle) }
            let nodes = plan.nodes.map { (client: clients[$0.place], node: $0) }
            if plan.obstacle == nil {
                for (client, node) in nodes { try Self.remove(plan.leftovers(of: node), client) }
            }
            let key = try SealingKey.generate()
            guard let number = GossipKeyRing.key(hexadecimal: key)?.name else { return }
            for (client, _) in nodes { try client.call(\.changeRing, .with { $0.add = key }) }
            for (client, _) in nodes { try client.call(\.changeRing, .with { $0.use = number }) }
            for (client, _) in nodes {
                let names = try GossipKeyRing.names(in: try client.call(\.cluster))
                try Self.remove(names.filter { $0 != number }, client)
            }
            print("\(nodes.count) node\(nodes.count == 1 ? " now uses" : "s now use") key \(number) and no other.")
        }

        private func groupClients() throws -> [AdminClient] {
            guard let group = try LocalGroup.find(credentials) else {
                throw ValidationError("Name a member of every cell with --admin.")
            }
            return try group.cells.map { try $0.client() }
        }

        private static func remove(_ keys: [String], _ client: AdminClient) throws {
            for key in keys { try client.call(\.changeRing, .with { $0.remove = key }) }
        }

        /// One client for each different address.
        static func clients(_ addresses: [String], _ credentials: AdminCredentials) throws -> [AdminClient] {
            var seen: Set<String> = []
            let clients = try addresses.enumerated().map { index, address in
                var own = credentials
                if own.tokenFile.count == addresses.count { own.tokenFile = [credentials.tokenFile[index]] }
                return try own.client(address)
            }
            return clients.filter { seen.insert($0.address).inserted }
        }
    }
}
