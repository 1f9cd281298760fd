import Authorization
import EventModel
import Replication

/// Limits the settings that grant access to what their suspensions leave in force.
package enum SuspendedSettings {
    /// The entries of a state, with each suspended setting as it is in force.
    package static func entries(of state: CellState) -> [String: String] {
        var entries: [String: String] = state.entries
        for suspension in state.suspensions where SettingKey.name(of: suspension.key) != nil {
            entries[suspension.key] = suspension.values.reduce(state.entries[suspension.key]) {
                intersection(suspension.key, $0, $1, in: state)
            }
        }
        return entries
    }

    /// Marks the accounts that a suspended setting may concern, so that their refused deliveries wait.
    static func mark(_ accounts: inout [NodeConfiguration.Account], in state: CellState) {
        for suspension in state.suspensions where SettingKey.name(of: suspension.key) != nil {
            let values: [JSONValue] = ([state.entries[suspension.key]] + suspension.values).compactMap(json)
            let grantees: [Grantee] = values.flatMap(holders).compactMap { Grantee($0) }
            for (index, account) in accounts.enumerated() {
                let place: OrganizationPlace? = account.organizationID.map {
                    OrganizationPlace(id: $0, paths: account.organizationPaths)
                }
                if grantees.contains(where: { $0.covers(account.id, at: place) }) {
                    accounts[index].hasSuspendedRights = true
                }
            }
        }
    }

    /// To whom the grants in a value apply. One that lists no accounts applies to all.
    private static func holders(in value: JSONValue) -> [String] {
        if let grants = value.array ?? value.object?["brokers"]?.array { return grants.flatMap(holders) }
        return value.object?["accounts"]?.array?.compactMap(\.string) ?? ["*"]
    }

    /// Whether a setting would allow less if it had to agree with another value.
    static func narrows(_ key: String, to value: String?, in state: CellState) -> Bool {
        let present: String? = state.entries[key]
        return intersection(key, present, value, in: state) != intersection(key, present, present, in: state)
    }

    private static func intersection(_ key: String, _ one: String?, _ other: String?, in state: CellState) -> String? {
        guard isNetwork(key) else { return grants(in: json(one), and: json(other))?.text }
        let hasOtherLimits: Bool = state.entries.contains {
            $0.key != key && isNetwork($0.key) && network($0.value)?[.publicHosts] != nil
        }
        return NetworkEntry.intersection(network(one), network(other), hasOtherLimits: hasOtherLimits).map {
            JSONValue.object($0.fields).text
        }
    }

    private static func isNetwork(_ key: String) -> Bool { key.hasPrefix(SettingKey.entry(of: "networks.")) }

    private static func network(_ text: String?) -> NetworkEntry? { json(text)?.object.map(NetworkEntry.init) }

    /// A value that cannot be read grants nothing. The reader of the settings reports it.
    private static func json(_ text: String?) -> JSONValue? {
        do { return try text.map { try JSONValue(parsing: $0) } } catch { return nil }
    }

    /// What two lists of grants have in common, or two sections with such lists. Nil if that is nothing.
    private static func grants(in one: JSONValue?, and other: JSONValue?) -> JSONValue? {
        if var section = one?.object {
            for member in section.members where member.value.array != nil {
                section[member.key] = grants(in: member.value, and: other?.object?[member.key])
            }
            return section.members.isEmpty ? nil : .object(section)
        }
        let own: [JSONValue] = one?.array ?? []
        let others: [JSONValue] = other?.array ?? []
        let networks: [String] = NetworkEntry.common(
            own.compactMap(\.string),
            others.compactMap(\.string),
            covers: NetworkEntry.coversNetwork
        )
        let shared: [JSONValue] = own.compactMap { item in
            others.lazy.compactMap { grant(in: item.object, and: $0.object) }.first
        }
        return networks.isEmpty && shared.isEmpty ? nil : .array(networks.map(JSONValue.string) + shared)
    }

    /// Two grants have something in common if only their accounts differ.
    private static func grant(in one: JSONObject?, and other: JSONObject?) -> JSONValue? {
        guard var one, var other else { return nil }
        guard one != other else { return .object(one) }
        let accounts: [String] = NetworkEntry.common(
            NetworkEntry(one).accounts,
            NetworkEntry(other).accounts,
            covers: NetworkEntry.coversAccounts
        )
        one["accounts"] = .array(accounts.map(JSONValue.string))
        other["accounts"] = one["accounts"]
        return one == other && !accounts.isEmpty ? .object(one) : nil
    }
}
