import ServiceKit

extension StoredTable {
    package static let ofLogs: [StoredTable] = [
        StoredTable(LogGroup.self),
        StoredTable(LogStream.self),
        StoredTable(LogPolicy.self),
        StoredTable(DeliveryPart.self),
        StoredTable(LogStorage.Row.self),
    ]
}
