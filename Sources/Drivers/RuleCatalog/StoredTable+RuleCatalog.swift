import ServiceKit

extension StoredTable {
    package static let ofRuleCatalog: [StoredTable] = [
        StoredTable(CatalogDelta.busPrefix, .goesBack),
        StoredTable(CatalogDelta.rulePrefix, .goesBack),
        StoredTable(CatalogDelta.revisionPrefix, .goesBack),
        StoredTable(Catalog.epochKey, .goesBack),
        StoredTable(Catalog.hostedKey, .goesBack),
        StoredTable(MoveRecord.prefix, .followsDeparture),
    ]
}
