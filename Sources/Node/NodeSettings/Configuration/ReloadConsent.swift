/// What the operator has agreed to for one reload.
package struct ReloadConsent: Equatable, Sendable {
    /// Whether to apply harmful edits, and those of an earlier file.
    package let isConfirmed: Bool
    /// Whether accounts that the identity file cannot remove may leave it, and keep their keys.
    package let disowns: Bool

    package init(isConfirmed: Bool = false, disowns: Bool = false) {
        self.isConfirmed = isConfirmed
        self.disowns = disowns
    }
}
