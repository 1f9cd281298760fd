import ServiceKit

extension StoredTable {
    package static let ofPartners: [StoredTable] = [StoredTable(EventSource.self), StoredTable(PartnerSource.self)]
}
