import EventModel
import SansIO

/// What the catalog contains of each account, so that a question about one account does not look at all others.
package struct CatalogIndex {
    /// The names of the buses by account and region, in byte order. The default bus is among them, stored or not.
    private var buses: [AccountID: [String: [String]]] = [:]
    private var revisions: [AccountID: Set<UInt64>] = [:]
    /// The target revisions that no rule has any more.
    package private(set) var retired: Set<UInt64> = []
    /// Those of them that ``takeNewlyRetired()`` has not returned yet.
    private var newlyRetired: Set<UInt64> = []

    /// The names of an account's buses in a region, in byte order, with the default bus.
    func busNames(of account: AccountID, region: String) -> [String] {
        buses[account]?[region] ?? [BusAddress.defaultName]
    }

    /// The addresses of an account's buses in all regions, with the default bus of each region that has an entry.
    func buses(of account: AccountID) -> [BusAddress] {
        (buses[account] ?? [:]).sorted { $0.key < $1.key }.flatMap { region, names in
            names.map { BusAddress(region: region, account: account, name: $0) }
        }
    }

    /// The keys of the target revisions of an account's rules, those included that no rule has any more.
    package func revisions(of account: AccountID) -> Set<UInt64> { revisions[account] ?? [] }

    mutating func add(_ bus: BusAddress) {
        guard bus.name != BusAddress.defaultName else {
            if buses[bus.account]?[bus.region] == nil { buses[bus.account, default: [:]][bus.region] = [bus.name] }
            return
        }
        Self.insert(bus.name, into: &buses[bus.account, default: [:]][bus.region, default: [BusAddress.defaultName]])
    }

    mutating func remove(_ bus: BusAddress) {
        guard bus.name != BusAddress.defaultName else { return }
        Self.remove(bus.name, from: &buses[bus.account, default: [:]][bus.region, default: [BusAddress.defaultName]])
    }

    /// Notes a target revision. `isUsed` tells whether a rule has it already.
    mutating func add(revision key: UInt64, of account: AccountID, isUsed: Bool) {
        revisions[account, default: []].insert(key)
        if !isUsed { retire(key) }
    }

    mutating func remove(revision key: UInt64, of account: AccountID) {
        retired.remove(key)
        newlyRetired.remove(key)
        revisions[account]?.remove(key)
        if revisions[account]?.isEmpty == true { revisions[account] = nil }
    }

    /// Notes that no rule has a target revision any more.
    mutating func retire(_ key: UInt64) {
        if retired.insert(key).inserted { newlyRetired.insert(key) }
    }

    /// Notes that a rule has a target revision.
    mutating func use(_ key: UInt64) {
        if retired.remove(key) != nil { newlyRetired.remove(key) }
    }

    /// The revisions that were retired since the last call, in order.
    mutating func takeNewlyRetired() -> [UInt64] {
        defer { newlyRetired = [] }
        return newlyRetired.sorted()
    }

    /// Inserts a name into names in byte order, unless it is among them.
    package static func insert(_ name: String, into names: inout [String]) {
        let place = Self.place(of: name, in: names)
        guard place == names.count || !names[place].utf8.elementsEqual(name.utf8) else { return }
        names.insert(name, at: place)
    }

    /// Removes a name from names in byte order.
    package static func remove(_ name: String, from names: inout [String]) {
        let place = Self.place(of: name, in: names)
        if place < names.count, names[place].utf8.elementsEqual(name.utf8) { names.remove(at: place) }
    }

    private static func place(of name: String, in names: [String]) -> Int {
        names.orderedIndex { $0.utf8.lexicographicallyPrecedes(name.utf8) }
    }
}
