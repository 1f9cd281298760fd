/// Whether a store is encrypted, and the progress of its conversion.
package struct EncryptionStatus: Equatable, Sendable {
    package enum Phase: String, Sendable {
        case off
        /// New data is encrypted, and existing rows are being rewritten.
        case converting
        /// All live data is encrypted. Files that may contain deleted plaintext are being replaced.
        case purging
        case on
    }

    package var phase: Phase = .off
    /// The rows that this process has rewritten.
    package var convertedRows: UInt64 = 0
    /// The completed steps of the conversion, out of ``totalSteps``.
    package var completedSteps: Int = 0
    package var totalSteps: Int = 0
    /// Whether files may still contain deleted plaintext or deleted keys.
    package var isPurging: Bool = false
    /// Why the conversion or the purge is waiting. It retries by itself.
    package var obstacle: String?
    /// The values that failed authentication since the start.
    package var authenticationFailures: UInt64 = 0
    /// The messages and recovered events that were dropped since the start, because their key was deleted.
    package var erasedValues: UInt64 = 0

    package init() {}
}
