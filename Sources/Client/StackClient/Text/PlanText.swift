import Stacks

/// A plan as people read it.
enum PlanText {
    private static let actions: [StackChange.Action] = [.create, .update, .replace, .delete, .retain, .forget]

    /// `place` names the account and the region.
    static func lines(_ plan: StackPlan, in place: String, table: ([[String]]) -> [String]) -> [String] {
        var lines: [String] = ["Stack \(plan.name)\(plan.isNew ? " (new)" : "") in \(place)"]
        let rows: [[String]] = plan.changes.map { [$0.action.rawValue, $0.logicalID, $0.type, $0.name ?? ""] }
        for (change, row) in zip(plan.changes, table(rows)) {
            lines.append("  \(row)")
            lines += details(of: change).map { "      \($0)" }
        }
        lines += plan.leftDrift.map {
            "Drift: \($0.logicalID) was changed outside the stack, and stays so: \($0.properties.joined(separator: ", ")). "
                + "--accept-risks repairs it."
        }
        return lines + plan.notes.map { "Note: \($0)" } + plan.risks.map { "Risk: \($0)" } + [summary(of: plan)]
    }

    /// Why the plan needs `--delete-data`: one line for each resource.
    static func losses(in plan: StackPlan) -> [String] {
        plan.changes.compactMap { (change: StackChange) -> String? in
            // The name in a replacement is that of the new resource.
            let subject: String = change.action == .replace ? "the former \(change.type)" : change.name ?? change.type
            return change.contents.map { "\(change.logicalID) (\(subject)): \($0)" }
        }
    }

    /// The resources that need consent.
    static func removals(in plan: StackPlan) -> [String] {
        plan.changes.filter { $0.action == .delete || $0.action == .replace || $0.contents != nil || $0.removesDeny }
            .map {
                "\($0.action.rawValue) \($0.logicalID)"
            }
    }

    private static func details(of change: StackChange) -> [String] {
        var details: [String] = change.reasons
        if !change.drift.isEmpty {
            details.append("changed outside the stack: \(change.drift.joined(separator: ", "))")
        }
        if let contents = change.contents { details.append("destroys data: \(contents)") }
        return details
    }

    private static func summary(of plan: StackPlan) -> String {
        if plan.isEmpty { return "No changes." }
        if plan.changes.isEmpty {
            return plan.isDeletion ? "Plan: remove the stack's record." : "Plan: only the stack's record changes."
        }
        var parts: [String] = []
        for action in actions {
            let count: Int = plan.changes.count { $0.action == action }
            if count > 0 { parts.append("\(count) to \(action.rawValue)") }
        }
        if plan.unchangedCount > 0 { parts.append("\(plan.unchangedCount) unchanged") }
        return "Plan: \(parts.joined(separator: ", "))."
    }
}
