import AdminAPI
import ArgumentParser
import NodeSupport
import Rollouts

extension EdgeCommand {
    struct Label: ScopedCommand {
        static let scope: CommandScope = .firstCell
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "label",
            abstract: "Change or print the labels by which templates select an edge.",
            discussion: scope.help("The edge gets the template that selects it at once.")
        )

        @Argument(help: "The name of the edge.")
        var name: String

        @Argument(help: "KEY=VALUE sets a label, and KEY- removes it.")
        var labels: [String] = []

        @Flag(help: "Print the result as a JSON object.")
        var json: Bool = false

        @Flag(help: "Do not ask if the edge's template then gives further access.")
        var yes: Bool = false

        @OptionGroup var node: AdminOptions

        func run() async throws {
            let input = try EdgeLabelsInput.with { ($0.name, $0.labels) = (name, labels) }
            try input.send(to: node.client(), yes: yes).show(isJSON: json)
        }
    }

    struct SetVariables: ScopedCommand {
        static let scope: CommandScope = .firstCell
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "set",
            abstract: "Change or print the variables of an edge, which replace the defaults of its template.",
            discussion: scope.help("The edge gets the new values at once. Variables are not for secrets.")
        )

        @Argument(help: "The name of the edge.")
        var name: String

        @Argument(help: "KEY=VALUE sets a variable, and KEY- removes it.")
        var variables: [String] = []

        @Flag(help: "Print the result as a JSON object.")
        var json: Bool = false

        @Flag(help: "Do not ask if the edge's template then gives further access.")
        var yes: Bool = false

        @OptionGroup var node: AdminOptions

        func run() async throws {
            let input = try EdgeLabelsInput.with { ($0.name, $0.variables) = (name, variables) }
            try input.send(to: node.client(), yes: yes).show(isJSON: json)
        }
    }
}

/// The labels and variables of `edge invite`.
struct InvitedLabels: ParsableArguments {
    @Option(
        parsing: .singleValue,
        help: "KEY=VALUE, a label by which templates select the edge; repeat it for several."
    )
    var label: [String] = []

    @Option(name: .customLong("var"), parsing: .singleValue, help: "KEY=VALUE, a variable of the edge; repeatable.")
    var variables: [String] = []

    func validate() throws {
        for texts in [label, variables] {
            do { _ = try FleetPairs.parse(texts, mayRemove: false) } catch { throw ValidationError("\(error)") }
        }
    }

    /// Call it before the token is printed, so that the edge cannot connect without them.
    func store(for name: String, _ client: AdminClient) throws {
        guard !label.isEmpty || !variables.isEmpty else { return }
        var input = try EdgeLabelsInput.with { ($0.name, $0.invited) = (name, true) }
        (input.labels, input.variables) = (label, variables)
        FleetCommand.warn(try client.call(\.labelEdge, input).warnings)
    }
}

extension EdgeLabelsInput {
    /// Makes the change, after consent if it gives access on the edge.
    fileprivate func send(to client: AdminClient, yes: Bool) throws -> EdgeLabelsView {
        do { return try client.call(\.labelEdge, self) } catch let refusal as AdminClient.Unconfirmed {
            try Confirmation.review(gains: refusal.description.split(separator: "\n").map(String.init), yes: yes)
            var agreed: EdgeLabelsInput = self
            agreed.confirmed = true
            return try client.call(\.labelEdge, agreed)
        }
    }
}

extension EdgeLabelsView {
    fileprivate func show(isJSON: Bool) {
        let lines = [("labels", labels), ("variables", variables), ("template", [template].compactMap { $0 })]
        let text: [String] = lines.map { "\($0): \($1.isEmpty ? "none" : $1.joined(separator: " "))" }
        CommandOutput.show(json, as: text, isJSON: isJSON)
        FleetCommand.warn(warnings)
    }
}
