import EventModel

/// Cuts a text that comes in pieces into JSON values of one line each. An array at the top stands for its elements.
///
/// It only finds where values end. Whoever reads them finds what is no JSON.
package struct JSONSequence {
    package struct Failure: Error, CustomStringConvertible {
        package let description: String
    }

    package struct Value: Equatable {
        /// The line where it begins, from 1 on.
        package var line: Int
        /// Its place among the values, from 1 on.
        package var number: Int
        /// Whether it begins in the line where the one before it ends.
        package var sharesLine: Bool
        package var bytes: [UInt8] = []
    }

    package private(set) var line: Int = 1
    private var count: Int = 0
    private var lineOfLastValue: Int = 0
    /// Where the array at the top begins, until it ends.
    private var lineOfArray: Int?
    private var previous: UInt8 = 0
    private var open: Value?
    private var depth: Int = 0
    private var isInString: Bool = false
    private var isEscaped: Bool = false
    /// Whether only white space has followed a line end within a value.
    private var isIndenting: Bool = false

    package init() {}

    /// The values that end in this piece.
    ///
    /// - Throws: an error that names a value longer than any event.
    package mutating func add(_ bytes: [UInt8]) throws -> [Value] {
        var values: [Value] = []
        for byte: UInt8 in bytes {
            if open == nil { begin(with: byte) }
            if open != nil, take(byte), let value: Value = end() { values.append(value) }
            if byte == 0x0D || byte == 0x0A && previous != 0x0D { line += 1 }
            previous = byte
        }
        if let open, open.bytes.count > 2 * Quotas.maximumEventBytes {
            throw Failure(
                description: "The value that begins in line \(open.line) is longer than any event."
            )
        }
        return values
    }

    /// The value that the end of the text cuts off, if there is one.
    ///
    /// - Throws: an error if an array is cut off between its elements.
    package mutating func finish() throws -> [Value] {
        if let value: Value = end() { return [value] }
        guard let lineOfArray else { return [] }
        throw Failure(description: "The array that begins in line \(lineOfArray) does not end.")
    }

    private mutating func begin(with byte: UInt8) {
        switch byte {
        // The last one separates records (RFC 7464).
        case 0x20, 0x09, 0x0A, 0x0D, 0x1E: break
        case UInt8(ascii: "[") where lineOfArray == nil: lineOfArray = line
        case UInt8(ascii: "]") where lineOfArray != nil: lineOfArray = nil
        case UInt8(ascii: ",") where lineOfArray != nil: break
        default:
            count += 1
            open = Value(line: line, number: count, sharesLine: line == lineOfLastValue)
        }
    }

    /// Returns whether the value has ended.
    private mutating func take(_ byte: UInt8) -> Bool {
        if byte == 0x0A || byte == 0x0D {
            isIndenting = true
            return isInString || depth == 0
        }
        if isIndenting {
            guard byte != 0x20, byte != 0x09 else { return false }
            isIndenting = false
            // Two tokens must not become one.
            if !"{[,:".utf8.contains(open?.bytes.last ?? 0), !"}]".utf8.contains(byte) { open?.bytes.append(0x20) }
        }
        open?.bytes.append(byte)
        guard !isInString else {
            isInString = isEscaped || byte != UInt8(ascii: "\"")
            isEscaped = !isEscaped && byte == UInt8(ascii: "\\")
            return false
        }
        switch byte {
        case UInt8(ascii: "\""): isInString = true
        case UInt8(ascii: "{"), UInt8(ascii: "["): depth += 1
        case UInt8(ascii: "}"), UInt8(ascii: "]"):
            depth -= 1
            return depth <= 0
        default: break
        }
        return false
    }

    private mutating func end() -> Value? {
        defer { (open, depth, isInString, isEscaped, isIndenting) = (nil, 0, false, false, false) }
        lineOfLastValue = line
        return open
    }
}
