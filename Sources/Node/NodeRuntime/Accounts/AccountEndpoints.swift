import EventModel
import Queues
import Router
import SansIO

/// `GET /accounts` and `GET /accounts/ID`: the accounts that this node hosts, and what an account has here.
struct AccountEndpoints {
    private let router: EventRouter
    private static let path = "/accounts"

    init(router: EventRouter) {
        self.router = router
    }

    /// The answer to a GET for one of these paths; nil for any other request.
    func respond(_ request: HTTPRequest) -> HTTPResponse? {
        guard request.method == "GET", request.target.hasPrefix(Self.path) else { return nil }
        let rest = request.target.dropFirst(Self.path.count)
        let accounts = router.catalog.state.accounts
        if rest.isEmpty {
            return AdminResponse.json(["accounts": .array(accounts.sorted().map { .string($0.description) })])
        }
        guard rest.hasPrefix("/") else { return nil }
        guard let account = AccountID(rest.dropFirst()) else {
            return AdminResponse.json(["error": "the path must end with twelve digits"], status: 400)
        }
        let buses = router.catalog.state.storedBuses(of: account)
        let rules = buses.reduce(0) { $0 + router.catalog.state.ruleNames(on: $1).count }
        return AdminResponse.json([
            "account": .string(account.description), "isHosted": .bool(accounts.contains(account)),
            "buses": .integer(buses.count), "rules": .integer(rules),
            "queues": .integer(router.queues.count(of: account)),
        ])
    }
}
