import PeerProtocol
import SansIO

/// The form and the pace of one uplink's messages, as its two sides have agreed. Messages must reach the channel in the order in which
/// they were encoded.
final class UplinkWire {
    /// Nil until the other side has sent its terms, which an older edge that hands over its backlog may never do.
    private(set) var peerTerms: UplinkTerms?
    /// The limit for what this side sends.
    private(set) var pacer: LinkPacer?
    /// Whether the other side waits for a report. A new uplink may lead to a process that has none.
    var isReportRequested: Bool = true

    private let economy: UplinkEconomy
    private let clock: any ClockPort
    private var encoder: CompactEncoder
    private var decoder: CompactDecoder
    private var countedContextBytes: Int = 0
    private var releasedAt: Int64

    /// A context that is not used for this time, or at most twice as long, is released.
    private static let contextLife: Duration = .seconds(3_600)

    init(_ economy: UplinkEconomy, clock: any ClockPort) {
        (self.economy, self.clock, pacer) = (economy, clock, economy.pacer)
        (encoder, decoder) = (CompactEncoder(economy.compressor), CompactDecoder(economy.compressor))
        releasedAt = clock.uptime.milliseconds
    }

    deinit { economy.contextBytes -= countedContextBytes }

    /// The first message of this side.
    var offer: ChannelMessage { ChannelMessage(.terms, body: economy.terms.encoded) }

    /// Whether this side sends the short form.
    var isCompact: Bool { economy.compresses && peerTerms != nil }

    /// How many checks for silence are skipped after a message. A metered edge pings after two minutes, for which carriers keep an idle
    /// connection. The other side waits longer, so that their pings do not cross.
    var restingWatches: Int { economy.terms.isMetered ? 7 : peerTerms?.isMetered == true ? 8 : 0 }

    func encode(_ message: ChannelMessage) -> [UInt8] {
        let bytes = isCompact ? encoder.encode(message) : message.encoded
        if CompactFormat.isQuestion(bytes) {
            economy.statistics.sentRequests += 1
            economy.statistics.bytesBeforeCompression += UInt64(message.body.count)
            economy.statistics.bytesAfterCompression += UInt64(bytes.count)
            countContexts()
        }
        countSent(bytes)
        return bytes
    }

    func decode(_ bytes: [UInt8], limits: FrameLimits) throws(FrameError) -> ChannelMessage? {
        economy.statistics.receivedBytes += UInt64(bytes.count)
        if CompactFormat.isQuestion(bytes) { economy.statistics.receivedRequests += 1 }
        defer { countContexts() }
        let message = try decoder.decode(bytes, limits: limits)
        if message?.kind == .reportRequest { isReportRequested = true }
        if let message, message.kind == .terms, peerTerms == nil {
            peerTerms = try UplinkTerms(decoding: message.body)
            pacer = pacer ?? peerTerms?.bytesPerSecond.map { LinkPacer(bytesPerSecond: $0, clock: clock) }
        }
        return message
    }

    /// The messages that release idle contexts, which must be sent now.
    func releaseIdleContexts() -> [[UInt8]] {
        guard clock.uptime.milliseconds - releasedAt >= Self.contextLife.milliseconds else { return [] }
        releasedAt = clock.uptime.milliseconds
        let messages = encoder.releaseIdle()
        messages.forEach(countSent)
        countContexts()
        return messages
    }

    private func countSent(_ bytes: [UInt8]) {
        economy.statistics.sentBytes += UInt64(bytes.count)
        pacer?.charge(bytes.count)
    }

    private func countContexts() {
        let bytes = encoder.contextBytes + decoder.contextBytes
        economy.contextBytes += bytes - countedContextBytes
        countedContextBytes = bytes
    }
}

extension UplinkSession {
    /// Whether a frame is sent in short form, so that compressing it first would gain nothing.
    func compacts(_ frame: [UInt8]) -> Bool {
        wire?.isCompact == true && frame.count <= CompactFormat.maximumFrameBytes
    }
}
