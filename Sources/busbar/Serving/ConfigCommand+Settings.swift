import AdminAPI
import ArgumentParser
import EventModel
import NodeSettings
import NodeSupport

extension ConfigCommand {
    private static let applying: String = """
        The change is in force when the command returns. For a setting that a node reads only when it begins to serve, the \
        leader hands over, and a node without a standby begins anew while its clients wait. A single node also reloads its files. \
        If tenants would lose service or data, the command says so and asks first.
        """

    struct Get: ScopedCommand {
        static let scope: CommandScope = .group
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "get",
            abstract: "Show the shared settings that are set.",
            discussion: scope.help(
                "For one setting, it prints only the value, or nothing if the default applies."
            )
        )

        @Argument(help: "A setting such as limits.rulesPerBus, or a section such as quotas; by default all.")
        var name: String = ""

        @Flag(help: "Print the response as JSON.")
        var json: Bool = false

        @OptionGroup var node: AdminOptions

        func validate() throws {
            guard name.wholeMatch(of: #/[A-Za-z0-9.-]*/#) != nil else {
                throw ValidationError("The name of a setting looks like limits.rulesPerBus.")
            }
        }

        var groupOutput: GroupOutput { json ? .json : .text }

        /// Cells that agree print as one does, so that a script can read a value.
        func run(in group: LocalGroup) async throws {
            let answers: GroupAnswers<JSONObject> = group.ask { try $0.client().call(\.settings, name).json }
            guard !json, answers.failed.isEmpty, answers.found.allSatisfy({ $0.value == answers.found[0].value }) else {
                return try await run(on: group.cells, of: group)
            }
            CommandScope.announce("cells \(group.names.joined(separator: ", ")), which agree")
            try await run(on: group.cells[0])
        }

