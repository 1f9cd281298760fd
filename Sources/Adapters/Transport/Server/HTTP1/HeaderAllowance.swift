/// Predicts where the header and trailers of a request may exceed the limits of SwiftNIO's decoder.
///
/// The decoder checks its limits at the end of a name, a value or its input, so it misses an excess if an invalid byte follows in
/// the same read. Ending its input at each byte that may exceed a limit makes the first fault decide the status, however the bytes
/// arrive. Only the method and the version count here and not in the decoder, so there are few such bytes.
///
/// The decoder does not count separators, but buffers those that follow a target or a name. So they have a limit of their own.
struct HeaderAllowance {
    private enum Position { case beforeRequest, requestLine, beforeName, name, beforeValue, value }

    private var position: Position = .beforeRequest
    private var remainingBytes: Int
    private var remainingFields: Int
    private var remainingSeparators: Int

    /// The colon, a space and the line break.
    private static let separatorsPerField: Int = 4

    init(bytes: Int, fields: Int) {
        remainingBytes = bytes
        remainingFields = fields
        remainingSeparators = bytes + fields * Self.separatorsPerField
    }

    var hasExcessPadding: Bool { remainingSeparators < 0 }

    /// Counts a byte that the decoder gets as `length` bytes; true if it may exceed a limit.
    mutating func mayBeExceeded(by byte: UInt8, length: Int) -> Bool {
        guard advance(over: byte) else {
            remainingSeparators -= 1
            return hasExcessPadding
        }
        remainingBytes -= length
        return remainingBytes < 0 || remainingFields < 0
    }

    /// False for a separator, which the decoder does not count.
    private mutating func advance(over byte: UInt8) -> Bool {
        if byte == UInt8(ascii: "\r") { return false }
        if byte == UInt8(ascii: "\n") {
            if position != .beforeRequest { position = .beforeName }
            return false
        }
        switch position {
        case .beforeRequest, .requestLine:
            position = .requestLine
            return byte != UInt8(ascii: " ")
        case .beforeName:
            position = .name
            remainingFields -= 1
        case .name:
            if byte == UInt8(ascii: ":") { position = .beforeValue }
        case .beforeValue:
            if byte != UInt8(ascii: " "), byte != UInt8(ascii: "\t") { position = .value }
        case .value:
            break
        }
        return position != .beforeValue
    }
}
