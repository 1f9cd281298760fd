import AccessPolicy
import AccountMigration
import Authorization
import EventModel
import ServiceKit

/// What an account needs of another cell's setting `networks`: the grants that it uses, and limits that are no wider.
///
/// A need is a JSON object. It has the account's organization, because the other cell does not know the account yet.
struct NetworkNeeds {
    let access: NetworkAccess
    /// The servers that an account's resources name, except those that the operator has granted by their URL.
    let servers: (AccountID) -> [ChosenServer]

    var requirements: [CellRequirement] {
        [
            CellRequirement("networks", needs: grants) { gap(for: $0, $1, in: missingGrant) },
            CellRequirement("networks.publicHosts", needs: limits) { gap(for: $0, $1, in: missingLimit) }.asObstacle,
            CellRequirement("networks.servers", needs: hosts) { gap(for: $0, $1, in: stoppedHost) },
        ]
    }

    private func grants(of account: AccountID) -> [String] {
        guard access.hasRules(for: account) else { return [] }
        let chosen: [ChosenServer] = servers(account)
        return access.rules(of: account).filter { rule in chosen.contains { Self.mayUse(rule, for: $0) } }.map { rule in
            let fields: JSONObject = [
                "name": .string(rule.setting), "networks": Self.list(rule.networks.map(\.networkText)),
                "ports": Self.list(rule.ports.map(\.description)), "authorities": Self.list(rule.authorities),
            ]
            return need(fields, of: account)
        }
    }

    /// A host name can lead into any network.
    private static func mayUse(_ rule: NetworkRule, for server: ChosenServer) -> Bool {
        guard rule.holds(for: PortRange(server.port)) else { return false }
        if server.usesTLS, !rule.authorities.isEmpty { return true }
        return rule.networks.contains { network in server.address.map(network.contains) ?? true }
    }

    private func missingGrant(_ need: JSONObject, _ rules: [NetworkRule]) -> String? {
        let origin: String = "as \(need["name"]?.string ?? "the sender") does"
        for text: String in Self.texts(need["ports"]) {
            guard let ports: PortRange = PortRange(text) else { return "it cannot read the ports \(text)" }
            let holding: [NetworkRule] = rules.filter { $0.holds(for: ports) }
            let open: [AddressRange] = access.shared + holding.flatMap(\.networks)
            let place: String = ports == .all ? "" : " on port \(ports)"
            for wanted: String in Self.texts(need["networks"]) {
                if let network = AddressGuard.network(wanted), open.contains(where: { $0.contains(network) }) {
                    continue
                }
                return "`networks` does not grant \(wanted)\(place) to the account, \(origin)"
            }
            let trusted: [String] = holding.flatMap(\.authorities)
            guard Self.texts(need["authorities"]).allSatisfy({ trusted.contains($0) }) else {
                return "`networks` does not grant the same CAs\(place) to the account, \(origin)"
            }
        }
        return nil
    }

    private func limits(of account: AccountID) -> [String] {
        let rules: [NetworkRule] = access.rules(of: account)
        guard !rules.allow(.all, on: .all) else { return [] }
        let limits: [JSONValue] = rules.compactMap { (rule: NetworkRule) -> JSONValue? in
            guard let hosts: [PublicHost] = rule.publicHosts else { return nil }
            return .object([
                "name": .string(rule.setting), "hosts": Self.list(hosts.map(\.description)),
                "ports": Self.list(rule.ports.map(\.description)),
            ])
        }
        return [need(["limits": .array(limits)], of: account)]
    }

    private func missingLimit(_ need: JSONObject, _ rules: [NetworkRule]) -> String? {
        // What cannot be read allows nothing.
        let former: [NetworkRule] = (need["limits"]?.array ?? []).compactMap(\.object).map { limit in
            var rule: NetworkRule = NetworkRule(name: limit["name"]?.string ?? "", accounts: [])
            rule.publicHosts = Self.texts(limit["hosts"]).compactMap { PublicHost($0) }
            rule.ports = Self.texts(limit["ports"]).compactMap { PortRange($0) }
            return rule
        }
        guard !former.isEmpty else { return "it cannot read the limits of the account's public hosts" }
        let names: String = former.map(\.name).joined(separator: ", ")
        guard rules.contains(where: { $0.publicHosts != nil }) else {
            return "`networks` does not limit the account's public hosts, as \(names) does"
        }
        for rule: NetworkRule in rules {
            let wider: PublicHost? = rule.publicHosts?.first { host in
                !rule.ports.allSatisfy { former.allow(host, on: $0) }
            }
            if let wider { return "\(rule.setting) allows the account more of \(wider) than \(names) does" }
        }
        return nil
    }

    private func hosts(of account: AccountID) -> [String] {
        servers(account).filter { access.permit(to: $0, for: account).mayReach($0.host) }.map { server in
            need(["host": .string(server.host), "port": .integer(Int(server.port))], of: account)
        }
    }

    private func stoppedHost(_ need: JSONObject, _ rules: [NetworkRule]) -> String? {
        guard let host: String = need["host"]?.string, let number = need["port"]?.integer,
            let port: UInt16 = UInt16(exactly: number)
        else { return "it cannot read a server of the account" }
        let server: ChosenServer = ChosenServer(host: host, port: port, usesTLS: true)
        let permit: NetworkPermit = NetworkPermit(to: server, shared: access.shared, rules: rules)
        guard !permit.limits.isEmpty, !permit.mayReach(host) else { return nil }
        return "the public hosts of \(permit.limits.joined(separator: ", ")) lack \(host), which the account uses"
    }

    private func need(_ fields: JSONObject, of account: AccountID) -> String {
        var need: JSONObject = fields
        if let place: OrganizationPlace = access.place(of: account) {
            need["organization"] = .string(place.id)
            need["paths"] = Self.list(place.paths)
        }
        return JSONValue.object(need).text
    }

    /// Checks a need against the rules that the account would have here.
    private func gap(for account: AccountID, _ text: String, in check: (JSONObject, [NetworkRule]) -> String?)
        -> String?
    {
        guard let need: JSONObject = JSONObject(untrusted: Array(text.utf8)) else {
            return "it cannot read what the account needs of `networks`"
        }
        let place: OrganizationPlace? = need["organization"]?.string.map {
            OrganizationPlace(id: $0, paths: Self.texts(need["paths"]))
        }
        return check(need, access.rules.filter { $0.covers(account, at: place) })
    }

    private static func list(_ texts: [String]) -> JSONValue { .array(texts.map { .string($0) }) }

    private static func texts(_ value: JSONValue?) -> [String] { value?.array?.compactMap(\.string) ?? [] }
}
