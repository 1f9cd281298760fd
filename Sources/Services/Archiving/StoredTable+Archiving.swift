import RuleCatalog
import ServiceKit

extension StoredTable {
    package static let ofArchiving: [StoredTable] = [
        StoredTable(inCatalog: ArchiveRecord.self),
        StoredTable(inCatalog: DeletedArchiveRecord.self),
        StoredTable(ReplayAddress.keyPrefix, .goesBack),
    ]
}
