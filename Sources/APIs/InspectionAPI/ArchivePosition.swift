import Router
import StorePorts

/// Where a search goes on: within the page that follows a cursor of the store.
struct ArchivePosition {
    var page: ArchiveCursor?
    /// How many events of that page were searched.
    var count: Int = 0
    /// The fingerprint of the last of them.
    var last: UInt64 = 0

    /// The index of the next event. A late or expired block shifts the page, which is then searched again, so that no event is missed.
    func index(in events: [ArchivedEvent]) -> Int {
        count > 0 && count <= events.count && Fingerprint.of(events[count - 1].envelope) == last ? count : 0
    }

    /// The checksum only detects mistakes. A token grants nothing, because each call is authorized by itself.
    func token(for search: UInt64) -> String {
        let text = "\(page?.description ?? "")_\(count)_\(String(last, radix: 36))"
        return "\(text)_\(String(Fingerprint.of(text.utf8, after: search), radix: 36))"
    }
}

extension ArchivePosition {
    /// Nil unless ``token(for:)`` returns this text for the same search.
    init?(token: String, for search: UInt64) {
        let parts = token.split(separator: "_", omittingEmptySubsequences: false)
        guard parts.count == 4, let count = Int(parts[1]), let last = UInt64(parts[2], radix: 36) else { return nil }
        self.init(page: ArchiveCursor(String(parts[0])), count: count, last: last)
        guard self.token(for: search) == token else { return nil }
    }
}
