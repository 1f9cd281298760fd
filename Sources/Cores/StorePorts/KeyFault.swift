/// Why a tenant's key cannot be used.
public struct KeyFault: Error, Equatable, Sendable {
    package enum Reason: Equatable, Sendable {
        case disabled
        case pendingDeletion
        case deleted
        /// With the text of the policy decision.
        case denied(String)
        /// A resource cannot have this key; the rest of a sentence that says why.
        case invalid(String)
    }

    static let messagePrefix: String = "The KMS key "

    /// The key's ARN, or the identifier as given if it names no key.
    package let key: String
    package let reason: Reason

    package init(_ key: String, _ reason: Reason) {
        self.key = key
        self.reason = reason
    }

    /// Whether the key can never be used again.
    package var isFinal: Bool { reason == .deleted }

    /// The error code of entries and deliveries.
    package var code: String {
        switch reason {
        case .disabled: "KMSDisabledException"
        case .pendingDeletion: "KMSInvalidStateException"
        case .deleted, .invalid: "KMSNotFoundException"
        case .denied: "KMSAccessDeniedException"
        }
    }

    /// What is wrong, as the predicate of a sentence about the key.
    package var summary: String {
        switch reason {
        case .disabled: "is disabled"
        case .pendingDeletion: "is pending deletion"
        case .deleted: "was deleted"
        case .denied: "is denied by a policy"
        case .invalid(let text): text
        }
    }

    /// One sentence that names the key. It fits into a verdict for another cell.
    package var message: String { "\(Self.messagePrefix)\(key) \(summary)." }

    /// The message, with the policy decision if there is one.
    package var detail: String {
        if case .denied(let text) = reason { "\(message) \(text)" } else { message }
    }

    /// Whether a text of this or another cell is the message of a fault that the key's owner can end.
    package static func isPause(_ text: String) -> Bool {
        guard text.hasPrefix(messagePrefix) else { return false }
        let rest = text.dropFirst(messagePrefix.count).drop { $0 != " " }.dropFirst()
        return [Reason.disabled, .pendingDeletion, .denied("")].contains { rest.hasPrefix(KeyFault("", $0).summary) }
    }
}
