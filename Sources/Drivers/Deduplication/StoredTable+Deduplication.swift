import ServiceKit

extension StoredTable {
    package static let ofDeduplication: [StoredTable] = [
        StoredTable(DurableWindow.configurationKey, .goesBack), StoredTable(InboxWindow.markerPrefix, .goesBack),
    ]
}
