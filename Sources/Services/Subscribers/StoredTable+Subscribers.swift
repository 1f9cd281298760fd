import ServiceKit

extension StoredTable {
    package static let ofSubscribers: [StoredTable] = [
        StoredTable(SubscriberRecord.self), StoredTable(Detachment.self), StoredTable(PositionRows.prefix, .goesBack),
    ]
}
