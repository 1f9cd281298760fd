import EventModel
import Gateway
import NodeCluster
import SansIO

/// Relays requests from a standby of a gateway's cell straight to the cells that host their accounts. Whatever it cannot relay at once
/// goes to its own leader, which has the keys, the gossip and the uplinks. Belongs to the shard.
final class StandbyGateway {
    let routes: StandbyRoutes
    private let driver: GatewayDriver
    private let relay: CellRelay
    private let errors: GatewayErrors
    private var isStarted: Bool = false

    /// `routes` must be the directory of `driver`.
    init(_ driver: GatewayDriver, routes: StandbyRoutes, front: CellFront, relay: CellRelay, seed: UInt64) {
        self.driver = driver
        self.routes = routes
        self.relay = relay
        errors = GatewayErrors(seed: seed)
        driver.front = self
        driver.hasLeader = { [weak front] in relay.active != nil || front?.isOwn == true }
        driver.extraField = { [weak front] in front?.hints(for: $0, status: $1) }
        front.shortcut = { [weak self] in self?.take($0, $1) ?? false }
    }

    /// Nil unless this member is a gateway.
    var statistics: GatewayStatistics? { routes.isEnabled ? driver.statistics : nil }

    /// Takes the cell's settings; nil if it is no gateway, or if this member's certificate lacks the gateway's name.
    func use(_ settings: GatewaySettings?) {
        routes.isEnabled = settings != nil
        guard var settings else { return }
        // The leader may hold a request again.
        settings.holdTime = min(settings.holdTime, relay.limits.patience)
        driver.settings = settings
        if !isStarted { driver.start() }
        isStarted = true
    }

    func endLongPolls() { driver.endWaits() }

    /// False if the request is for the leader.
    private func take(_ request: HTTPRequest, _ reply: any HTTPReply) -> Bool {
        guard routes.hasTable, request.fault == nil,
            case .account(let account)? = RequestOwner(of: request, accountOfKey: { _ in nil }),
            !routes.needsLeader(account)
        else { return false }
        driver.relay(request, of: .account(account), reply)
        return true
    }
}

extension StandbyGateway: GatewayFront {
    func hosting(of account: AccountID) -> AccountHosting { routes.needsLeader(account) ? .serving : .absent }

    func account(ofKey id: String) -> AccountID? { nil }

    func keyTest(for request: HTTPRequest) -> KeyTest? { nil }

    func run(local request: HTTPRequest, _ reply: any HTTPReply) { relay.pass(request, from: .api, reply) }

    func refuse(_ request: HTTPRequest, _ reply: any HTTPReply, because failure: GatewayFailure) {
        guard let response: HTTPResponse = errors.response(to: request, because: failure, front: nil) else {
            return run(local: request, reply)
        }
        reply.send(response)
    }

    func account(of connection: any HTTPConnection) -> AccountID? { relay.senders.account(of: connection.claim) }

    func assign(_ connection: any HTTPConnection, to account: AccountID) {
        relay.senders.assign(connection, to: account)
    }
}
