import Authorization
import EventModel

/// The declared users and roles that a node's accounts had before its start.
package struct EarlierPrincipals: Sendable {
    /// Those that the store has.
    let stored: [AccountID: [PrincipalKey]]
    /// Those that commands have removed since. A later command may have declared a namesake.
    let removed: [AccountID: [PrincipalKey]]
    /// Whether a stored principal that the node's accounts lack has been removed.
    let areComparable: Bool

    package init(stored: [AccountID: [PrincipalKey]], removed: [AccountID: [PrincipalKey]], areComparable: Bool) {
        self.stored = stored
        self.removed = removed
        self.areComparable = areComparable
    }

    var accountsWithRoles: [AccountID] {
        stored.merging(removed, uniquingKeysWith: +).filter { $0.value.contains { $0.kind == .role } }.keys.sorted()
    }
}
