import CScan
import SansIO

/// Finds, decodes and writes JSON strings in bytes.
public enum JSONStrings {
    /// Returns the offset of the closing quote of the string whose first byte is at `start`.
    static func end(of bytes: [UInt8], from start: Int) throws(JSONError) -> (end: Int, hasEscapes: Bool) {
        var position = start
        var hasEscapes = false
        while true {
            position = plainEnd(bytes, position)
            guard position < bytes.count else { throw JSONError(.unexpectedEnd, at: position) }
            let byte = bytes[position]
            if byte == UInt8(ascii: "\"") {
                return (position, hasEscapes)
            } else if byte == UInt8(ascii: "\\") {
                hasEscapes = true
                position = try escapeEnd(bytes, position)
                if bytes[position - 1] == UInt8(ascii: "\"") { position = escapedQuotesEnd(bytes, position) }
            } else if byte < 0x20 {
                throw JSONError(.controlCharacter, at: position)
            } else {
                position = try scalarEnd(bytes, position)
            }
        }
    }

    /// The offset of the first byte from `start` on that is a quote, a backslash, a control character or not ASCII.
    @inline(__always)
    static func plainEnd(_ bytes: [UInt8], _ start: Int) -> Int {
        bytes.withUnsafeBufferPointer { text in
            guard let base = text.baseAddress else { return start }
            let end: UnsafePointer<UInt8> = cscan_plain_end(base + start, base + text.count)
            return end - base
        }
    }

    /// Passes over text in which only quotes are escaped, as in JSON text inside of a string, and returns an offset between two
    /// characters of it. Most of the incoming bytes are such text.
    private static func escapedQuotesEnd(_ bytes: [UInt8], _ start: Int) -> Int {
        bytes.withUnsafeBufferPointer { text in
            guard let base = text.baseAddress else { return start }
            let end: UnsafePointer<UInt8> = cscan_escaped_quotes_end(base + start, base + text.count)
            return end - base
        }
    }

    /// Returns the offset behind an escape. It is inlined, because JSON text inside of a string has an escape every few bytes.
    @inline(__always)
    private static func escapeEnd(_ bytes: [UInt8], _ start: Int) throws(JSONError) -> Int {
        guard start + 1 < bytes.count else { throw JSONError(.unexpectedEnd, at: bytes.count) }
        switch bytes[start + 1] {
        case UInt8(ascii: "\""), UInt8(ascii: "\\"), UInt8(ascii: "/"), UInt8(ascii: "b"), UInt8(ascii: "f"),
            UInt8(ascii: "n"), UInt8(ascii: "r"), UInt8(ascii: "t"):
            return start + 2
        case UInt8(ascii: "u"):
            guard hexValue(bytes, start + 2) != nil else { throw JSONError(.invalidEscape, at: start) }
            return start + 6
        default:
            throw JSONError(.invalidEscape, at: start)
        }
    }

    /// Checks one multi-byte UTF-8 sequence (RFC 3629) and returns the offset after it.
    private static func scalarEnd(_ bytes: [UInt8], _ start: Int) throws(JSONError) -> Int {
        let first = bytes[start]
        let length: Int
        var secondLow: UInt8 = 0x80
        var secondHigh: UInt8 = 0xBF
        switch first {
        case 0xC2...0xDF: length = 2
        case 0xE0...0xEF:
            length = 3
            if first == 0xE0 { secondLow = 0xA0 }
            if first == 0xED { secondHigh = 0x9F }
        case 0xF0...0xF4:
            length = 4
            if first == 0xF0 { secondLow = 0x90 }
            if first == 0xF4 { secondHigh = 0x8F }
        default: throw JSONError(.invalidUTF8, at: start)
        }
        guard start + length <= bytes.count, bytes[start + 1] >= secondLow, bytes[start + 1] <= secondHigh else {
            throw JSONError(.invalidUTF8, at: start)
        }
        for offset in (start + 2)..<max(start + 2, start + length) where bytes[offset] & 0xC0 != 0x80 {
            throw JSONError(.invalidUTF8, at: start)
        }
        return start + length
    }

    /// The value of four hexadecimal digits at `offset`, or nil.
    static func hexValue<Text: RandomAccessCollection>(_ bytes: Text, _ offset: Int) -> UInt32?
    where Text.Element == UInt8, Text.Index == Int {
        guard offset + 4 <= bytes.count else { return nil }
        var value: UInt32 = 0
        for index in offset..<(offset + 4) {
            guard let digit = Hexadecimal.value(bytes[index]) else { return nil }
            value = value << 4 | UInt32(digit)
        }
        return value
    }

