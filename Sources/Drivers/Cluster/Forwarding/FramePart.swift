import SansIO

/// A part of a large frame. Parts are sent as inquiries.
///
/// Layout, big-endian: `FP`, version 1, the event (8 bytes), the digest (8), the size of the frame (4), the offset (4), the bytes.
package struct FramePart {
    /// Names a frame. A later attempt has the same key, and so continues where an earlier one broke off.
    package struct Key: Hashable {
        /// The sequence of the event at its sender. It keeps the events of two accounts apart, whatever their digests.
        var event: UInt64
        var digest: UInt64
        var size: Int
    }

    /// The response to a part. Layout: `FP`, version 1, the kind (1 byte), and the count (4) or the frame.
    package enum Reply: Equatable {
        /// The receiver has this many bytes from the beginning of the frame.
        case received(Int)
        /// The frame was complete, and this is the encoded response to it.
        case answered([UInt8])
        /// The receiver does not collect this frame, which must be sent whole.
        case refused

        package var encoded: [UInt8] {
            switch self {
            case .received(let count):
                var bytes = FramePart.mark + [1]
                bytes.appendInteger(UInt32(count))
                return bytes
            case .answered(let frame): return FramePart.mark + [2] + frame
            case .refused: return FramePart.mark + [3]
            }
        }

        init?(decoding bytes: [UInt8]) {
            guard FramePart.isPart(bytes), bytes.count > FramePart.mark.count else { return nil }
            let rest = Array(bytes[(FramePart.mark.count + 1)...])
            var reader = ByteReader(rest)
            switch bytes[FramePart.mark.count] {
            case 1: self = reader.integer(UInt32.self).map { .received(Int($0)) } ?? .refused
            case 2: self = .answered(rest)
            default: self = .refused
            }
        }
    }

    var key: Key
    var offset: Int
    var bytes: ArraySlice<UInt8>

    private static let mark: [UInt8] = [0x46, 0x50, 1]
    private static let headerBytes: Int = 27

    package static func isPart(_ bytes: [UInt8]) -> Bool { bytes.starts(with: mark) }

    var encoded: [UInt8] {
        var all = Self.mark
        all.reserveCapacity(Self.headerBytes + bytes.count)
        all.appendInteger(key.event)
        all.appendInteger(key.digest)
        all.appendInteger(UInt32(key.size))
        all.appendInteger(UInt32(offset))
        all.append(contentsOf: bytes)
        return all
    }
}

extension FramePart {
    /// Nil if the part is empty or does not lie within its frame.
    init?(decoding all: [UInt8]) {
        guard Self.isPart(all), all.count > Self.headerBytes else { return nil }
        var reader = ByteReader(Array(all[Self.mark.count..<Self.headerBytes]))
        guard let event = reader.integer(UInt64.self), let digest = reader.integer(UInt64.self),
            let size = reader.integer(UInt32.self), let offset = reader.integer(UInt32.self),
            Int(offset) + all.count - Self.headerBytes <= Int(size)
        else { return nil }
        let key = Key(event: event, digest: digest, size: Int(size))
        self.init(key: key, offset: Int(offset), bytes: all[Self.headerBytes...])
    }
}

extension FramePart.Key {
    init(event: UInt64, frame: [UInt8]) {
        var digest: UInt64 = 0
        frame.withUnsafeBytes { bytes in
            var offset = 0
            while offset < bytes.count {
                let isWord = offset + 8 <= bytes.count
                let word = isWord ? bytes.loadUnaligned(fromByteOffset: offset, as: UInt64.self) : UInt64(bytes[offset])
                digest = (digest ^ word) &* 0x9E37_79B9_7F4A_7C15
                digest ^= digest >> 29
                offset += isWord ? 8 : 1
            }
        }
        self.init(event: event, digest: digest, size: frame.count)
    }
}
