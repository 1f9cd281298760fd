import Assembly
import EventModel
import IAM
import Router
import SansIO

/// `GET /iam/ACCOUNT` lists what a tenant has created through IAM.
struct IAMEndpoints {
    let node: AssembledNode
    var router: EventRouter { node.router }

    func serve(_ routes: AdminDispatcher) {
        routes.serve(\.identities, list)
    }

    private func list(_ text: String, _ reply: AdminReply<IdentitiesView>) throws {
        try AccountEndpoints.requireServing(router)
        guard let account = AccountID(text) else { return reply.refuse("an account is twelve digits") }
        let store = node.iam
        let ids = store.identityIDs(of: account)
        guard store.isHosted(account) || !ids.isEmpty else {
            return reply.refuse("this cell does not host account \(account)", status: 404)
        }
        var identities: [IdentitiesView.Identity] = []
        router.clock.inPieces(ids[...], for: .node) { id in
            guard let identity = store.identity(id: id, in: account) else { return }
            let keys = store.keys(of: identity, in: account).map { key -> IdentitiesView.Key in
                let used = store.lastUse(of: key).map { CivilTime(seconds: $0.time).iso8601 }
                return .init(id: key.id, status: key.status.rawValue, lastUsed: used)
            }
            identities.append(
                .init(arn: identity.arn(in: account), isHidden: store.isHidden(identity, in: account), keys: keys)
            )
        } then: {
            let placeholders = store.placeholders.remaining(in: account).map { JSONValue(texts: $0.sorted()) }
            reply.send(IdentitiesView(identities: identities, placeholderRoles: placeholders ?? "any"))
        }
    }
}
