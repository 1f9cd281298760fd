import EmbeddedStore

/// Reads the section `store`.
enum StoreReader {
    static func read(_ reader: ConfigurationReader, into store: inout EmbeddedStoreConfiguration) {
        if let value = reader.integer("journalSegmentMegabytes", in: 1...4_096) {
            store.journalSegmentBytes = value << 20
        }
        if let value = reader.integer("journalLimitMegabytes", in: 4...1_048_576) {
            store.journalLimitBytes = value << 20
        }
        if let value = reader.integer("minimumFreeMegabytes", in: 0...1_048_576) {
            store.minimumFreeBytes = UInt64(value) << 20
        }
        if let value = reader.integer("historyMegabytes", in: 0...1_048_576) { store.historyBytes = value << 20 }
        if let value = reader.integer("scrubMegabytesPerSecond", in: 1...4_096) {
            store.scrubBytesPerSecond = value << 20
        }
        if let value = reader.integer("scrubIntervalHours", in: 0...8_760) { store.scrubIntervalHours = value }
        reader.finish()
    }
}
