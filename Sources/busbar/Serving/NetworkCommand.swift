import AccessReview
import AdminAPI
import ArgumentParser
import Authorization
import EventModel
import NodeSettings
import NodeSupport

/// Granting and withdrawing is what these commands are for, so they print their plan, and ask only about access that they do not name.
struct NetworkCommand: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "network",
        abstract: "Grant private networks and CAs to accounts, and limit their public hosts.",
        subcommands: [Put.self, Remove.self, List.self]
    )

    struct Put: ScopedCommand {
        static let scope: CommandScope = .group
        static let needsAllCells: Bool = true
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "put",
            abstract: "Create an entry of the setting networks, or replace the parts of it that the options name.",
            discussion: scope.help(
                "It holds for API destinations, OAuth endpoints, identity providers and MQTT brokers, without a restart."
            )
        )

        @Argument(help: "A name for the entry, of letters, digits and hyphens.")
        var name: String

        @Option(help: "An account, a range like 7000xxxxxxxx, '*', an organization, or a path in it. Repeatable.")
        var to: [String] = []

        @Option(help: "A private network to grant, such as 10.20.0.0/16. Repeatable.")
        var network: [String] = []

        @Option(help: "A port or a range like 8000-8999 for which the entry holds; by default all. Repeatable.")
        var port: [String] = []

        @Option(help: "A PEM file with CAs that these accounts trust in addition to the node's. The cell keeps a copy.")
        var authorities: String?

        @Option(help: "Limit the accounts to this public host, such as example.com or '*.example.com'. Repeatable.")
        var publicHost: [String] = []

        @Flag(help: "Limit the accounts to the public hosts that other entries give them.")
        var noPublicHosts: Bool = false

        @Option(help: ArgumentHelp("Remove a part of the entry. Repeatable.", valueName: "part"))
        var without: [NetworkEntry.Part] = []

        @Flag(help: "Do not ask before a change that gives access which the options do not name.")
        var yes: Bool = false

        @OptionGroup var node: AdminOptions

        func validate() throws {
            try NetworkCommand.check(name)
            guard !noPublicHosts || publicHost.isEmpty else {
                throw ValidationError("Give either --public-host or --no-public-hosts.")
            }
        }

        /// The file may be a pipe, so it is read once for all cells.
        func run(in group: LocalGroup) async throws {
            let clients: [AdminClient] = try ConfigCommand.cells(changing: NetworkRule.section, in: group).map {
                try $0.client()
            }
            try await ConfigCommand.change(NetworkCommand.setting(name), to: value(at: clients), in: group, yes: true)
        }

        func run() async throws {
            let client: AdminClient = try node.client()
            try await ConfigCommand.change(NetworkCommand.setting(name), to: value(at: [client]), at: client, yes: true)
        }

        /// The entry after the change. Throws unless the change follows the rules of access in each cell.
        private func value(at clients: [AdminClient]) throws -> JSONValue {
            let present: [NetworkEntry?] = try clients.map { client in
                let settings: [SettingsView.Entry] = try client.call(\.settings, NetworkRule.section).settings
                return settings.first { $0.name == NetworkCommand.setting(name) }?.value.object.map(NetworkEntry.init)
            }
            let named: JSONObject = try namedFields()
            var entry: NetworkEntry = present.compactMap(\.self).first ?? NetworkEntry([:])
            for member in named.members { entry.fields[member.key] = member.value }
            for part in without {
                guard named[part.rawValue] == nil else {
                    throw ValidationError("\(part) cannot be both set and removed.")
                }
                entry.fields[part.rawValue] = nil
            }
            guard !entry.accounts.isEmpty else {
                throw ValidationError("Name the accounts or the organization with --to.")
            }
            guard [.networks, .trustedCAs, .publicHosts].contains(where: entry.has) else {
                throw ValidationError("Give --network, --authorities, --public-host or --no-public-hosts.")
            }
            // An invalid entry is refused before anybody is asked about it.
            _ = try SettingsReview(setting: NetworkCommand.setting(name), to: .object(entry.fields), at: clients)
            var reviewed: [NetworkEntry?] = []
            for former in present where !reviewed.contains(former) {
                let parts: [NetworkEntry.Part] = NetworkEntry.Part.allCases.filter { named[$0.rawValue] != nil }
                try Confirmation.review(
                    entry.change(from: former, named: name, setting: parts, removing: without),
                    yes: yes
                )
                reviewed.append(former)
            }
            return .object(entry.fields)
        }

        private func namedFields() throws -> JSONObject {
            let list: ([String]) -> JSONValue = { .array($0.map { .string($0) }) }
            var entry: JSONObject = [:]
            if !to.isEmpty { entry["accounts"] = list(to) }
            if !network.isEmpty { entry["networks"] = list(network) }
            if !port.isEmpty { entry["ports"] = list(port) }
            if !publicHost.isEmpty || noPublicHosts { entry["publicHosts"] = list(publicHost) }
            if let file: String = authorities {
                do {
                    entry["trustedCAs"] = .string(
                        try NetworkReader.certificates(in: try TextFile.read(file, limit: .document)).joined()
                    )
                } catch {
                    throw AdminClient.Failure(description: "--authorities \(file): \(error)")
                }
            }
            return entry
        }
    }

    struct Remove: ScopedCommand {
        static let scope: CommandScope = .group
        static let needsAllCells: Bool = true
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "remove",
            abstract: "Withdraw what an entry grants, and lift its limit.",
            discussion: scope.help("The connections that depend on it are closed, after the requests in flight.")
        )

        @Argument(help: "The name of the entry.")
        var name: String

        @OptionGroup var node: AdminOptions

        func validate() throws { try NetworkCommand.check(name) }

        func cells(in group: LocalGroup) throws -> [GroupCell] {
            try ConfigCommand.cells(changing: NetworkRule.section, in: group)
        }

        func run() async throws {
            let setting: String = NetworkCommand.setting(name)
            let client: AdminClient = try node.client()
            let review: SettingsReview = try SettingsReview(setting: setting, to: nil, at: [client])
            try review.confirm(yes: true)
            let view: SettingsChangeView = try review.store(nil, as: setting, at: client)
            print(view.changed.isEmpty ? "There is no \(setting); nothing is changed." : "\(setting) is removed.")
        }
    }

    struct List: ScopedCommand {
        static let scope: CommandScope = .group
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "list",
            abstract: "List the entries of the setting networks.",
            discussion: scope.help()
        )

        @Flag(help: "Print the response as JSON.")
        var json: Bool = false

        @OptionGroup var node: AdminOptions

        var groupOutput: GroupOutput { json ? .json : .text }

        func run() async throws {
            let view: SettingsView = try node.client().call(\.settings, NetworkRule.section)
            guard !json else { return print(JSONValue.object(view.json).text) }
            let header: [String] = ["NAME", "TO", "NETWORKS", "PORTS", "CAS", "PUBLIC HOSTS"]
            for line: String in TextTable.lines([header] + view.settings.map(Self.row)) { print(line) }
        }

        private static func row(_ setting: SettingsView.Entry) -> [String] {
            let entry: JSONObject = setting.value.object ?? [:]
            let texts: (String) -> String? = { entry[$0]?.array?.compactMap(\.string).joined(separator: ",") }
            let authorities: Int = entry["trustedCAs"]?.string?.ranges(of: "-----BEGIN CERTIFICATE-----").count ?? 0
            let hosts: String = texts("publicHosts").map { $0.isEmpty ? "none" : $0 } ?? "-"
            return [
                String(setting.name.dropFirst(NetworkRule.section.count + 1)), texts("accounts") ?? "-",
                texts("networks") ?? "-", texts("ports") ?? "all", authorities == 0 ? "-" : "\(authorities)", hosts,
            ]
        }
    }

    private static func setting(_ name: String) -> String { "\(NetworkRule.section).\(name)" }

    private static func check(_ name: String) throws {
        guard NetworkReader.isName(name) else { throw ValidationError("The name must be \(NetworkReader.nameForm).") }
    }
}

extension NetworkEntry.Part: ExpressibleByArgument {}
