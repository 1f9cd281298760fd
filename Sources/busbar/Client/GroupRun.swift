import ArgumentParser
import EventModel
import NodeSettings

/// How the outputs of several cells are joined.
enum GroupOutput {
    /// Each under a heading.
    case text
    /// One after the other, because the lines speak for themselves.
    case lines
    /// Each cell prints one JSON value, and these become `{"cells": [{"cell", "status", "result", "error"}]}`.
    case json
}

/// How a command has ended in one cell.
private struct CellOutcome {
    let cell: String
    var status: Int32 = 0
    var error: String = ""
    var printed: String = ""

    func json() throws -> JSONValue {
        var object: JSONObject = ["cell": .string(cell), "status": .integer(Int(status))]
        object["result"] = printed.isEmpty ? nil : try JSONValue(parsing: printed)
        object["error"] = error.isEmpty ? nil : JSONValue.string(error)
        return .object(object)
    }
}

extension LocalGroup {
    /// Runs a part of a command for each cell, by default of the whole group. A failure does not keep it from the other cells,
    /// and the highest exit status is thrown at the end.
    func each(_ chosen: [GroupCell]? = nil, output: GroupOutput = .text, _ body: (GroupCell) async throws -> Void)
        async throws
    {
        let order: [String] = chosen?.map(\.name) ?? names
        CommandScope.announce("cells \(order.joined(separator: ", "))")
        var outcomes: [CellOutcome] = []
        for name in order {
            if output == .text {
                if !outcomes.isEmpty { print() }
                print("Cell \(name):")
            }
            _ = StandardStreams.flush()
            let kept: PrintedText? = output == .json ? PrintedText() : nil
            var outcome: CellOutcome = CellOutcome(cell: name)
            do {
                try await PrintedText.$current.withValue(kept) { try await body(try cell(named: name)) }
            } catch {
                // A mistake in the command line would be the same everywhere.
                if outcomes.isEmpty, error is ValidationError || error is Confirmation.Declined { throw error }
                if error is Confirmation.Declined {
                    let left: String = order.dropFirst(outcomes.count).joined(separator: ", ")
                    throw AdminClient.Failure(description: "nothing was changed in \(left)")
                }
                outcome.status = AdminOptions.exitCode(for: error).rawValue
                outcome.error = AdminOptions.message(for: error)
                _ = StandardStreams.flush()
                Self.report(error, as: outcome)
            }
            outcome.printed = kept?.text ?? ""
            outcomes.append(outcome)
        }
        if output == .json { print(JSONValue.object(["cells": .array(try outcomes.map { try $0.json() })]).text) }
        let failed: [CellOutcome] = outcomes.filter { $0.status != 0 }
        guard let status = failed.map(\.status).max() else { return }
        _ = StandardStreams.flush()
        let cells: String = failed.map(\.cell).joined(separator: ", ")
        StandardStreams.say("Not successful in \(cells). With --config, the command acts on one cell.")
        throw ExitCode(status)
    }

    private static func report(_ error: any Error, as outcome: CellOutcome) {
        guard !outcome.error.isEmpty else { return }
        let text: String = "Error: cell \(outcome.cell): \(TerminalText.shown(error, message: outcome.error))"
        for line in TerminalText.lines(text) { StandardStreams.say(line) }
    }
}
