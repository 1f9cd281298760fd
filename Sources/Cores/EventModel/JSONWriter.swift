import CScan

/// Writes compact JSON into a buffer of fixed size. What does not fit is only measured, so a second run has the exact size.
package struct JSONWriter {
    /// A control character takes six bytes.
    private static let maximumExpansion: Int = 6
    /// Strings are escaped in pieces, of which only those near the end of the buffer must be measured first.
    private static let pieceBytes: Int = 2_048

    private let buffer: UnsafeMutableBufferPointer<UInt8>
    private var count: Int = 0

    /// The text that `write` produces. It runs once if the text has at most `capacity` bytes, and otherwise twice.
    package static func bytes(capacity: Int, _ write: (inout JSONWriter) -> Void) -> [UInt8] {
        var needed = 0
        let text = [UInt8](unsafeUninitializedCapacity: capacity) { buffer, count in
            var writer = JSONWriter(buffer: UnsafeMutableBufferPointer(start: buffer.baseAddress, count: capacity))
            write(&writer)
            needed = writer.count
            count = needed <= capacity ? needed : 0
        }
        return needed <= capacity ? text : bytes(capacity: needed, write)
    }

    /// Writes punctuation and names as they are.
    package mutating func write(syntax text: StaticString) {
        let length = text.utf8CodeUnitCount
        if length <= buffer.count - count {
            buffer.baseAddress?.advanced(by: count).update(from: text.utf8Start, count: length)
        }
        count += length
    }

    /// Writes bytes as a string. What is not UTF-8 becomes U+FFFD.
    package mutating func write(utf8 bytes: [UInt8]) {
        guard (try? UTF8Span(validating: bytes.span)) != nil else {
            return write(string: String(decoding: bytes, as: UTF8.self))
        }
        write(valid: bytes.span)
    }

    /// Recursion is bounded by the nesting, which parsing bounded.
    package mutating func write(_ value: JSONValue) {
        switch value {
        case .null: write(lexeme: "null")
        case .bool(let value): write(lexeme: value ? "true" : "false")
        case .number(let lexeme): write(lexeme: lexeme)
        case .string(let text): write(string: text)
        case .array(let elements):
            write(mark: "[")
            for index in elements.indices {
                if index > 0 { write(mark: ",") }
                write(elements[index])
            }
            write(mark: "]")
        case .object(let object):
            write(mark: "{")
            for index in object.members.indices {
                if index > 0 { write(mark: ",") }
                write(string: object.members[index].key)
                write(mark: ":")
                write(object.members[index].value)
            }
            write(mark: "}")
        }
    }

    private mutating func write(mark: Unicode.Scalar) { write(byte: UInt8(ascii: mark)) }

    private mutating func write(lexeme: String) {
        for byte in lexeme.utf8 { write(byte: byte) }
    }

    private mutating func write(byte: UInt8) {
        if count < buffer.count { buffer[count] = byte }
        count += 1
    }

    package mutating func write(string: String) { write(valid: string.utf8.span) }

    private mutating func write(valid string: Span<UInt8>) {
        write(mark: "\"")
        string.withUnsafeBufferPointer { text in
            for start in stride(from: 0, to: text.count, by: Self.pieceBytes) {
                escape(text.baseAddress?.advanced(by: start), length: min(Self.pieceBytes, text.count - start))
            }
        }
        write(mark: "\"")
    }

    private mutating func escape(_ text: UnsafePointer<UInt8>?, length: Int) {
        let room = buffer.count - count
        if room < length * Self.maximumExpansion, case let needed = cscan_escaped_length(text, length), room < needed {
            count += needed
        } else {
            count += cscan_escape(text, length, buffer.baseAddress?.advanced(by: count))
        }
    }
}
