import ServiceKit

extension StoredTable {
    package static let ofWebhookSources: [StoredTable] = [
        StoredTable(WebhookSource.self), StoredTable(ReceiptBlock.keyPrefix, .goesBack),
    ]
}
