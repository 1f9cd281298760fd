import CScan

/// Writes compact JSON with one allocation. The same code runs twice: without a buffer to measure the text, then to fill it.
struct JSONWriter {
    private let buffer: UnsafeMutablePointer<UInt8>?
    private var count: Int = 0

    static func bytes(of value: JSONValue) -> [UInt8] {
        var measure = JSONWriter(buffer: nil)
        measure.write(value)
        return Array(unsafeUninitializedCapacity: measure.count) { buffer, count in
            var writer = JSONWriter(buffer: buffer.baseAddress)
            writer.write(value)
            count = writer.count
        }
    }

    /// Recursion is bounded by the nesting, which parsing bounded.
    private mutating func write(_ value: JSONValue) {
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

    private mutating func write(mark: Unicode.Scalar) {
        buffer?[count] = UInt8(ascii: mark)
        count += 1
    }

    private mutating func write(lexeme: String) {
        for byte in lexeme.utf8 {
            buffer?[count] = byte
            count += 1
        }
    }

    private mutating func write(string: String) {
        write(mark: "\"")
        let output = buffer?.advanced(by: count)
        count += string.utf8.span.withUnsafeBufferPointer { text in
            guard let output else { return cscan_escaped_length(text.baseAddress, text.count) }
            return cscan_escape(text.baseAddress, text.count, output)
        }
        write(mark: "\"")
    }
}
