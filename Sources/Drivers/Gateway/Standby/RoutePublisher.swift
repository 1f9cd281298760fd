import Cluster
import EventModel
import SansIO

/// Tells the standbys of a gateway's cell where accounts are. A request has the version of the table that the standby holds, and
/// the response has the present table, or status 204 if that is the same.
package final class RoutePublisher: HTTPRequestHandler {
    package static let path: String = "/cell/v1/routes"

    private let directory: any GatewayDirectory
    private let accounts: () -> [AccountID]
    private let isLocal: (AccountID) -> Bool
    private let clock: any ClockPort
    /// Nil until the first table is complete.
    private var encoded: [UInt8]?
    private var nextBuildAt: Int64 = .min

    private static let accountsPerTurn: Int = 1_024
    /// A table is kept this long for each turn that it took, so its cost for a second does not grow with the accounts.
    private static let millisecondsPerTurn: Int64 = 500

    /// `accounts` lists those of all cells, in order.
    package init(
        directory: any GatewayDirectory,
        clock: any ClockPort,
        accounts: @escaping () -> [AccountID],
        isLocal: @escaping (AccountID) -> Bool
    ) {
        self.directory = directory
        self.clock = clock
        self.accounts = accounts
        self.isLocal = isLocal
    }

    /// The caller has checked that the request comes from a member of this cell.
    package func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
        if clock.uptime.milliseconds >= nextBuildAt {
            nextBuildAt = .max
            build(accounts()[...], into: RouteTable.Builder(), turn: 1)
        }
        guard let encoded else { return reply.send(HTTPResponse(status: 503)) }
        let isKnown: Bool = encoded.prefix(RouteTable.versionBytes).elementsEqual(request.body)
        reply.send(isKnown ? HTTPResponse(status: 204) : HTTPResponse(status: 200, body: encoded))
    }

    private func build(_ rest: ArraySlice<AccountID>, into begun: RouteTable.Builder, turn: Int64) {
        var table: RouteTable.Builder = begun
        for account in rest.prefix(Self.accountsPerTurn) {
            if let nodes: [PeerNode] = nodes(of: account) { table.add(account, at: nodes) }
        }
        guard rest.count > Self.accountsPerTurn else {
            encoded = table.encoded
            nextBuildAt = clock.uptime.milliseconds + turn * Self.millisecondsPerTurn
            return
        }
        clock.yield(for: .node) { [weak self, table] in
            self?.build(rest.dropFirst(Self.accountsPerTurn), into: table, turn: turn + 1)
        }
    }

    /// Empty if only the leader can serve the account, and nil if it has no route.
    private func nodes(of account: AccountID) -> [PeerNode]? {
        if isLocal(account) { return [] }
        switch directory.route(to: account)?.path {
        case .direct(let nodes)?: return nodes
        case .tunnel?: return []
        case nil: return nil
        }
    }
}