    /// Appends the decoded bytes of a string token.
    ///
    /// An unpaired surrogate escape is decoded to its three-byte WTF-8 form, so that it only equals itself (spec:
    /// patterns §2.19).
    ///
    /// - Parameters:
    ///   - bytes: the text that contains the token.
    ///   - token: a key or string token of that text.
    ///   - output: receives the decoded bytes.
    public static func decode(_ bytes: [UInt8], _ token: JSONToken, into output: inout [UInt8]) {
        guard token.hasEscapes else {
            output.append(contentsOf: bytes[token.start..<token.end])
            return
        }
        let decoded = [UInt8](unsafeUninitializedCapacity: token.end - token.start) { buffer, count in
            count = decode(bytes, token, into: buffer).count
        }
        output.append(contentsOf: decoded)
    }

    /// The decoded text of a string token; unpaired surrogates become U+FFFD.
    public static func text(_ bytes: [UInt8], _ token: JSONToken) -> String {
        guard token.hasEscapes else { return String(decoding: bytes[token.range], as: UTF8.self) }
        return String(unsafeUninitializedCapacity: token.end - token.start) { buffer in
            decode(bytes, token, into: buffer).count
        }
    }

    /// The bytes of ``text(_:_:)``, without a string in between.
    public static func utf8(_ bytes: [UInt8], _ token: JSONToken) -> [UInt8] {
        guard token.hasEscapes else { return Array(bytes[token.range]) }
        var decoded = [UInt8](zeros: token.end - token.start)
        let (count, hasSurrogates) = decoded.withUnsafeMutableBufferPointer { buffer in
            let writer = decode(bytes, token, into: buffer)
            return (writer.count, writer.hasSurrogates)
        }
        decoded.removeLast(decoded.count - count)
        return hasSurrogates ? Array(text(bytes, token).utf8) : decoded
    }

    private static func decode(
        _ bytes: [UInt8],
        _ token: JSONToken,
        into buffer: UnsafeMutableBufferPointer<UInt8>
    ) -> ByteWriter {
        bytes.withUnsafeBufferPointer { write(UnsafeBufferPointer(rebasing: $0[token.range]), into: buffer) }
    }

    /// Decodes the escapes of a string.
    ///
    /// - Parameters:
    ///   - text: the bytes between the quotes. Invalid escapes are not reported.
    ///   - buffer: receives the decoded bytes, which are never more than the text has; it must be at least as long.
    /// - Returns: the number of decoded bytes.
    public static func decode(
        _ text: UnsafeBufferPointer<UInt8>,
        into buffer: UnsafeMutableBufferPointer<UInt8>
    ) -> Int {
        write(text, into: buffer).count
    }

    private static func write(
        _ text: UnsafeBufferPointer<UInt8>,
        into buffer: UnsafeMutableBufferPointer<UInt8>
    ) -> ByteWriter {
        var writer = ByteWriter(buffer: buffer)
        var position = writer.appendUnescapingQuotes(text, from: 0)
        while true {
            position = writer.appendPlain(text, from: position)
            guard position < text.count else { return writer }
            guard position + 1 < text.count else {
                writer.append(text[position])
                return writer
            }
            let escape = text[position + 1]
            position += 2
            switch escape {
            case UInt8(ascii: "b"): writer.append(0x08)
            case UInt8(ascii: "f"): writer.append(0x0C)
            case UInt8(ascii: "n"): writer.append(0x0A)
            case UInt8(ascii: "r"): writer.append(0x0D)
            case UInt8(ascii: "t"): writer.append(0x09)
            case UInt8(ascii: "u"):
                if let scalar = scalar(text, &position) { writer.append(scalar: scalar) }
            case UInt8(ascii: "\""):
                writer.append(escape)
                position = writer.appendUnescapingQuotes(text, from: position)
            default: writer.append(escape)
            }
        }
    }

    /// The code point of the `\u` escape whose digits start at `position`, together with a low surrogate that follows
    /// it; nil if there are no digits.
    private static func scalar(_ text: UnsafeBufferPointer<UInt8>, _ position: inout Int) -> UInt32? {
        guard let first = hexValue(text, position) else { return nil }
        position += 4
        guard first & 0xFC00 == 0xD800, position + 6 <= text.count, text[position] == UInt8(ascii: "\\"),
            text[position + 1] == UInt8(ascii: "u"), let low = hexValue(text, position + 2), low & 0xFC00 == 0xDC00
        else { return first }
        position += 6
        return 0x10000 + (first & 0x3FF) << 10 + (low & 0x3FF)
    }

