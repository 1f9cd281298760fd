import ServiceKit

extension StoredTable {
    package static let ofKeyManagement: [StoredTable] = [StoredTable(ManagedKey.self), StoredTable(KeyAlias.self)]
}
