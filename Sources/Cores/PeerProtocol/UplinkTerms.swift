import SansIO

/// How one side of an uplink wants the link to be used. By sending its terms, it also says that it reads the ``CompactFormat``, and
/// that reports are sent on change and on request.
///
/// Layout: a byte of flags, and the rate (4 bytes, big-endian, 0 for none). Readers skip unknown flags and further bytes.
public struct UplinkTerms: Sendable, Equatable {
    /// Whether an idle link is pinged rarely.
    public var isMetered: Bool
    /// The average rate that each side may send; nil for no limit.
    public var bytesPerSecond: Int?

    /// Creates terms.
    public init(isMetered: Bool = false, bytesPerSecond: Int? = nil) {
        (self.isMetered, self.bytesPerSecond) = (isMetered, bytesPerSecond)
    }

    /// The bytes of the terms.
    public var encoded: [UInt8] {
        var bytes: [UInt8] = [isMetered ? 1 : 0]
        bytes.appendInteger(UInt32(clamping: bytesPerSecond ?? 0))
        return bytes
    }

    /// Decodes terms.
    public init(decoding bytes: [UInt8]) throws(FrameError) {
        var reader = FrameReader(bytes)
        let (flags, rate) = (try reader.byte(), try reader.integer(UInt32.self))
        self.init(isMetered: flags & 1 != 0, bytesPerSecond: rate == 0 ? nil : Int(rate))
    }
}
