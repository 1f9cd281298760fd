import AccessPolicy

/// What a policy is for, as its author names it when asking for a check.
package enum PolicyPurpose: String, Sendable, CaseIterable {
    case resource
    /// Its resources need not be ARNs.
    case queue
    case identity
    case trust
    case guardrail

    package var attachment: PolicyDocument.Attachment {
        switch self {
        case .resource, .queue: .resource
        case .identity: .identity
        case .trust: .trust
        case .guardrail: .guardrail
        }
    }

    package func parse(_ text: String, mode: PolicyDocument.Mode) throws(PolicyError) -> PolicyDocument {
        if self == .queue { return try PolicyDocument(parsingQueuePolicy: text, mode: mode) }
        return try PolicyDocument(parsing: text, attachment: attachment, mode: mode)
    }
}
