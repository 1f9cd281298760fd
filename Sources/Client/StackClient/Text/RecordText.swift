import EventModel
import StackTemplates
import Stacks

/// Deployed stacks as people read them.
enum RecordText {
    static func rows(_ stacks: [StackSummary]) -> [[String]] {
        let rows: [[String]] = stacks.map {
            [$0.name, $0.status.rawValue, "\($0.resourceCount)", time($0.updatedAt) ?? "-", $0.holder ?? "-"]
        }
        return [["NAME", "STATUS", "RESOURCES", "UPDATED", "LOCKED BY"]] + rows
    }

    static func lines(_ stack: StackDescription, table: ([[String]]) -> [String]) -> [String] {
        let summary: StackSummary = stack.summary
        var facts: [[String]] = [["Name:", summary.name], ["ID:", stack.id], ["Status:", summary.status.rawValue]]
        if let updated = time(summary.updatedAt) { facts.append(["Updated:", updated]) }
        if let holder = summary.holder { facts.append(["Locked by:", holder]) }
        if let failure = stack.failure { facts.append(["Failure:", failure]) }
        var lines: [String] = table(facts)
        lines += section("Parameters", table(stack.parameters.map { [$0.name, $0.text] }))
        lines += section("Tags", table(stack.tags.map { [$0.key, $0.value] }))
        lines += section(
            "Resources",
            table(stack.resources.map { [$0.logicalID, $0.type, $0.state, $0.reference ?? ""] })
        )
        return lines + Self.lines(stack.outputs, table: table)
    }

    static func lines(_ outputs: [StackOutput], table: ([[String]]) -> [String]) -> [String] {
        let rows: [[String]] = outputs.map { (output: StackOutput) -> [String] in
            let export: String = output.exportName.map { " (exported as \($0))" } ?? ""
            return [output.name, (output.value ?? "(not known yet)") + export]
        }
        return section("Outputs", table(rows))
    }

    /// Nil also for a time that no node would give.
    static func time(_ seconds: Double?) -> String? {
        guard let seconds, (0..<1e11).contains(seconds) else { return nil }
        return CivilTime(seconds: Int(seconds)).iso8601
    }

    private static func section(_ title: String, _ lines: [String]) -> [String] {
        lines.isEmpty ? [] : ["\(title):"] + lines.map { "  \($0)" }
    }
}
