/// The counters of all buses at one moment. Taking it copies nothing, so that the work is left to another thread.
package struct BusReport: Sendable {
    private let counted: [BusAddress: BusBook]
    private let inUse: BusesInUse

    init(_ counted: [BusAddress: BusBook], _ state: CatalogState) {
        self.counted = counted
        inUse = state.section(BusesInUse.self)
    }

    /// Includes zeros for buses without an event. A monitoring system sees no increase in a series that begins above zero.
    package var books: [BusAddress: BusBook] {
        inUse.counts.mapValues { _ in BusBook() }.merging(counted) { $1 }
    }
}
