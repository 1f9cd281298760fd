import JSONRecords

/// What an operator asks to rotate.
package struct RotationOrder: Sendable {
    /// Chosen by the caller, so that an order can be repeated: 1 to 64 ASCII letters, digits and hyphens.
    package var id: String
    package var subject: Rotation.Subject
    /// For an admin token: its user, and the new token. The leader generates a root key itself.
    package var user: String?
    package var token: String?
    /// For a CA.
    package var replacement: AuthorityReplacement?
    /// See ``Rotation/isHeld`` and ``Rotation/isForced``.
    package var isHeld: Bool = false
    package var isForced: Bool = false

    package init(id: String, subject: Rotation.Subject) {
        self.id = id
        self.subject = subject
    }
}

/// Why an order is not carried out. Nothing has changed.
package struct RotationRefusal: Error, Equatable, CustomStringConvertible {
    package let description: String
    /// Whether the same order may succeed in a moment.
    package let isTemporary: Bool

    package init(_ description: String, isTemporary: Bool = false) {
        self.description = description
        self.isTemporary = isTemporary
    }
}

/// What an order would do.
package struct RotationPreview: JSONRecord, Equatable, Sendable {
    package var consequences: [String] = []
}

/// The unfinished and the latest finished rotations of a cell. It has no secrets.
package struct RotationStatus: JSONRecord, Equatable, Sendable {
    package struct Entry: Codable, Equatable, Sendable {
        package var id: String
        package var subject: Rotation.Subject
        package var user: String?
        package var stage: Rotation.Stage
        /// Milliseconds since 1970.
        package var started: Int64
        /// Whether all is ready for the switch, and it waits only for the operator.
        package var isPaused: Bool
        package var waitingFor: [String]
        /// The new root as PEM text, for API clients.
        package var root: String?
    }

    package var rotations: [Entry] = []
    package var finished: [FinishedRotation] = []
    /// A line for each member that may lack the present secrets.
    package var behind: [String] = []
    /// Whether Vault or KMS holds the root key, so that the cell cannot replace it.
    package var isRootKeyExternal: Bool = false

    package init(finished: [FinishedRotation] = []) { self.finished = finished }
}

extension Rotation.Subject {
    /// For messages.
    package func title(user: String?) -> String {
        switch self {
        case .adminToken: "the admin token of \(user ?? "")"
        case .rootKey: "the root key"
        case .nodeAuthority: "the node CA"
        case .edgeAuthority: "the edge CA"
        case .rootAuthority: "the root CA"
        }
    }
}
