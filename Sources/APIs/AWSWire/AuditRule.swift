/// What the audit log records of an operation.
package final class AuditRule: Sendable {
    /// What an operation does.
    package enum Kind: Sendable {
        /// It only tells something. Only refusals are recorded.
        case read
        /// It changes what exists. Each call is recorded.
        case change
        /// It carries events or messages. Only refusals are recorded.
        case data
    }

    let kind: Kind
    /// The members that records show.
    let members: AuditMembers
    /// The name in CloudTrail; nil if it is that of the operation.
    let name: String?

    package init(_ kind: Kind, _ members: AuditMembers = "", name: String? = nil) {
        self.kind = kind
        self.members = members
        self.name = name
    }

    package static func change(_ members: AuditMembers, name: String? = nil) -> AuditRule {
        AuditRule(.change, members, name: name)
    }

    package static let read = AuditRule(.read)
    package static let data = AuditRule(.data)
}
