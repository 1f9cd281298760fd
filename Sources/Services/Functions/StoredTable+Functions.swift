import RuleCatalog
import ServiceKit

extension StoredTable {
    package static let ofFunctions: [StoredTable] = [
        StoredTable(inCatalog: FunctionRecord.self),
        StoredTable(inCatalog: VersionRecord.self),
        StoredTable(CodeManifest.self),
        StoredTable(CodeManifest.partPrefix, CodeManifest.restoration),
    ]
}