    /// Fills a buffer from its start. The caller guarantees that the buffer is long enough; debug builds check it.
    private struct ByteWriter {
        let buffer: UnsafeMutableBufferPointer<UInt8>
        var count = 0
        /// Whether there is an unpaired surrogate, which is not valid UTF-8.
        var hasSurrogates = false

        mutating func append(_ byte: UInt8) {
            buffer[count] = byte
            count += 1
        }

        /// Appends text in which only quotes are escaped, and returns the offset where the rest begins.
        mutating func appendUnescapingQuotes(_ text: UnsafeBufferPointer<UInt8>, from start: Int) -> Int {
            guard let source = text.baseAddress, let target = buffer.baseAddress else { return start }
            let copied = cscan_unescape_quotes(source + start, text.count - start, target + count)
            count += copied.written
            return start + copied.read
        }

        /// Appends what comes before the next backslash, and returns the offset behind it.
        ///
        /// It copies eight bytes at a time, also behind the backslash. The buffer has room for them, because the decoded bytes
        /// are never more than those that were read.
        mutating func appendPlain(_ text: UnsafeBufferPointer<UInt8>, from start: Int) -> Int {
            let source = UnsafeRawBufferPointer(text)
            let target = UnsafeMutableRawBufferPointer(buffer)
            let ones: UInt64 = 0x0101_0101_0101_0101
            var position = start
            while position + 8 <= source.count {
                let word = source.loadUnaligned(fromByteOffset: position, as: UInt64.self)
                target.storeBytes(of: word, toByteOffset: count, as: UInt64.self)
                let difference = UInt64(littleEndian: word) ^ (ones &* 0x5C)
                let found = (difference &- ones) & ~difference & (ones &* 0x80)
                guard found == 0 else {
                    let length = found.trailingZeroBitCount / 8
                    count += length
                    return position + length
                }
                count += 8
                position += 8
            }
            while position < source.count, source[position] != UInt8(ascii: "\\") {
                append(source[position])
                position += 1
            }
            return position
        }

        mutating func append(scalar: UInt32) {
            switch scalar {
            case 0..<0x80:
                append(UInt8(scalar))
            case 0x80..<0x800:
                append(UInt8(0xC0 | scalar >> 6))
                append(UInt8(0x80 | scalar & 0x3F))
            case 0x800..<0x10000:
                if scalar & 0xF800 == 0xD800 { hasSurrogates = true }
                append(UInt8(0xE0 | scalar >> 12))
                append(UInt8(0x80 | scalar >> 6 & 0x3F))
                append(UInt8(0x80 | scalar & 0x3F))
            default:
                append(UInt8(0xF0 | scalar >> 18 & 0x07))
                append(UInt8(0x80 | scalar >> 12 & 0x3F))
                append(UInt8(0x80 | scalar >> 6 & 0x3F))
                append(UInt8(0x80 | scalar & 0x3F))
            }
        }
    }

    /// Appends UTF-8 text as a JSON string with quotes. `/` and non-ASCII characters are not escaped (spec: patterns
    /// §1.3).
    public static func append(_ text: some Sequence<UInt8>, to output: inout [UInt8]) {
        output.append(UInt8(ascii: "\""))
        appendContent(text, to: &output)
        output.append(UInt8(ascii: "\""))
    }

    /// Appends UTF-8 text with the escapes of a JSON string, without quotes.
    public static func appendContent(_ text: some Sequence<UInt8>, to output: inout [UInt8]) {
        if text.withContiguousStorageIfAvailable({ escape($0, to: &output) }) == nil {
            Array(text).withUnsafeBufferPointer { escape($0, to: &output) }
        }
    }

    private static func escape(_ text: UnsafeBufferPointer<UInt8>, to output: inout [UInt8]) {
        let (start, length) = (output.count, cscan_escaped_length(text.baseAddress, text.count))
        guard length > text.count else { return output.append(contentsOf: text) }
        output.append(contentsOf: repeatElement(0, count: length))
        output.withUnsafeMutableBufferPointer {
            _ = cscan_escape(text.baseAddress, text.count, $0.baseAddress?.advanced(by: start))
        }
    }
}
