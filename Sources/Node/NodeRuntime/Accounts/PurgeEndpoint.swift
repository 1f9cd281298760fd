import AccountMigration
import EventModel
import Router
import SansIO
import ServiceKit

/// `POST /purges` begins to delete the data of a removed account, and `GET /purges/ACCOUNT` shows what is left.
struct PurgeEndpoint {
    let router: EventRouter
    private static let path: String = "/purges"

    /// Answers a request for one of these routes; false for any other.
    func answer(_ request: HTTPRequest, _ reply: any HTTPReply) -> Bool {
        if request.method == "POST", request.target == Self.path {
            begin(request, reply)
        } else if request.method == "GET", request.target.hasPrefix("\(Self.path)/") {
            let account = AccountID(request.target.dropFirst(Self.path.count + 1))
            reply.send(account.map(status) ?? Self.error("the path must end with twelve digits", status: 400))
        } else {
            return false
        }
        return true
    }

    private func begin(_ request: HTTPRequest, _ reply: any HTTPReply) {
        guard let text = request.jsonBody?["account"]?.string, let account = AccountID(text) else {
            return reply.send(
                Self.error(#"the body must be {"account": ACCOUNT}, sent as application/json"#, status: 400)
            )
        }
        router.moves.purges.begin(account) { result in
            switch result {
            case .success: reply.send(status(of: account))
            case .failure(let fault): reply.send(Self.error(fault.text, status: 409))
            }
        }
    }

    private func status(of account: AccountID) -> HTTPResponse {
        // Before the store is loaded, an unfinished purge would look complete.
        guard router.isServing else { return Self.error("the node is starting or stopping", status: 503) }
        let purges = router.moves.purges
        let inventory = router.durableServices.inventory(of: account).sorted { $0.key < $1.key }
        var status: JSONObject = [
            "isPending": .bool(purges.isPending(account)),
            "resources": .object(inventory.reduce(into: JSONObject()) { $0[$1.key] = .integer($1.value) }),
        ]
        status["obstacle"] = purges.obstacle(for: account).map(JSONValue.string)
        status["fault"] = purges.faults[account].map(JSONValue.string)
        return AdminResponse.json(status)
    }

    private static func error(_ text: String, status: Int) -> HTTPResponse {
        AdminResponse.json(["error": .string(text)], status: status)
    }
}
