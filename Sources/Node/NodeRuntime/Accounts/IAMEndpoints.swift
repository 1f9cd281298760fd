import EventModel
import IAM
import Router
import SansIO

/// `GET /iam/ACCOUNT` lists what a tenant has created through IAM, and `POST /iam/keys` changes one of its keys.
struct IAMEndpoints {
    let router: EventRouter
    private static let prefix: String = "/iam/"

    /// Responds to a request for one of these routes; false for any other.
    func answer(_ request: HTTPRequest, _ reply: any HTTPReply) -> Bool {
        let isChange = request.method == "POST" && request.target == "/iam/keys"
        guard isChange || (request.method == "GET" && request.target.hasPrefix(Self.prefix)) else { return false }
        if !router.isServing {
            reply.send(Self.error("the node is starting or stopping", 503))
        } else if isChange {
            changeKey(request.jsonBody ?? [:], reply)
        } else if let account = AccountID(request.target.dropFirst(Self.prefix.count)) {
            list(account, reply)
        } else {
            reply.send(Self.error("an account is twelve digits", 400))
        }
        return true
    }

    private func list(_ account: AccountID, _ reply: any HTTPReply) {
        let store = router.iam
        let ids = store.identityIDs(of: account)
        guard store.isHosted(account) || !ids.isEmpty else {
            return reply.send(Self.error("this cell does not host account \(account)", 404))
        }
        var identities: [JSONValue] = []
        router.clock.inPieces(ids[...]) { id in
            guard let identity = store.identity(id: id, in: account) else { return }
            identities.append(
                .object([
                    "arn": .string(identity.arn(in: account)), "isHidden": .bool(store.isHidden(identity, in: account)),
                    "keys": .array(store.keys(of: identity, in: account).map(show)),
                ])
            )
        } then: {
            let placeholders = store.placeholders.remaining(in: account).map { JSONValue(texts: $0.sorted()) }
            reply.send(
                AdminResponse.json(["identities": .array(identities), "placeholderRoles": placeholders ?? "any"])
            )
        }
    }

    private func show(_ key: IAMAccessKey) -> JSONValue {
        var object: JSONObject = ["id": .string(key.id), "status": .string(key.status.rawValue)]
        object["lastUsed"] = router.iam.lastUse(of: key).map { .string(CivilTime(seconds: $0.time).iso8601) }
        return .object(object)
    }

    private func changeKey(_ body: JSONObject, _ reply: any HTTPReply) {
        guard let id = body["id"]?.string, let action = body["action"]?.string,
            ["activate", "deactivate", "delete"].contains(action)
        else {
            return reply.send(
                Self.error("the JSON body needs an id and an action: activate, deactivate or delete", 400)
            )
        }
        let (store, unknown) = (router.iam, "no tenant of this cell has created the key \(id)")
        guard let account = AccessKeyID.account(of: id) else { return reply.send(Self.error(unknown, 404)) }
        store.change(account) { change throws(IAMError) in
            guard var key = store.key(id, in: account) else { throw IAMError(.noSuchEntity, unknown) }
            key.status = action == "activate" ? .active : .blocked
            if action == "delete" { try change.delete(key) } else { try change.save(key) }
        } completion: { result in
            switch result {
            case .success: reply.send(AdminResponse.json(["account": .string(account.description)]))
            case .failure(let error): reply.send(Self.error(error.message, error.code == .noSuchEntity ? 404 : 409))
            }
        }
    }

    private static func error(_ text: String, _ status: Int) -> HTTPResponse {
        AdminResponse.json(["error": .string(text)], status: status)
    }
}
