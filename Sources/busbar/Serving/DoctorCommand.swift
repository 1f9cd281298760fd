import AdminAPI
import ArgumentParser
import EventModel
import NodeSupport

struct DoctorCommand: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "doctor",
        abstract: "Check a deployment, and print each problem with its remedy.",
        discussion: CommandScope.cell.help(
            """
            It examines every member of the node's cell, and what the cell sees of other cells and edges. It changes nothing. \
            The exit status is 1 if there is an error, and otherwise 0.
            """
        )
    )

    @OptionGroup var node: AdminOptions

    @Flag(help: "Print the result as JSON.")
    var json: Bool = false

    @Flag(help: "Exit with status 1 for warnings too.")
    var strict: Bool = false

    @Option(
        help: ArgumentHelp("Examine an edge that this cell has enrolled instead, over its uplink.", valueName: "name")
    )
    var edge: String?

    func validate() throws {
        guard let edge, NodeIdentity(authority: "example.com", cell: edge, node: edge) == nil else { return }
        throw ValidationError("--edge takes the name of an edge, as `busbar edge list` shows it")
    }

    func run() async throws {
        let client = try node.client()
        let diagnosis: Diagnosis
        do {
            diagnosis = try edge.map { try client.call(\.examineEdge, $0) } ?? client.call(\.doctor)
        } catch let failure as AdminClient.Failure where edge == nil {
            let remedy =
                client.isListening
                ? "Check the admin address. A node of an earlier version must be upgraded first."
                : "Start the node, or ask another member. `busbar config check FILE` and its log show why it does not start."
            diagnosis = Diagnosis(findings: [
                Finding(.error, "node", client.address, failure.description, remedy: remedy)
            ])
        }
        for line in json ? [JSONValue.object(diagnosis.json).text] : Self.lines(diagnosis) { print(line) }
        if diagnosis.findings.contains(where: { strict || $0.severity == .error }) { throw ExitCode(1) }
    }

    private static func lines(_ diagnosis: Diagnosis) -> [String] {
        var lines = diagnosis.findings.flatMap {
            ["\($0.severity.rawValue): \($0.subject): \($0.problem)", "  \($0.remedy)"]
        }
        for (title, names) in [("Examined", diagnosis.nodes), ("Checked from outside", diagnosis.remotes)]
        where !names.isEmpty {
            lines.append("\(title): \(names.joined(separator: ", "))")
        }
        if let time = diagnosis.rehearsal { lines.append("A rehearsal of the recovery last passed: \(time)") }
        let counts = [Finding.Severity.error, .warning].map { severity -> String in
            let count = diagnosis.findings.count { $0.severity == severity }
            return "\(count) \(severity.rawValue)\(count == 1 ? "" : "s")"
        }
        return lines + [diagnosis.findings.isEmpty ? "No problems found." : counts.joined(separator: ", ") + "."]
    }
}
