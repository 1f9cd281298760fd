import Enrollment
import EventModel
import NodeSettings
import NodeSupport

package struct GrantInput: AdminBody {
    package static let usage: String = usage(#"{"accounts": [ACCOUNT, ...], "organization": ID, "cell": CELL}"#)
    package static let isClosed: Bool = true
    package var accounts: [String]?
    package var organization: String?
    /// Nil for this cell.
    package var cell: String?
    /// Takes the accounts from a cell that hosts them.
    package var force: Bool?
    /// Ends the coverage of the organization.
    package var withdraw: Bool?
}

package struct GrantView: AdminView {
    /// The members that do not use their new certificates yet.
    package var lagging: [String]
}

/// The response to `GET /grants`.
package struct GrantListing: AdminOutput, JSONRecord {
    package struct Account: Codable, Sendable {
        package var account, cell: String
        package var organization, destination: String?
        package var isCovered: Bool
    }

    package var accounts: [Account]
    /// The organizations to which each cell may add accounts.
    package var organizations: [String: [String]]

    init(_ table: GrantTable) {
        accounts = table.grants.sorted { $0.key < $1.key }.map { account, grant in
            Account(
                account: account.description,
                cell: grant.cell,
                organization: grant.organization,
                destination: grant.destination,
                isCovered: grant.released == nil
            )
        }
        organizations = table.permits.mapValues { $0.sorted() }
    }
}

/// `/grants`, which `busbar tenant` asks. Belongs to the shard.
package struct GrantEndpoints {
    private let client: GrantClient?
    private let service: GrantService?
    private let side: SideWork

    package init(client: GrantClient?, service: GrantService?, side: SideWork) {
        (self.client, self.service, self.side) = (client, service, side)
    }

    package func serve(_ routes: AdminDispatcher) {
        routes.serve(\.grant, grant)
        routes.serve(\.grants) { _, reply in
            guard let service else { throw AdminRefusal("only the issuing cell has the grants", status: 409) }
            guard let table = service.table else { throw AdminRefusal("the grants are not loaded", status: 503) }
            reply.send(on: side) { GrantListing(table) }
        }
    }

    private func grant(_ input: GrantInput, _ reply: AdminReply<GrantView>) throws {
        guard let client else {
            throw AdminRefusal("this cell has no peers.enrolledBy, so its own CA decides what it covers", status: 409)
        }
        var claim = GrantRequest.Claim()
        (claim.accounts, claim.organization, claim.cell) = (input.accounts ?? [], input.organization, input.cell)
        (claim.force, claim.withdraw) = (input.force, input.withdraw)
        if let problem = claim.problem { throw AdminRefusal(problem) }
        client.claim(claim) { result in
            do { reply.send(GrantView(lagging: try result.get())) } catch { reply.refuse(error) }
        }
    }
}