        func run() async throws {
            let view: SettingsView = try node.client().call(\.settings, name)
            guard !json else { return print(JSONValue.object(view.json).text) }
            for setting in view.settings {
                print((setting.name == name ? "" : "\(setting.name): ") + SettingText.show(setting.value))
            }
            if view.settings.isEmpty { StandardStreams.say("Not set, so the default applies.") }
            for pending in view.pending where name.isEmpty || pending.isWithin(name) || name.isWithin(pending) {
                StandardStreams.say("\(pending) is in force only after a hand-over or a restart.")
            }
        }
    }

    struct Assign: ScopedCommand {
        static let scope: CommandScope = .group
        static let needsAllCells: Bool = true
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "set",
            abstract: "Change a shared setting, without editing a file.",
            discussion: scope.help(applying)
        )

        @Argument(help: "The setting, such as quotas.queues.")
        var name: String

        @Argument(help: "Its value in YAML or JSON, such as 100 or '[us-east-1]'. A list is replaced as a whole.")
        var value: String

        @Flag(help: "Do not ask before a change that causes an outage or a loss.")
        var yes: Bool = false

        @Flag(help: "Print the response as JSON.")
        var json: Bool = false

        @OptionGroup var node: AdminOptions

        func run(in group: LocalGroup) async throws {
            try await ConfigCommand.change(name, to: SettingText.parse(value), in: group, yes: yes, json: json)
        }

        func run() async throws {
            try await ConfigCommand.change(name, to: SettingText.parse(value), at: node.client(), yes: yes, json: json)
        }
    }

    struct Unset: ScopedCommand {
        static let scope: CommandScope = .group
        static let needsAllCells: Bool = true
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "unset",
            abstract: "Return a shared setting to its default, even if a file has it.",
            discussion: scope.help(applying)
        )

        @Argument(help: "The setting, such as quotas.queues.")
        var name: String

        @Flag(help: "Do not ask before a change that causes an outage or a loss.")
        var yes: Bool = false

        @Flag(help: "Print the response as JSON.")
        var json: Bool = false

        @OptionGroup var node: AdminOptions

        func run(in group: LocalGroup) async throws {
            try await ConfigCommand.change(name, to: nil, in: group, yes: yes, json: json)
        }

        func run() async throws {
            try await ConfigCommand.change(name, to: nil, at: node.client(), yes: yes, json: json)
        }
    }

    struct History: ScopedCommand {
        static let scope: CommandScope = .group
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "history",
            abstract: "List the last changes of shared settings and identities, with who made them and when.",
            discussion: scope.help()
        )

        @Argument(help: "Only the changes of this setting or section, or of this account, user, role or access key.")
        var name: String?

        @Flag(help: "Print the response as JSON.")
        var json: Bool = false

        @OptionGroup var node: AdminOptions

        var groupOutput: GroupOutput { json ? .json : .text }

        func run() async throws {
            var view: SettingsHistoryView = try node.client().call(\.settingsHistory)
            if let name { view.changes.removeAll { !Self.matches($0.name, name) } }
            guard !json else { return print(JSONValue.object(view.json).text) }
            for change in view.changes {
                print(
                    "\(change.time)  \(change.author)  \(change.name): \(Self.show(change.before)) -> \(Self.show(change.after))"
                )
            }
            if view.changes.isEmpty { StandardStreams.say("No change is recorded.") }
        }

        /// The name of an identity is a phrase, such as `user ann of account 111122223333`.
        private static func matches(_ subject: String, _ wanted: String) -> Bool {
            subject.isWithin(wanted) || wanted.isWithin(subject) || " \(subject) ".contains(" \(wanted) ")
        }

        private static func show(_ text: String?) -> String {
            guard let text else { return "(not set)" }
            // A long value is cut off, and is no JSON then.
            do { return SettingText.show(try JSONValue(parsing: text)) } catch { return text }
        }
    }

    /// Sets a setting in one cell, or unsets it for a value of nil.
    static func change(_ name: String, to value: JSONValue?, at client: AdminClient, yes: Bool, json: Bool = false)
        async throws
    {
        let review: SettingsReview = try SettingsReview(setting: name, to: value, at: [client])
        try review.confirm(yes: yes)
        try await finish(try review.store(value, as: name, at: client), name, client, json: json)
        if let value { try NetworkCommand.advise(on: name, value) { [client] } }
    }

    /// The same in all cells of a group.
    static func change(_ name: String, to value: JSONValue?, in group: LocalGroup, yes: Bool, json: Bool = false)
        async throws
    {
        let clients: [AdminClient] = try cells(changing: name, in: group).map { try $0.client() }
        let review: SettingsReview = try SettingsReview(setting: name, to: value, at: clients)
        try review.confirm(yes: yes)
        try await group.each(output: json ? .json : .text) { cell in
            let client: AdminClient = try cell.client()
            try await finish(try review.store(value, as: name, at: client), name, client, json: json)
        }
        if let value { try NetworkCommand.advise(on: name, value) { clients } }
    }

    /// All cells of a group, if all can take a change now. Otherwise they would drift apart.
    static func cells(changing name: String, in group: LocalGroup) throws -> [GroupCell] {
        guard name != "offsite", name != "offsite.url" else {
            throw group.choice("Each cell has its own backup, which `busbar backup enable` and `disable` set for all")
        }
        try group.ask { try $0.client().call(\.settings, "") }.requireAll()
        return group.cells
    }

    /// Waits until the node uses a stored change.
    private static func finish(_ view: SettingsChangeView, _ name: String, _ client: AdminClient, json: Bool)
        async throws
    {
        for warning in view.warnings { StandardStreams.say("warning: \(warning)") }
        guard !view.pending.isEmpty else {
            let line: String =
                view.changed.isEmpty ? "\(name) has this value already." : "\(name) is changed, and in force."
            return CommandOutput.show(view.json, as: [line], isJSON: json)
        }
        StandardStreams.say("\(name) is stored. The node hands over or begins anew to use it.")
        let deadline: ContinuousClock.Instant = .now + .seconds(300)
        while try client.ifAvailable(\.settings, name)?.pending.contains(where: view.pending.contains) != false {
            guard .now < deadline else {
                throw AdminClient.Failure(
                    description:
                        "\(name) is stored, but no node serves with it yet: run `busbar doctor`, and this command again."
                )
            }
            try await Task.sleep(for: .milliseconds(200))
        }
        var done: SettingsChangeView = view
        done.pending = []
        CommandOutput.show(done.json, as: ["\(name) is changed, and in force."], isJSON: json)
    }
}
