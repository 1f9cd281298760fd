import Enrollment
import EventModel
import NodeSettings
import NodeSupport

/// `/grants`, which `busbar tenant` asks. Belongs to the shard.
package struct GrantEndpoints {
    private let client: GrantClient?
    private let plane: ControlPlane
    private let side: SideWork

    package init(client: GrantClient?, plane: ControlPlane, side: SideWork) {
        self.client = client
        self.plane = plane
        self.side = side
    }

    package func serve(_ routes: AdminDispatcher) {
        routes.serve(\.grant, grant)
        routes.serve(\.grants) { _, reply in
            guard plane.settings.issuer?.issuesNodes == true else {
                throw AdminRefusal("only the issuing cell has the grants", status: 409)
            }
            guard let table = plane.issuer?.registry.grants else {
                throw AdminRefusal("the grants are not loaded", status: 503)
            }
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
