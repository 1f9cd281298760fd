import EventModel
import Router

/// The entries of PutEvents as an I/O loop has read them, with validated details.
final class ParsedEntries: Sendable {
    private static let maximumEntries: Int = Quotas().entriesPerPutEvents
    /// A short resource takes several times its size in memory, which no limit counts while the call waits.
    private static let maximumResources: Int = 128

    let entries: [PutEventsEntry]

    init?(_ body: [UInt8]) {
        guard var entries = EntryReader.entries(in: body, limit: Self.maximumEntries),
            entries.reduce(0, { $0 + $1.resources.count }) <= Self.maximumResources
        else { return nil }
        for index in entries.indices { entries[index].compactDetail() }
        self.entries = entries
    }
}
