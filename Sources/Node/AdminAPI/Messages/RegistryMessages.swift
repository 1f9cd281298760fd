import EventModel
import NodeSettings
import NodeSupport
import SansIO

/// The response to `GET /registry`.
package struct RegistryListing: AdminOutput, JSONRecord {
    package var entries: [RegistryEntry]
}

package struct GatewayInput: AdminBody {
    package static let usage: String = usage(#"{"cell": CELL}, optionally with "revoke""#)
    package static let isClosed: Bool = true

    package var cell: String
    package var revoke: Bool?
}

extension InviteView {
    /// Describes a token. `node` is the name in an invitation whose token has none.
    package init(_ text: String, node: String? = nil) throws {
        let token: JoinToken = try JoinToken(text: text)
        self.init(
            token: text,
            id: token.id,
            name: token.edge?.name ?? token.node?.name ?? node,
            expires: CivilTime(Timestamp(milliseconds: token.expires)).iso8601,
            accounts: token.edge?.accounts
        )
    }
}
