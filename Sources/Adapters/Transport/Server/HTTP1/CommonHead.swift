import HTTP2
import SansIO

/// The header of an HTTP/1.1 request in the form that SDKs send: a complete POST of ASCII on a persistent connection.
///
/// SwiftNIO's decoder takes five times as many instructions for it. This reader refuses nothing and accepts only what that decoder
/// reads in the same way. From the first other request on, the decoder reads the connection.
struct CommonHead {
    let target: String
    /// With names in lower case, and values without surrounding white space.
    private(set) var fields: [HTTPField] = []
    /// The bytes of the header, including the empty line.
    private(set) var length: Int = 0

    private static let space: UInt8 = 0x20

    /// Reads the header at the start of `input`; nil if it is incomplete, beyond the limits, or has another form.
    init?(_ input: Span<UInt8>, maximumBytes: Int, maximumFields: Int) {
        let bytes = input.extracting(first: maximumBytes)
        guard bytes.starts(with: "POST /") else { return nil }
        let targetEnd = Self.end(of: bytes, from: 5) { $0 > Self.space && $0 < 0x7F && $0 != UInt8(ascii: "#") }
        guard bytes.extracting(droppingFirst: targetEnd).starts(with: " HTTP/1.1\r\n") else { return nil }
        target = String(decoding: bytes.extracting(5..<targetEnd))
        length = targetEnd + 11
        fields.reserveCapacity(12)
        while !bytes.extracting(droppingFirst: length).starts(with: "\r\n") {
            guard fields.count < maximumFields, readField(bytes.extracting(droppingFirst: length)) else { return nil }
        }
        length += 2
    }

    private mutating func readField(_ line: Span<UInt8>) -> Bool {
        let colon = Self.end(of: line, from: 0, while: HeaderRules.isTokenByte)
        guard colon > 0, line.extracting(droppingFirst: colon).starts(with: ": ") else { return false }
        let start = colon + 2
        // The top bit of a byte is set if it is not ASCII, by the subtraction if it is below a space, and by the addition if it is DEL.
        let ones: UInt64 = 0x0101_0101_0101_0101
        let rest = line.skipWords(in: start..<line.count) {
            ($0 | ($0 &- ones &* 0x20) | ($0 &+ ones)) & (ones &* 0x80) == 0
        }
        let end = Self.end(of: line, from: rest) { $0 >= Self.space && $0 < 0x7F }
        guard end > start, line[start] != Self.space, line[end - 1] != Self.space,
            line.extracting(droppingFirst: end).starts(with: "\r\n")
        else { return false }
        let name = String(unsafeUninitializedCapacity: colon) { name in
            for index in 0..<colon { name[index] = HeaderRules.lower(line[index]) }
            return colon
        }
        let value = String(decoding: line.extracting(start..<end))
        if HeaderRules.isConnectionSpecific(name), name != "content-length" {
            guard name == "connection", HeaderRules.equals(value, "keep-alive") else { return false }
        }
        fields.append(HTTPField(name, value))
        length += end + 2
        return true
    }

    @inline(__always)
    private static func end(of bytes: Span<UInt8>, from start: Int, while isPart: (UInt8) -> Bool) -> Int {
        for index in start..<bytes.count where !isPart(bytes[index]) { return index }
        return bytes.count
    }
}
