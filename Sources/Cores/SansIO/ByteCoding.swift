extension [UInt8] {
    /// An array of `count` zeros. `init(repeating:count:)` and `init(unsafeUninitializedCapacity:)` look up type metadata in each
    /// call, which takes about 400 instructions more.
    @inlinable
    public init(zeros count: Int) { self.init(repeatElement(0, count: count)) }

    /// Appends an integer in network byte order.
    @inlinable
    public mutating func appendInteger(_ value: some FixedWidthInteger) {
        Swift.withUnsafeBytes(of: value.bigEndian) { append(contentsOf: $0) }
    }
}

/// Reads bytes from front to back. The bytes may come from anyone: a read beyond the end returns nil.
public struct ByteReader {
    /// All bytes, which may include others before and after the part that is read.
    public let bytes: [UInt8]
    /// The position of the next read.
    public var position: Int
    /// The end of the part that is read.
    public let end: Int

    /// Reads all of `bytes`.
    @inlinable
    public init(_ bytes: [UInt8]) {
        self.init(bytes, 0..<bytes.count)
    }

    /// Reads a part of `bytes`. The range must be within them.
    @inlinable
    public init(_ bytes: [UInt8], _ range: Range<Int>) {
        precondition(range.lowerBound >= 0 && range.upperBound <= bytes.count, "\(range) of \(bytes.count) bytes")
        self.bytes = bytes
        position = range.lowerBound
        end = range.upperBound
    }

    /// The number of remaining bytes.
    @inlinable public var remaining: Int { end - position }

    /// The next byte.
    @inlinable
    public mutating func byte() -> UInt8? {
        guard position < end else { return nil }
        defer { position += 1 }
        return bytes[position]
    }

    /// The next integer, in network byte order.
    @inlinable
    public mutating func integer<Value: FixedWidthInteger>(_: Value.Type) -> Value? {
        guard remaining >= MemoryLayout<Value>.size else { return nil }
        defer { position += MemoryLayout<Value>.size }
        return bytes.withUnsafeBytes { Value(bigEndian: $0.loadUnaligned(fromByteOffset: position, as: Value.self)) }
    }

    /// Skips the next `count` bytes and returns their range.
    @inlinable
    public mutating func range(_ count: Int) -> Range<Int>? {
        guard count >= 0, remaining >= count else { return nil }
        defer { position += count }
        return position..<(position + count)
    }
}
