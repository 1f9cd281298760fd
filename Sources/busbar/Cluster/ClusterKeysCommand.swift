import ArgumentParser
import EventModel
import NodeSettings

extension ClusterCommand {
    struct Keys: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "keys",
            abstract: "Work with the keys that seal gossip.",
            subcommands: [ClusterCommand.List.self, ClusterCommand.Rotate.self]
        )
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "List the numbers of a node's keys, the one in use first; the keys themselves are not shown.",
            discussion: CommandScope.cell.help()
        )

        @OptionGroup var node: AdminOptions

        func run() async throws {
            for name in try GossipKeyRing.names(in: try node.client().get("/cluster")) { print(name) }
        }
    }

    struct Rotate: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "rotate",
            abstract: "Give all nodes a fresh key, let all use it, and take the former keys away.",
            discussion: CommandScope.cell.help(
                """
                Name the admin address of one member of every cell, and of every single node: the key ring belongs to the cell. \
                All of them are asked first, and nothing is changed unless each \
                answers and no known node is missing or down. Then each step is done on all nodes before the next begins, \
                so that gossip never pauses; a step that fails on one node ends the command, and it can be run again, \
                which also takes away what the attempt left. The key crosses to http addresses unencrypted: run the command \
                where these are local, or through a tunnel. A cell that is away during a rotation needs the new key ring \
                file before it starts again. If the nodes have different tokens, give --token-file once for each --admin.
                """
            )
        )

        @Option(parsing: .singleValue, help: "The admin address of a node; repeat it for every cell.")
        var admin: [String]

        @OptionGroup var credentials: AdminCredentials

        @Flag(
            name: [.customLong("incomplete"), .customLong("force")],
            help: "Go on though nodes are missing or down; they are held dead until their files are changed."
        )
        var incomplete = false

        func run() async throws {
            let clients = try Self.clients(admin, credentials)
            let plan = try KeyRotationPlan(views: try clients.map { try $0.get("/cluster") })
            if !incomplete, let obstacle = plan.obstacle { throw AdminClient.Failure(description: obstacle) }
            let nodes = plan.nodes.map { (client: clients[$0.place], node: $0) }
            if plan.obstacle == nil {
                for (client, node) in nodes { try Self.remove(plan.leftovers(of: node), client) }
            }
            let key = try SealingKey.generate()
            guard let number = GossipKeyRing.key(hexadecimal: key)?.name else { return }
            for (client, _) in nodes { _ = try client.post("/cluster/keys", ["add": .string(key)]) }
            for (client, _) in nodes { _ = try client.post("/cluster/keys", ["use": .string(number)]) }
            for (client, _) in nodes {
                let names = try GossipKeyRing.names(in: try client.get("/cluster"))
                try Self.remove(names.filter { $0 != number }, client)
            }
            print("\(nodes.count) node\(nodes.count == 1 ? " now uses" : "s now use") key \(number) and no other.")
        }

        private static func remove(_ keys: [String], _ client: AdminClient) throws {
            for key in keys { _ = try client.post("/cluster/keys", ["remove": .string(key)]) }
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
