// These are public, because the compiler inlines no `package` function into another module.

extension String {
    /// Compares bytes, like `utf8.starts(with:)`, but several times as fast. `hasPrefix` compares by canonical equivalence.
    @inlinable
    public func hasBytePrefix(_ prefix: String) -> Bool {
        let (bytes, expected) = (utf8.span, prefix.utf8.span)
        guard bytes.count >= expected.count else { return false }
        for index in expected.indices where bytes[index] != expected[index] { return false }
        return true
    }

    /// Decodes UTF-8, and replaces what is invalid.
    @inlinable
    public init(decoding bytes: Span<UInt8>) {
        self = bytes.withUnsafeBufferPointer { String(decoding: $0, as: UTF8.self) }
    }

    /// Nil unless the bytes are UTF-8. `String(validating:as:)` looks up type metadata, which takes several times as long.
    @inlinable
    public init?(validating bytes: Span<UInt8>) {
        guard let text = try? UTF8Span(validating: bytes) else { return nil }
        self.init(copying: text)
    }

    /// Decodes UTF-8, or else Latin-1. It is for forms and headers, which senders write in either.
    public init(utf8OrLatin1 bytes: Span<UInt8>) {
        if let text = String(validating: bytes) {
            self = text
        } else {
            self = String(decoding: [UInt8](copying: bytes).map { UInt16($0) }, as: UTF16.self)
        }
    }

    /// Joins texts with one allocation. Interpolation takes three times as many instructions for an ARN.
    @inlinable
    public init(joining parts: String...) {
        self.init(unsafeUninitializedCapacity: parts.reduce(0) { $0 + $1.utf8.count }) { buffer in
            var count = 0
            for var part in parts {
                count = part.withUTF8 { buffer[count...].initialize(fromContentsOf: $0) }
            }
            return count
        }
    }
}

extension [UInt8] {
    /// Copies the bytes.
    @inlinable
    public init(copying bytes: Span<UInt8>) {
        self = bytes.withUnsafeBufferPointer { Array($0) }
    }

    /// Appends the bytes of a text, in half the instructions of `append(contentsOf: text.utf8)`.
    @inlinable
    public mutating func append(utf8 text: String) {
        var text = text
        text.withUTF8 { append(contentsOf: $0) }
    }
}

extension Span<UInt8> {
    /// The index of the first such byte in a range, or else the end of the range.
    @inlinable
    public func end(at byte: UInt8, in range: Range<Int>) -> Int {
        let ones: UInt64 = 0x0101_0101_0101_0101
        let start = skipWords(in: range) { word in
            let difference = word ^ (ones &* UInt64(byte))
            return (difference &- ones) & ~difference & (ones &* 0x80) == 0
        }
        for index in start..<range.upperBound where self[index] == byte { return index }
        return range.upperBound
    }

    /// Passes over eight bytes at a time while they are of no interest, and returns the index of the rest.
    @inlinable @inline(__always)
    public func skipWords(in range: Range<Int>, while isPlain: (UInt64) -> Bool) -> Int {
        precondition(range.lowerBound >= 0 && range.upperBound <= count, "the range is not within the bytes")
        return withUnsafeBytes { bytes in
            var index = range.lowerBound
            while range.upperBound &- index >= 8, isPlain(bytes.loadUnaligned(fromByteOffset: index, as: UInt64.self)) {
                index &+= 8
            }
            return index
        }
    }

    /// The text from `start` up to a separator, behind which `start` then is; nil if no separator follows.
    @inlinable
    public func text(from start: inout Int, upTo separator: UInt8) -> String? {
        let end = end(at: separator, in: start..<count)
        guard end < count else { return nil }
        defer { start = end + 1 }
        return String(decoding: extracting(start..<end))
    }

    /// Whether the bytes begin with those of a literal.
    @inlinable
    public func starts(with text: StaticString) -> Bool {
        guard count >= text.utf8CodeUnitCount else { return false }
        for index in 0..<text.utf8CodeUnitCount where self[index] != text.utf8Start[index] { return false }
        return true
    }

    /// Whether these are the bytes of a literal.
    @inlinable
    public func equals(_ text: StaticString) -> Bool { count == text.utf8CodeUnitCount && starts(with: text) }
}
