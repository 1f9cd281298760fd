import AccessPolicy
import AccessReview
import Authorization
import EventModel
import HTTPTargets

/// The value of one entry of the setting `networks`, as the cell state has it. It can grant networks and CAs, and limit public hosts.
package struct NetworkEntry: Equatable {
    /// A key of the entry, other than its accounts.
    package enum Part: String, CaseIterable, Sendable {
        case networks, ports, trustedCAs, publicHosts
    }

    package var fields: JSONObject

    package init(_ fields: JSONObject) { self.fields = fields }

    package var accounts: [String] { fields["accounts"]?.array?.compactMap(\.string) ?? [] }

    package subscript(part: Part) -> [String]? { fields[part.rawValue]?.array?.compactMap(\.string) }

    private var authorities: String? { fields[Part.trustedCAs.rawValue]?.string }

    package func has(_ part: Part) -> Bool { fields[part.rawValue] != nil }

    /// What a command does that leads to this entry by setting and removing some parts.
    ///
    /// It names what it sets, for all accounts of the entry. A new account does not ask for the parts that the entry had before, and
    /// one that leaves the entry does not ask to lose its limit.
    package func change(from former: NetworkEntry?, named name: String, setting: [Part], removing: [Part])
        -> AccessChange
    {
        let before: Set<AccessEntry> = former?.access(named: name) ?? []
        var asked: NetworkEntry = self
        for part in Part.allCases where part != .ports && !setting.contains(part) { asked.fields[part.rawValue] = nil }
        var staying: NetworkEntry = self
        staying.fields["accounts"] = Self.list(accounts.filter { former?.accounts.contains($0) == true })
        let request = AccessIntent(
            adds: asked.access(named: name).union(staying.access(named: name)),
            removes: removing.contains(.publicHosts) ? before.filter(\.kind.restricts) : [],
            replaces: [.init(.network), .init(.limit)]
        )
        return AccessChange(before: before, after: access(named: name), request: request)
    }

    /// What the entry grants to each of its accounts, and to what it limits them.
    private func access(named name: String) -> Set<AccessEntry> {
        let hosts: [String] = (self[.publicHosts] ?? []).map { "the public host \($0)" }
        let networks: [String] = (self[.networks] ?? []).map { "the network \($0)" }
        let items: [String] = networks + hosts + (authorities == nil ? [] : ["the CAs of \(name)"])
        var found: Set<AccessEntry> = []
        for holder in accounts {
            found.formUnion(items.map { AccessEntry(.network, holder: holder, item: $0) })
            if has(.publicHosts) {
                found.insert(AccessEntry(.limit, holder: holder, item: "the limit of public hosts in \(name)"))
            }
        }
        return found
    }

    /// The entry that grants only what two versions grant, and keeps the limits of both. Nil stands for no entry.
    ///
    /// `hasOtherLimits` tells whether another entry has public hosts. The hosts of this one may then add to those.
    static func intersection(_ one: NetworkEntry?, _ other: NetworkEntry?, hasOtherLimits: Bool) -> NetworkEntry? {
        let limits: [NetworkEntry] = [one, other].compactMap(\.self).filter { $0[.publicHosts] != nil }
        let shared: [String] = common(one?.accounts, other?.accounts, covers: coversAccounts)
        var limited: [String] = []
        for account in limits.flatMap(\.accounts) where !limited.contains(account) { limited.append(account) }
        let ports: [String] = common(one?[.ports] ?? [allPorts], other?[.ports] ?? [allPorts]) { wide, narrow in
            PortRange(narrow).map { PortRange(wide)?.contains($0) == true } == true
        }
        // One entry has one list of accounts, so a limit for further accounts leaves no room for grants.
        let grants: Bool = !shared.isEmpty && !ports.isEmpty && limited.allSatisfy(shared.contains)
        var entry = NetworkEntry(["accounts": list(grants ? shared : limited)])
        if !ports.isEmpty, ports != [allPorts] { entry.fields[Part.ports.rawValue] = list(ports) }
        let networks: [String] = grants ? common(one?[.networks], other?[.networks], covers: coversNetwork) : []
        if !networks.isEmpty { entry.fields[Part.networks.rawValue] = list(networks) }
        if grants, let own = one?.authorities, own == other?.authorities {
            entry.fields[Part.trustedCAs.rawValue] = .string(own)
        }
        guard let first = limits.first, let last = limits.last else {
            return networks.isEmpty && entry.authorities == nil ? nil : entry
        }
        let hosts: [String] = common(first[.publicHosts], last[.publicHosts]) { wide, narrow in
            PublicHost(narrow).map { PublicHost(wide)?.contains($0) == true } == true
        }
        let isInBoth: Bool = limits.count == 2 && grants
        entry.fields[Part.publicHosts.rawValue] = list(ports.isEmpty || hasOtherLimits && !isInBoth ? [] : hosts)
        return entry
    }

    private static let allPorts: String = "1-65535"

    private static func list(_ texts: [String]) -> JSONValue { .array(texts.map(JSONValue.string)) }

    /// The items of each list that an item of the other covers.
    static func common(_ one: [String]?, _ other: [String]?, covers: (String, String) -> Bool) -> [String] {
        func covered(_ items: [String]?, by others: [String]?) -> [String] {
            (items ?? []).filter { item in (others ?? []).contains { $0 == item || covers($0, item) } }
        }
        let first: [String] = covered(one, by: other)
        return first + covered(other, by: one).filter { !first.contains($0) }
    }

    static func coversAccounts(_ wide: String, _ narrow: String) -> Bool {
        wide == "*" || AccountID(narrow).map { Grantee(wide)?.covers($0, at: nil) == true } == true
    }

    static func coversNetwork(_ wide: String, _ narrow: String) -> Bool {
        AddressGuard.network(narrow).map { AddressGuard.network(wide)?.contains($0) == true } == true
    }
}
