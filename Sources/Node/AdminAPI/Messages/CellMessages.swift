import NodeSupport

/// What a member knows of its cell.
package struct CellView: AdminView {
    package enum Role: String, CaseIterable, Decodable, Sendable { case active, standby }

    package struct Problem: JSONFields {
        package var cause, problem, remedy: String
    }

    package struct CatchUp: JSONFields {
        /// `log`, `copy`, `space` or `install`.
        package var stage: String
        package var doneBytes, remainingBytes: Int
        /// Words that follow the member's name.
        package var text: String
    }

    package struct Member: JSONFields {
        package var name, address: String
        package var votes: Bool
        package var role: Role
        package var lastIndex, missingEntries: Int?
        package var preferred: Bool?
        var format: Int?
        package var silentSeconds: Int?
        package var trouble: String?
        package var unfit: [Problem]?
        var clockAheadMilliseconds: Int?
        package var catchUp: CatchUp?
    }

    package var node: String
    package var role: Role
    @Nullable package var active: String?
    package var members: [Member]
    var commitIndex, appliedIndex, firstIndex, takeovers, changesOfActive: Int
    package var summary: String
    package var term: Int?
    package var obstacle, logSince, upgrade: String?
    /// Nil if the member cannot tell.
    package var spareMembers: Int?
    package var draining, serving: Bool?
    /// The cells among which this node has divided its machine; nil outside of a group.
    package var group: [String]?
    /// How long this member has been the leader; nil on a standby.
    package var leadingSeconds: Int?
}

package struct CellStateView: AdminView {
    package var node: String
    @Nullable package var revision: Int?
    package var differences: [String]

    package init(node: String, revision: Int? = nil, differences: [String]) {
        (self.node, self.revision, self.differences) = (node, revision, differences)
    }
}

package struct MembersInput: AdminBody {
    package struct Member: JSONFields {
        package var name, address: String
    }

    package static let usage: String = usage(#"{"add": {"name": NAME, "address": HOST:PORT}} or {"remove": NAME}"#)
    package static let isClosed: Bool = true
    package var add: Member?
    package var remove: String?
}

package struct HandOverInput: AdminBody {
    package static let usage: String = usage(#"{"to": NAME} or {}"#)
    package static let isClosed: Bool = true
    package var to: String?
}

package struct ForcePurgeInput: AdminBody {
    package static let usage: String = usage("{}")
    package static let isClosed: Bool = true
}

package struct ChangeView: AdminView {
    package var done: Bool
    package var text: String

    package init(done: Bool, text: String) {
        (self.done, self.text) = (done, text)
    }
}

package struct InviteInput: AdminBody {
    package static let usage: String = usage(
        #"{"seconds": 1 to 86400}, optionally with "node", "newCell", "address", "names", "taken", "gateway" and "again""#
    )
    package static let isClosed: Bool = true
    package var seconds: Int
    package var node, newCell, address: String?
    package var names: [String]?
    /// Names that the node must not get if the cell chooses one.
    package var taken: [String]?
    package var gateway, again: Bool?
}

package struct RevokeTokenInput: AdminBody {
    package static let usage: String = usage(#"{"invitation": ID or NODE}"#)
    package static let isClosed: Bool = true
    package var invitation: String
}

package struct RevokeNodeInput: AdminBody {
    package static let usage: String = usage(#"{"node": NODE or CELL/NODE}, optionally with "force" and "confirmed""#)
    package static let isClosed: Bool = true

    package var node: String
    package var force, confirmed: Bool?
}

package struct InviteView: AdminView {
    package var token, id: String
    /// The name of the edge or node, if the token has one.
    package var name: String?
    package var expires: String
    /// The accounts of an edge.
    package var accounts: [String]?

    package init(token: String, id: String, name: String? = nil, expires: String, accounts: [String]? = nil) {
        (self.token, self.id, self.name) = (token, id, name)
        (self.expires, self.accounts) = (expires, accounts)
    }
}
