import AdminAPI
import ArgumentParser
import EventModel
import NodeCluster
import NodeSupport

struct ClusterCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cluster",
        abstract: "Inspect gossip membership, rotate its keys, and balance the load.",
        subcommands: [
            Members.self, Watch.self, Leave.self, Keys.self, BalanceCommand.self, GrowCommand.self,
            UpdatePodsCommand.self,
        ]
    )

    struct Members: ScopedCommand {
        static let scope: CommandScope = .firstCell
        static let configuration = CommandConfiguration(
            commandName: "members",
            abstract: "List the nodes that a node knows, with their state, address and accounts.",
            discussion: scope.help()
        )

        @OptionGroup var node: AdminOptions

        @Flag(help: "Print everything as JSON.")
        var json = false

        func cells(in group: LocalGroup) throws -> [GroupCell] {
            [try group.anyCell()]
        }

        func run() async throws {
            let view = try node.client().call(\.cluster)
            guard !json else { return print(JSONValue.object(view.json).text) }
            for line in Self.table(view) + Self.uplinks(view) + Self.unknownKeys(view) { print(line) }
        }

        /// Members and edges as a table with aligned columns.
        static func table(_ view: ClusterView) -> [String] {
            let (members, edges) = (view.members, view.edges ?? [])
            guard !members.isEmpty else { return [reasonForNoMembers(view)] + uplinksOfEdges(view) }
            var rows = [["NODE", "STATE", "SINCE", "PEERS", "ACCOUNTS"]]
            rows += members.map { row($0, since: $0.since ?? "", peers: $0.peer ?? "") }
            rows += edges.map { edge in
                let sponsors = (edge.sponsors ?? []).compactMap { $0.split(separator: "/").last }
                return row(edge, since: "-", peers: sponsors.isEmpty ? "-" : "via " + sponsors.joined(separator: ", "))
            }
            if (members + edges).contains(where: { $0.clockAheadSeconds != nil }) {
                for (place, clock) in (["CLOCK"] + (members + edges).map(clock)).enumerated() {
                    rows[place].insert(clock, at: 3)
                }
            }
            let counts = [("member", members.count), ("edge", edges.count)].filter { $0.1 > 0 }
            return TextTable.lines(rows) + [counts.map { "\($1) \($0)\($1 == 1 ? "" : "s")" }.joined(separator: ", ")]
        }

        private static func reasonForNoMembers(_ view: ClusterView) -> String {
            view.role == "edge"
                ? "This node is an edge and hears nothing of gossip: ask a node that it dials (`uplink.seeds`)."
                : "This node takes no part in gossip: its configuration has no `gossip`."
        }

        /// The uplinks of an edge, one per line.
        static func uplinks(_ view: ClusterView) -> [String] {
            (view.dialled ?? []).map { uplink in
                let state = uplink.isUp ? "up\(silence(uplink.silentSeconds))" : "down"
                let node = uplink.node.map { ", \(withoutScheme($0))" } ?? ""
                let count = uplink.accountCount
                let accounts = count > 0 ? ", hosts \(count) account\(count == 1 ? "" : "s")" : ""
                return "Uplink to \(uplink.address): \(state)\(node)\(accounts)"
            }
        }

        /// The uplinks of edges to a node that takes no part in gossip, one per line.
        private static func uplinksOfEdges(_ view: ClusterView) -> [String] {
            view.uplinks.map { "Uplink from \(withoutScheme($0.node)): up\(silence($0))" }
        }

        private static func silence(_ seconds: Int?) -> String { seconds.map { ", silent for \($0) s" } ?? "" }

        /// Tells of a node that does not answer, or that is away, and of the events that wait for it.
        private static func silence(_ node: ClusterView.Node) -> String {
            var text = silence(node.silentSeconds)
            let waiting = node.waitingEvents ?? 0
            if waiting > 0, node.silentSeconds != nil || node.state == "away" {
                text += ", \(grouped(waiting)) event\(waiting == 1 ? " waits" : "s wait")"
            }
            return text
        }

        /// A number with a comma between each three digits.
        static func grouped(_ number: Int) -> String {
            let digits = Array(String(number))
            let groups = stride(from: digits.count, to: 0, by: -3).map { String(digits[max(0, $0 - 3)..<$0]) }
            return groups.reversed().joined(separator: ",")
        }

        /// How far a clock is ahead of most nodes' clocks.
        private static func clock(_ node: ClusterView.Node) -> String {
            guard case .number(let seconds)? = node.clockAheadSeconds else { return "-" }
            let sign = seconds.hasPrefix("-") ? "" : "+"
            return "\(sign)\(seconds) s\(node.isClockWrong == true ? ", wrong" : "")"
        }

        /// Where datagrams come from that the node cannot read.
        static func unknownKeys(_ view: ClusterView) -> [String] {
            (view.unknownKeys ?? []).map { source in
                let node = source.node.map { " (\(withoutScheme($0)))" } ?? ""
                return "Gossip from \(source.address)\(node) cannot be read: it is sealed with key "
                    + "\(source.key), which this node's key ring does not have."
            }
        }

        private static func withoutScheme(_ uri: String) -> String {
            uri.hasPrefix("spiffe://") ? String(uri.dropFirst("spiffe://".count)) : uri
        }

        private static func row(_ node: ClusterView.Node, since: String, peers: String) -> [String] {
            var accounts = node.accounts
            let others = (node.accountCount ?? 0) - accounts.count
            if others > 0 { accounts.append("and \(others) more") }
            return [
                withoutScheme(node.node), (node.state ?? "") + silence(node), since, peers,
                accounts.isEmpty ? "-" : accounts.joined(separator: " "),
            ]
        }
    }

    struct Watch: ScopedCommand {
        static let scope: CommandScope = .firstCell
        static let configuration = CommandConfiguration(
            commandName: "watch",
            abstract: "Follow membership changes until Ctrl-C.",
            discussion: scope.help()
        )

        @OptionGroup var node: AdminOptions

        @Flag(help: "Print recent changes and exit.")
        var once = false

        @Flag(help: "Print one JSON object for each change.")
        var json: Bool = false

        func cells(in group: LocalGroup) throws -> [GroupCell] {
            [try group.anyCell()]
        }

        func run() async throws {
            var last = 0
            while true {
                let answer = try node.client().call(\.changes, ChangesInput(after: last))
                for event in answer.events {
                    CommandOutput.show(event.json, as: ["\(event.time)  \(event.text)"], isJSON: json)
                }
                // The numbers start again when the node was restarted.
                last = answer.last < last ? 0 : answer.last
                guard StandardStreams.flush(), !once else { return }
                try await Task.sleep(for: .seconds(1))
            }
        }
    }

    struct Leave: ScopedCommand {
        static let scope: CommandScope = .cell
        static let configuration = CommandConfiguration(
            commandName: "leave",
            abstract: "Make a node leave gossip.",
            discussion: scope.help(
                "It keeps serving its API, and rejoins at its next start. A stopping node also leaves."
            )
        )

        @OptionGroup var node: AdminOptions

        func run() async throws {
            try node.client().call(\.leave, .with { _ in })
            print("The node has left.")
        }
    }
}
