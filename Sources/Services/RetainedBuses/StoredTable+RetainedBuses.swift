import ServiceKit

extension StoredTable {
    package static let ofRetainedBuses: [StoredTable] = [
        StoredTable(RetainedBusRecord.self),
        StoredTable(LogRow.self),
        StoredTable(ReaderRecord.self),
        StoredTable(Revocation.self),
    ]
}
