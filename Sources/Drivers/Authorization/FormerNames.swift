import AccessPolicy

/// Tells other cells the former names of a user, so that their Denies follow it too.
///
/// The names take the place of the session, which a user does not have and earlier releases ignore. They can only restrict access,
/// so they need no proof.
package enum FormerNames {
    /// As many as fit into the session's field.
    package static let maximum: Int = 30
    private static let separator: Character = "/"

    static func read(_ session: String) -> [String] {
        session.first == separator ? session.split(separator: separator).prefix(maximum).map(String.init) : []
    }

    fileprivate static func session(_ names: [String]) -> String { names.map { "\(separator)\($0)" }.joined() }
}

extension PolicyDecider {
    /// What another cell is told as the session of a subject.
    package func remoteSession(of subject: AccessRequest.Subject) -> String {
        subject.roleSession?.name
            ?? FormerNames.session(identities.identity(subject)?.principal.attributes.formerNames ?? [])
    }
}
