import ServiceKit

extension StoredTable {
    package static let ofHTTPTargets: [StoredTable] = [StoredTable(Connection.self), StoredTable(APIDestination.self)]
}
