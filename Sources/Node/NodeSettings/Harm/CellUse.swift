import Authorization
import EventModel
import MQTT

/// What a serving cell has that depends on its shared settings. ``SettingsChange`` compares a change with it.
package struct CellUse: Sendable {
    /// What one hosted account uses.
    package struct Account: Sendable {
        package let id: AccountID
        package var place: OrganizationPlace?
        /// Those of ``SettingsChange/removedRegions`` in which it has resources.
        package var regions: Set<String> = []
        /// The targets of its rules, schedules and pipes.
        package var targets: Set<ARN> = []
        /// The servers of its API destinations, connections and identity providers.
        package var servers: [ChosenServer] = []
        package var brokers: [BrokerURL] = []
        /// The entries of `issuers` for which it has an identity provider.
        package var issuers: [String] = []
        /// The partners that offer it an event source, and those for which it is registered.
        package var partners: [String] = []
        /// The event sources of its webhook sources, by their name.
        package var webhookSources: [String: [String]] = [:]
        package var storedBytes: Int = 0
        package var archivedBytes: Int = 0
        package var keptBytes: Int = 0
        /// The quotas that override the general ones.
        package var ownQuotas: Set<String> = []

        package init(_ id: AccountID) { self.id = id }
    }

    /// What is known about requests that gateways relay to this cell.
    package enum Gateways: Sendable {
        case none
        /// Other cells exist, and only the issuing cell knows their roles.
        case unknown
        case present
    }

    package var accounts: [Account] = []
    /// Whether the cell shares its API port with other cells.
    package var isInGroup: Bool = false
    package var gateways: Gateways = .none
    /// The accounts of other cells and edges for which it takes requests, if it is a gateway.
    package var relayedAccounts: [AccountID] = []
    /// The accounts of other cells that it finds without the setting `cells`.
    package var announcedAccounts: Set<AccountID> = []
    /// The accounts of the edges that others reach through this cell, if it is a relay.
    package var accountsBehindRelay: [AccountID] = []
    package var tunnels: Int = 0
    /// The longest backlog of a target in another cell.
    package var waitingEvents: Int = 0

    package init() {}
}
