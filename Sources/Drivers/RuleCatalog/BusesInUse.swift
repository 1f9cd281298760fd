/// The buses that are stored or have a target revision. Schedules and invocations use a default bus that need not be stored.
package struct BusesInUse: CatalogSection, Sendable {
    package private(set) var counts: [BusAddress: Int] = [:]

    package init() {}

    mutating func add(_ change: Int, to bus: BusAddress) {
        let count = counts[bus, default: 0] + change
        counts[bus] = count > 0 ? count : nil
    }
}
