import Accounting

/// Finds a node that is short of memory, or has been.
package enum MemoryCheck {
    package static func findings(_ memory: MemoryLedger, brake: MemoryBrake?, node: String) -> [Finding] {
        let remedy = "Give the node more memory, or move accounts. `busbar top` shows the memory of each account."
        var findings: [Finding] = []
        if let brake, brake.engagements > 0 {
            let figures = "it uses \(brake.usedBytes >> 20) MB of \(brake.limitBytes >> 20) MB"
            let problem =
                brake.isEngaged
                ? "it refuses new work: \(figures)"
                : "times that it was short of memory since its start: \(brake.engagements); \(figures)"
            findings.append(Finding(brake.isEngaged ? .error : .warning, "memory", node, problem, remedy: remedy))
        }
        let (used, limit) = (memory.bytes(for: .resources), memory.limits[.resources])
        if used > limit / 10 * 9 {
            let problem =
                "the resources of its accounts take \(used >> 20) MB, and cannot grow beyond \(limit >> 20) MB"
            findings.append(Finding(.warning, "memory", node, problem, remedy: remedy))
        }
        return findings
    }
}
