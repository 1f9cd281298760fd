import ServiceKit

extension StoredTable {
    package static let ofBrokers: [StoredTable] = [StoredTable(BrokerSource.self), StoredTable(BrokerDestination.self)]
}
