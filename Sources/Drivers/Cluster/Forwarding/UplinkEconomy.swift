import PeerProtocol
import SansIO

/// What the uplinks of a node share in order to use their links sparingly. It belongs to one shard.
public final class UplinkEconomy {
    /// Counts since the process started.
    public struct Statistics: Sendable, Equatable {
        /// The size of all messages, as they were sent.
        public var sentBytes: UInt64 = 0
        /// The size of all messages, as they were received.
        public var receivedBytes: UInt64 = 0
        /// Requests that were sent in short form.
        public var sentRequests: UInt64 = 0
        /// Their size before that.
        public var bytesBeforeCompression: UInt64 = 0
        /// Their size in short form.
        public var bytesAfterCompression: UInt64 = 0
        /// Requests that were received in short form.
        public var receivedRequests: UInt64 = 0
    }

    /// Counts.
    public internal(set) var statistics: Statistics = Statistics()
    /// The size of the compression contexts of all uplinks.
    public internal(set) var contextBytes: Int = 0

    private(set) var terms: UplinkTerms
    let compressor: any PrefixCompressionPort
    private(set) var compresses: Bool
    /// Limits what this side sends, over all its uplinks and beside them.
    private(set) var pacer: LinkPacer?

    /// Creates the shared part.
    ///
    /// - Parameters:
    ///   - terms: what this side asks of the other ones, and observes itself.
    ///   - compressor: compresses and expands requests.
    ///   - compresses: whether this side sends the short form; it always reads it.
    ///   - clock: time and timers of the shard.
    public init(terms: UplinkTerms, compressor: any PrefixCompressionPort, compresses: Bool, clock: any ClockPort) {
        (self.terms, self.compressor, self.compresses) = (terms, compressor, compresses)
        pacer = terms.bytesPerSecond.map { LinkPacer(bytesPerSecond: $0, clock: clock) }
    }

    /// Replaces the terms. The other sides learn them only with a new uplink.
    package func use(_ terms: UplinkTerms, compresses: Bool, clock: any ClockPort) {
        if terms.bytesPerSecond != self.terms.bytesPerSecond {
            pacer = terms.bytesPerSecond.map { LinkPacer(bytesPerSecond: $0, clock: clock) }
        }
        (self.terms, self.compresses) = (terms, compresses)
    }
}

/// How a node uses the links of edges: those that dial it, and its own.
package struct UplinkEconomies {
    package let accepted: UplinkEconomy
    package let dialled: UplinkEconomy

    package init(_ terms: UplinkTerms, compressor: any PrefixCompressionPort, compresses: Bool, clock: any ClockPort) {
        accepted = UplinkEconomy(terms: UplinkTerms(), compressor: compressor, compresses: compresses, clock: clock)
        dialled = UplinkEconomy(terms: terms, compressor: compressor, compresses: compresses, clock: clock)
    }

    package var receivedRequests: UInt64 { total(\.receivedRequests) }

    /// A count of both.
    package func total(_ count: KeyPath<UplinkEconomy.Statistics, UInt64>) -> UInt64 {
        accepted.statistics[keyPath: count] + dialled.statistics[keyPath: count]
    }

    /// The counts of a forwarder, which hands its requests to uplinks before they are compressed.
    package func completing(_ forwarder: ForwarderStatistics) -> ForwarderStatistics {
        var all = forwarder
        all.compressedRequests += total(\.sentRequests)
        all.bytesBeforeCompression += total(\.bytesBeforeCompression)
        all.bytesAfterCompression += total(\.bytesAfterCompression)
        all.bytes = all.bytes + total(\.bytesAfterCompression) - total(\.bytesBeforeCompression)
        return all
    }
}
