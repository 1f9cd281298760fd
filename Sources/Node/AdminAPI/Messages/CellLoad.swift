import NodeSupport

/// The response to `GET /load`: the work that a cell has done for each account, and which accounts it could host.
package struct CellLoad: AdminOutput, JSONRecord {
    package struct Account: Codable, Sendable {
        package var id: String
        /// API calls, accepted events and deliveries since the leader began to serve.
        package var operations: UInt64
        package var storedBytes: Int = 0
        /// Its organization and its paths in it.
        var organization: String?
        var organizationPaths: [String] = []
        /// Why it cannot move.
        var obstacle: String?
    }

    /// `AUTHORITY/CELL`.
    package var cell: String
    package var leader: String
    var trustDomain: String
    /// Differs after a restart or a failover, which reset the counters.
    package var epoch: String
    /// The leader's uptime in milliseconds.
    var uptime: Int64
    /// The DNS names in the certificate of each member.
    var certificates: [[String]]
    /// The cell that grants it accounts; nil if it has none.
    var issuer: String?
    /// Why the cell takes no accounts.
    var obstacle: String?
    package var accounts: [Account]
}
