import AdminAPI
import Advice
import ArgumentParser
import EventModel
import NodeSupport
import Rollouts

struct FleetCommand: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "fleet",
        abstract: "Roll out templates of resources and link settings to edges.",
        subcommands: [Apply.self, Status.self, Show.self, Resume.self, Rollback.self, Remove.self]
    )

    struct Apply: ScopedCommand {
        static let scope: CommandScope = .firstCell
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "apply",
            abstract: "Show what a template changes, and roll it out.",
            discussion: scope.help(
                "The rollout begins with connected canaries, and goes on in growing waves, also if this command ends. "
                    + "The exit status is 1 if it stops at an error."
            )
        )

        @Argument(help: "The template, in YAML or JSON.")
        var file: String

        @Option(help: "KEY=VALUE[,KEY=VALUE]: the labels that an edge must all have.")
        var select: String

        @OptionGroup var pace: RolloutOptions
        @OptionGroup var consent: FleetConsent
        @OptionGroup var node: AdminOptions

        func run() async throws {
            let template: FleetTemplate
            do { template = try TemplateFile.read(file, warn: { FleetCommand.warn([$0]) }) } catch {
                throw AdminClient.Failure(description: "\(file): \(error)")
            }
            FleetCommand.warn(
                TemplateAdvice.onPolicies(of: template, vocabulary: PolicyCommand.vocabulary).map(\.description)
            )
            var input = try FleetInput.with { ($0.action, $0.template) = ("apply", template.json.text) }
            (input.select, input.canaries) = (select.split(separator: ",").map(String.init), pace.canaries)
            try await pace.start(input, of: template.name, consent, node.client())
        }
    }

    struct Rollback: ScopedCommand {
        static let scope: CommandScope = .firstCell
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "rollback",
            abstract: "Roll out the former content and selector of a template as a new revision.",
            discussion: scope.help("The former revision is the last earlier one whose rollout completed.")
        )

        @Argument(help: "The name of the template.")
        var name: String

        @OptionGroup var pace: RolloutOptions
        @OptionGroup var consent: FleetConsent
        @OptionGroup var node: AdminOptions

        func run() async throws {
            let input = try FleetInput.with { ($0.action, $0.name, $0.canaries) = ("rollback", name, pace.canaries) }
            try await pace.start(input, of: name, consent, node.client())
        }
    }

    struct Resume: ScopedCommand {
        static let scope: CommandScope = .firstCell
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "resume",
            abstract: "Continue a stopped rollout, despite the edges that have failed so far.",
            discussion: scope.help()
        )

        @Argument(help: "The name of the template.")
        var name: String

        @Flag(help: "Do not follow the rollout.")
        var noWait: Bool = false

        @OptionGroup var node: AdminOptions

        func run() async throws {
            let client = try node.client()
            try client.call(\.changeFleet, FleetInput.with { ($0.action, $0.name) = ("resume", name) })
            print("The rollout of \(name) goes on.")
            if !noWait { try await RolloutWatch(name: name, client: client).follow(nil) }
        }
    }

    struct Remove: ScopedCommand {
        static let scope: CommandScope = .firstCell
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "remove",
            abstract: "Forget a template.",
            discussion: scope.help("Its edges keep their resources, unless another template selects them.")
        )

        @Argument(help: "The name of the template.")
        var name: String

        @OptionGroup var consent: FleetConsent
        @OptionGroup var node: AdminOptions

        func run() async throws {
            let (client, input) = (try node.client(), try FleetInput.with { ($0.action, $0.name) = ("remove", name) })
            guard try consent.isGiven(to: client.call(\.previewFleet, input), "Remove \(name)?") else { return }
            try client.call(\.changeFleet, input)
            print("\(name) is removed.")
        }
    }

    struct Status: ScopedCommand {
        static let scope: CommandScope = .firstCell
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "status",
            abstract: "List the templates and their rollouts, or the edges of one.",
            discussion: scope.help()
        )

        @Argument(help: "The name of a template.")
        var name: String?

        @Flag(help: "Print everything as JSON.")
        var json: Bool = false

        @OptionGroup var node: AdminOptions

        func run() async throws {
            let client = try node.client()
            let view =
                try name.map { try client.call(\.fleetTemplate, FleetCommand.checked($0)) } ?? client.call(\.fleet)
            if json { return print(try JSONValue(parsing: view.jsonBytes).text) }
            if let problem = view.problem { StandardStreams.say("warning: \(problem)") }
            guard !view.templates.isEmpty else { return print("This cell has no templates.") }
            let rows = view.templates.map {
                [$0.name, "\($0.revision)", "\($0.priority)", $0.select.joined(separator: ","), $0.progress]
            }
            for line in TextTable.lines([["TEMPLATE", "REVISION", "PRIORITY", "SELECT", "ROLLOUT"]] + rows) {
                print(line)
            }
            for template in view.templates {
                if let error = template.error { print("\(template.name) has stopped at \(error)") }
            }
            guard name != nil else { return }
            let edges = view.templates.flatMap(\.edges).map { edge -> [String] in
                let letters: String? = edge.keptLetters.flatMap { $0 > 0 ? ShortText.count($0, "kept letter") : nil }
                let notes: [String] = [edge.error, letters].compactMap { $0 } + edge.kept.map { "kept \($0)" }
                return [
                    edge.name, edge.state.rawValue, edge.isConnected ? "connected" : "offline",
                    edge.revision.map { "\($0)" } ?? "-", edge.labels.joined(separator: ","),
                    notes.isEmpty ? "-" : notes.joined(separator: "; "),
                ]
            }
            print("")
            for line in TextTable.lines([["EDGE", "STATE", "LINK", "REVISION", "LABELS", "NOTES"]] + edges) {
                print(line)
            }
        }
    }

    struct Show: ScopedCommand {
        static let scope: CommandScope = .firstCell
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "show",
            abstract: "Print the latest revision of a template as JSON, which `apply` accepts.",
            discussion: scope.help()
        )

        @Argument(help: "The name of the template.")
        var name: String

        @OptionGroup var output: OnlyJSONOption
        @OptionGroup var node: AdminOptions

        func run() async throws {
            let view = try node.client().call(\.fleetTemplate, FleetCommand.checked(name))
            for content in view.templates.compactMap(\.content) { StandardStreams.printDocument(content) }
        }
    }

    static func warn(_ warnings: [String]?) {
        for warning in warnings ?? [] { StandardStreams.say("warning: \(warning)") }
    }

    /// The name becomes part of a path.
    private static func checked(_ name: String) throws -> String {
        guard !name.isEmpty, name.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "._-".contains($0)) })
        else { throw ValidationError("'\(name)' is no name of a template") }
        return name
    }
}
