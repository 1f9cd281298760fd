/// Holds a change of access to the rules of `docs/concepts/access.md`, by comparing the entries before and after it.
///
/// 1. What a request does not name stays.
/// 2. What it takes away is gone afterwards.
/// 3. A gain that it does not name needs consent.
///
/// The caller computes the state after the change without storing it, and stores it only if ``verdict`` allows that.
package struct AccessChange: Equatable, Sendable {
    /// What the caller must do. Each text is a sentence without a final period.
    package enum Verdict: Equatable, Sendable {
        /// Store the change.
        case apply
        /// Print these gains, and store the change only with consent.
        case needsConsent(gains: [String])
        /// Fail with these reasons. What the request does take away may be stored.
        case refuse(reasons: [String])
    }

    package let added: Set<AccessEntry>
    package let removed: Set<AccessEntry>
    private let request: AccessIntent
    /// What the request takes away, but the state after the change still allows.
    private let unapplied: [String]

    package init(before: Set<AccessEntry>, after: Set<AccessEntry>, request: AccessIntent) {
        added = after.subtracting(before)
        removed = before.subtracting(after)
        self.request = request
        let kept: [String] = request.removes.filter { !$0.kind.restricts && after.contains($0) }.map(\.persistence)
        let lacking: [String] = request.adds.filter { $0.kind.restricts && !after.contains($0) }.map(\.absence)
        unapplied = kept + lacking
    }

    package var verdict: Verdict {
        let reasons: [String] = (unapplied + sideEffects).sorted()
        guard reasons.isEmpty else { return .refuse(reasons: reasons) }
        let gains: [String] = gains
        return gains.isEmpty ? .apply : .needsConsent(gains: gains)
    }

    /// The access that the change gives without naming it, in order.
    package var gains: [String] {
        let given: [String] = added.subtracting(request.adds).filter { !$0.kind.restricts }.map(\.addition)
        let lifted: [String] = removed.subtracting(request.removes).filter(\.kind.restricts).map(\.removal)
        return (given + lifted).sorted()
    }

    /// All access that the change takes away, in order.
    package var losses: [String] {
        let taken: [String] = removed.filter { !$0.kind.restricts }.map(\.removal)
        return (taken + added.filter(\.kind.restricts).map(\.addition)).sorted()
    }

    /// The entries that the change removes although the request neither names nor replaces them.
    private var sideEffects: [String] {
        removed.subtracting(request.removes).filter { !request.isReplacing($0) }.map {
            "\($0.removal), which the command does not ask for"
        }
    }
}
