import SansIO

/// Besides integers, the messages of the protocol contain digests and short texts.
extension [UInt8] {
    mutating func append(_ value: Digest128) {
        appendInteger(value.high)
        appendInteger(value.low)
    }

    /// Appends up to 255 bytes after their number.
    mutating func appendShort(_ bytes: some Collection<UInt8>) {
        precondition(bytes.count <= 255, "\(bytes.count) bytes in a short field")
        append(UInt8(truncatingIfNeeded: bytes.count))
        append(contentsOf: bytes)
    }
}

extension ByteReader {
    mutating func digest() -> Digest128? {
        guard remaining >= 16, let high = integer(UInt64.self), let low = integer(UInt64.self) else { return nil }
        return Digest128(high: high, low: low)
    }

    /// The range of the bytes of a short field.
    mutating func short() -> Range<Int>? {
        byte().flatMap { range(Int($0)) }
    }

    /// A short field with UTF-8 text of at most `limit` bytes.
    mutating func text(limit: Int) -> String? {
        guard let range = short(), range.count <= limit else { return nil }
        return String(validating: bytes[range].span)
    }
}
