import Arrivals
import StorePorts

/// Reads the heads of stored events. Most events of a batch have come the same way, so it decodes their hops only once.
package struct EventHeadReader {
    /// The last head that had hops, and its event.
    private var latest: StoredEvent.Head?
    private var source: [UInt8] = []

    package init() {}

    /// Nil if the event has no valid head.
    package mutating func head(of event: [UInt8]) -> StoredEvent.Head? {
        if let end = latest?.end, begins(event, likeSourceUpTo: end) { return latest }
        guard let head = StoredEvent.Head(of: event) else { return nil }
        if !head.hops.isEmpty { (latest, source) = (head, event) }
        return head
    }

    private func begins(_ event: [UInt8], likeSourceUpTo end: Int) -> Bool {
        event.prefix(end).withUnsafeBytes { bytes in
            source.prefix(end).withUnsafeBytes { $0.commonSuffixCount(with: bytes) == end }
        }
    }
}
