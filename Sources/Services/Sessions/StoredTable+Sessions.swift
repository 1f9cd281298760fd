import ServiceKit

extension StoredTable {
    package static let ofSessions: [StoredTable] = [StoredTable(SessionKeyRecord.self)]
}
