import ArgumentParser
import EventModel
import NodeSettings

struct ClusterCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cluster",
        abstract: "Inspect gossip membership, rotate its keys, and balance the load.",
        subcommands: [Members.self, Watch.self, Leave.self, Keys.self, BalanceCommand.self]
    )

    struct Members: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "members",
            abstract: "List the nodes that a node knows, with their state, address and accounts.",
            discussion: CommandScope.cell.help()
        )

        @OptionGroup var node: AdminOptions

        @Flag(help: "Print everything as JSON.")
        var json = false

        func run() async throws {
            let view = try node.client().get("/cluster")
            guard !json else { return print(JSONValue.object(view).text) }
            for line in Self.table(view) + Self.uplinks(view) + Self.unknownKeys(view) { print(line) }
        }

        /// Members and edges as a table with aligned columns.
        static func table(_ view: JSONObject) -> [String] {
            let members = (view["members"]?.array ?? []).compactMap(\.object)
            let edges = (view["edges"]?.array ?? []).compactMap(\.object)
            guard !members.isEmpty else { return [reasonForNoMembers(view)] + uplinksOfEdges(view) }
            var rows = [["NODE", "STATE", "SINCE", "PEERS", "ACCOUNTS"]]
            rows += members.map { row($0, since: $0["since"]?.string ?? "", peers: $0["peer"]?.string ?? "") }
            rows += edges.map { edge in
                let sponsors = (edge["sponsors"]?.array ?? []).compactMap { $0.string?.split(separator: "/").last }
                return row(edge, since: "-", peers: sponsors.isEmpty ? "-" : "via " + sponsors.joined(separator: ", "))
            }
            if (members + edges).contains(where: { $0["clockAheadSeconds"] != nil }) {
                for (place, clock) in (["CLOCK"] + (members + edges).map(clock)).enumerated() {
                    rows[place].insert(clock, at: 3)
                }
            }
            let counts = [("member", members.count), ("edge", edges.count)].filter { $0.1 > 0 }
            return TextTable.lines(rows) + [counts.map { "\($1) \($0)\($1 == 1 ? "" : "s")" }.joined(separator: ", ")]
        }

        private static func reasonForNoMembers(_ view: JSONObject) -> String {
            view["role"]?.string == "edge"
                ? "This node is an edge and hears nothing of gossip: ask a node that it dials (`uplink.seeds`)."
                : "This node takes no part in gossip: its configuration has no `gossip`."
        }

        /// The uplinks of an edge, one per line.
        static func uplinks(_ view: JSONObject) -> [String] {
            (view["dialled"]?.array ?? []).compactMap(\.object).map { uplink in
                let state = uplink["isUp"]?.bool == true ? "up\(silence(uplink))" : "down"
                let node = uplink["node"]?.string.map { ", \(withoutScheme($0))" } ?? ""
                let count = uplink["accountCount"]?.integer ?? 0
                let accounts = count > 0 ? ", hosts \(count) account\(count == 1 ? "" : "s")" : ""
                return "Uplink to \(uplink["address"]?.string ?? ""): \(state)\(node)\(accounts)"
            }
        }

        /// The uplinks of edges to a node that takes no part in gossip, one per line.
        private static func uplinksOfEdges(_ view: JSONObject) -> [String] {
            (view["uplinks"]?.array ?? []).compactMap(\.object).map { uplink in
                "Uplink from \(withoutScheme(uplink["node"]?.string ?? "")): up\(silence(uplink))"
            }
        }

        /// Tells of a node that does not answer, or that is away, and of the events that wait for it.
        private static func silence(_ node: JSONObject) -> String {
            let seconds = node["silentSeconds"]?.integer
            var text = seconds.map { ", silent for \($0) s" } ?? ""
            let waiting = node["waitingEvents"]?.integer ?? 0
            if waiting > 0, seconds != nil || node["state"]?.string == "away" {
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
        private static func clock(_ node: JSONObject) -> String {
            guard case .number(let seconds)? = node["clockAheadSeconds"] else { return "-" }
            let sign = seconds.hasPrefix("-") ? "" : "+"
            return "\(sign)\(seconds) s\(node["isClockWrong"]?.bool == true ? ", wrong" : "")"
        }

        /// Where datagrams come from that the node cannot read.
        static func unknownKeys(_ view: JSONObject) -> [String] {
            (view["unknownKeys"]?.array ?? []).compactMap(\.object).map { source in
                let node = source["node"]?.string.map { " (\(withoutScheme($0)))" } ?? ""
                return "Gossip from \(source["address"]?.string ?? "")\(node) cannot be read: it is sealed with key "
                    + "\(source["key"]?.string ?? ""), which this node's key ring does not have."
            }
        }

        private static func withoutScheme(_ uri: String) -> String {
            uri.hasPrefix("spiffe://") ? String(uri.dropFirst("spiffe://".count)) : uri
        }

        private static func row(_ node: JSONObject, since: String, peers: String) -> [String] {
            var accounts = (node["accounts"]?.array ?? []).compactMap(\.string)
            let others = (node["accountCount"]?.integer ?? 0) - accounts.count
            if others > 0 { accounts.append("and \(others) more") }
            return [
                withoutScheme(node["node"]?.string ?? ""), (node["state"]?.string ?? "") + silence(node), since, peers,
                accounts.isEmpty ? "-" : accounts.joined(separator: " "),
            ]
        }
    }

    struct Watch: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "watch",
            abstract: "Follow membership changes until Ctrl-C.",
            discussion: CommandScope.cell.help()
        )

        @OptionGroup var node: AdminOptions

        @Flag(help: "Print recent changes and exit.")
        var once = false

        func run() async throws {
            var last = 0
            while true {
                let answer = try node.client().get("/cluster/events?after=\(last)")
                for event in (answer["events"]?.array ?? []).compactMap(\.object) {
                    print("\(event["time"]?.string ?? "")  \(event["text"]?.string ?? "")")
                }
                let next = answer["last"]?.integer ?? last
                // The numbers start again when the node was restarted.
                last = next < last ? 0 : next
                guard StandardStreams.flush(), !once else { return }
                try await Task.sleep(for: .seconds(1))
            }
        }
    }

    struct Leave: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "leave",
            abstract: "Make a node leave gossip.",
            discussion: CommandScope.cell.help(
                "It keeps serving its API, and rejoins at its next start. A stopping node also leaves."
            )
        )

        @OptionGroup var node: AdminOptions

        func run() async throws {
            _ = try node.client().post("/cluster/leave")
            print("The node has left.")
        }
    }
}
