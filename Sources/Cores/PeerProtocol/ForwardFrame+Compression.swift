import SansIO

/// Compressed frames for slow links.
///
/// Layout: like a frame, but the highest bit of the version is set. The first four bytes are followed by the number of
/// bytes that come after them in the uncompressed frame (4 bytes, big-endian), and by these bytes, compressed. A
/// compressed frame is sent only to nodes whose answers say that they accept it. To an earlier release, it has a
/// version that the release does not support, and the release says so.
extension ForwardFrame {
    /// Smaller frames are not compressed.
    public static let leastCompressed = 1_024
    /// The maximum compression ratio. A frame that exceeds it is neither compressed nor accepted, because it may be an
    /// attack.
    public static let maximumRatio = 64
    private static let compressedBit: UInt8 = 0x80
    private static let headBytes = 4

    /// Whether some bytes are marked as a compressed frame.
    public static func isCompressed(_ bytes: [UInt8]) -> Bool {
        bytes.count > headBytes && bytes[0] == mark.0 && bytes[1] == mark.1 && bytes[2] & compressedBit != 0
    }

    /// A compressed frame; nil if compression saves less than a tenth.
    public static func compressed(_ frame: [UInt8], by compressor: some CompressionPort) -> [UInt8]? {
        guard frame.count >= leastCompressed, let small = compressor.compress(frame[headBytes...]),
            (small.count + headBytes) * 10 < frame.count * 9,
            frame.count - headBytes <= small.count * maximumRatio
        else { return nil }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(small.count + 2 * headBytes)
        bytes.append(contentsOf: [mark.0, mark.1, frame[2] | compressedBit, frame[3]])
        bytes.appendInteger(UInt32(frame.count - headBytes))
        bytes.append(contentsOf: small)
        return bytes
    }

    /// The uncompressed frame; a frame that is not compressed is returned unchanged.
    ///
    /// - Throws: ``FrameError`` if the frame would exceed the size limit or the maximum ratio, or if it does not have
    ///   the announced size.
    public static func expanded(
        _ bytes: [UInt8],
        by compressor: some CompressionPort,
        limits: FrameLimits = FrameLimits()
    ) throws(FrameError) -> [UInt8] {
        guard isCompressed(bytes) else { return bytes }
        var reader = FrameReader(bytes)
        _ = try reader.skip(headBytes)
        let count = Int(try reader.integer(UInt32.self))
        guard count <= limits.frameBytes - headBytes, count <= reader.remaining * maximumRatio else {
            throw FrameError(.tooLarge, "\(reader.remaining) compressed bytes announce \(count) uncompressed ones")
        }
        guard let plain = compressor.expand(bytes[reader.position...], count: count) else {
            throw FrameError(.malformed, "the compressed bytes do not expand to the announced \(count) bytes")
        }
        var frame: [UInt8] = []
        frame.reserveCapacity(count + headBytes)
        frame.append(contentsOf: [bytes[0], bytes[1], bytes[2] & ~compressedBit, bytes[3]])
        frame.append(contentsOf: plain)
        return frame
    }
}
