import ServiceKit

extension StoredTable {
    package static let ofMappings: [StoredTable] = [StoredTable(Mapping.self)]
}
