import EventModel

/// What a recovery, or a change of settings, addresses or members, would do (decision 102). It is computed before anything changes.
///
/// Each entry is one sentence for the operator, without a final period.
package struct ChangePlan: Codable, Equatable, Sendable {
    /// Who stops being served.
    package var outages: [String] = []
    /// Which data is lost, or goes back to which time.
    package var losses: [String] = []
    /// What the change needs, but lacks or cannot check.
    package var missing: [String] = []
    /// What else it does. These alone need no confirmation.
    package var steps: [String] = []

    private static let namedAccounts: Int = 5

    package init() {}

    /// Whether the operator must agree.
    package var isHarmful: Bool { !outages.isEmpty || !losses.isEmpty || !missing.isEmpty }

    /// The entries with their headings, the harmful ones first.
    package var lines: [String] {
        var lines: [String] = outages.map { "Outage: \($0)." }
        lines += losses.map { "Loss: \($0)." }
        lines += missing.map { "Missing: \($0)." }
        lines += steps.map { "\($0)." }
        return lines
    }

    /// Adds the entries of another plan that this one lacks.
    package mutating func merge(_ other: ChangePlan) {
        outages += other.outages.filter { !outages.contains($0) }
        losses += other.losses.filter { !losses.contains($0) }
        missing += other.missing.filter { !missing.contains($0) }
        steps += other.steps.filter { !steps.contains($0) }
    }

    /// Names some accounts in a sentence, such as "accounts 111122223333, 444455556666 and 7 more".
    package static func naming(_ accounts: some Sequence<AccountID>) -> String {
        let sorted: [AccountID] = Set(accounts).sorted()
        precondition(!sorted.isEmpty, "a plan names only accounts that are affected")
        let named: String = sorted.prefix(namedAccounts).map(\.description).joined(separator: ", ")
        let more: String = sorted.count > namedAccounts ? " and \(sorted.count - namedAccounts) more" : ""
        return (sorted.count == 1 ? "account " : "accounts ") + named + more
    }
}
