import EventPattern
import SansIO

/// Why a rule's pattern matches an event or not, in a bounded size.
struct RuleComparison {
    let pattern: Pattern
    let matches: Bool
    /// For each of the first branches, the field that the event does not satisfy.
    private(set) var failures: [PatternExplanation.Failure] = []
    /// Says what is left out.
    private(set) var remarks: [String] = []

    /// The texts of further failures are left out once those of a rule have this size.
    private static let maximumBytes: Int = 4 << 10
    /// Each byte is kept until the response, which has it several times.
    static let stepsPerByte: Int = 16

    /// Nil if the pattern or the event cannot be read, or if the budget runs out.
    init?(_ text: String, _ event: [UInt8], work: WorkBudget) {
        guard let pattern = try? Pattern.parse(text, mode: .stored, work: work),
            let explanation = try? pattern.explain(event, branches: PatternExplanation.maximumBranches, work: work)
        else { return nil }
        self.pattern = pattern
        matches = explanation.matches
        var bytes = 0
        for failure in explanation.branches.compactMap(\.failure) where bytes < Self.maximumBytes {
            bytes += failure.bytes
            failures.append(failure)
        }
        guard work.spend(Self.stepsPerByte * bytes) else { return nil }
        if !matches, case let others = pattern.branches.count - failures.count, others > 0 {
            remarks = ["\(others) more branches of the pattern do not match either"]
        }
    }
}
