import Membership
import Trust

extension GroupKeeper {
    /// What `busbar doctor` says about the record of the group, in a cell with this name.
    package func findings(of cell: String) -> [Finding] {
        var findings: [Finding] = lagging.map {
            let problem: String = "the cell lacks the present record of the group and its edges: \($0.problem)"
            return Finding(.warning, "group", $0.cell.cell, problem, remedy: "Upgrade all its members, or repair it.")
        }
        if let problem = relay.writeFailure ?? publishingProblem ?? relay.refusal {
            let remedy: String = "Upgrade all members of the cell, and check its disk, its clock and the node CA."
            findings.append(
                Finding(.warning, "group", cell, "the record of the group is not current: \(problem)", remedy: remedy)
            )
        }
        if record?.state(of: cell) == .leaving {
            let remedy: String = "Repeat `busbar cell retire \(cell)`, or keep the cell with `busbar cluster grow`."
            findings.append(Finding(.warning, "group", cell, "the removal of the cell is unfinished", remedy: remedy))
        }
        return findings
    }
}
