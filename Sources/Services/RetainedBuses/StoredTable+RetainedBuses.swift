import ServiceKit

extension StoredTable {
    package static let ofRetainedBuses: [StoredTable] = [
        StoredTable(RetainedBusRecord.self),
        StoredTable(LogRow.self),
    ]
}
