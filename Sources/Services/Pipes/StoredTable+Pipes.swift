import ServiceKit

extension StoredTable {
    package static let ofPipes: [StoredTable] = [StoredTable(Pipe.self)]
}
