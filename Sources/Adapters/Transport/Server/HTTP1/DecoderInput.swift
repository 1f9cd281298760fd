import NIOCore
import SansIO

/// Carries the bytes of headers through SwiftNIO's decoder, which would replace invalid UTF-8 and so make different keys equal.
///
/// Each header byte above 127 is encoded as the scalar of that number, and ``restored(_:_:)`` undoes that. Bodies must not change, so the
/// input is cut wherever a header or a request may end. Only the decoder validates, and decides whether one has ended.
struct DecoderInput {
    private enum Part { case header, body, chunkSize, chunkExtension, chunk, trailers, rest }

    private var part: Part = .header
    /// What is left of the body, or of the chunk and its line break.
    private var remaining: Int = 0
    private var isLineEmpty: Bool = true
    /// False during the empty lines that may precede a request.
    private var hasBegun: Bool = false
    private var allowance: HeaderAllowance
    /// The bytes that the decoder has got of the header or the trailers that it is reading.
    private(set) var fieldBytes: Int = 0

    private static let lineFeed: UInt8 = 0x0A
    private static let carriageReturn: UInt8 = 0x0D

    /// Begins a request.
    init(_ configuration: borrowing HTTPServerConfiguration) {
        allowance = HeaderAllowance(bytes: configuration.maximumHeaderBytes, fields: configuration.maximumHeaderCount)
    }

    /// Whether the request must be refused, although the decoder accepts it.
    var hasExcessPadding: Bool { allowance.hasExcessPadding }

    /// A field with a value that the decoder has read.
    static func restored(_ name: String, _ text: String) -> HTTPField {
        guard text.utf8.contains(where: { $0 >= 0x80 }) else { return HTTPField(name, text) }
        let bytes: [UInt8] = text.unicodeScalars.map { UInt8(truncatingIfNeeded: $0.value) }
        return HTTPField(name, bytes: bytes.span)
    }

    /// Notes that the decoder has read a header.
    mutating func beginBody(declaredBytes: Int, isChunked: Bool) {
        part = isChunked ? .chunkSize : .body
        remaining = declaredBytes
        fieldBytes = 0
    }

    /// Takes the next piece, which the decoder must read before this is called again.
    mutating func next(from bytes: inout ByteBuffer) -> ByteBuffer {
        let length: Int = pieceLength(bytes.readableBytesUInt8Span)
        let piece: ByteBuffer = bytes.readSlice(length: length) ?? ByteBuffer()
        guard part == .header, piece.readableBytesView.contains(where: { $0 >= 0x80 }) else { return piece }
        return ByteBuffer(string: String(decoding: piece.readableBytesView.map { UInt16($0) }, as: UTF16.self))
    }

    private mutating func pieceLength(_ bytes: Span<UInt8>) -> Int {
        var index: Int = 0
        while index < bytes.count {
            switch part {
            case .rest: return bytes.count
            case .header, .trailers:
                let byte: UInt8 = bytes[index]
                let length: Int = part == .header && byte >= 0x80 ? 2 : 1
                index += 1
                fieldBytes += length
                if endsFields(byte) { return index }
                if allowance.mayBeExceeded(by: byte, length: length) { return index }
            case .chunkSize, .chunkExtension:
                readChunkLine(bytes[index])
                index += 1
            case .body, .chunk:
                let count: Int = min(remaining, bytes.count - index)
                index += count
                remaining -= count
                if remaining == 0 { part = part == .chunk ? .chunkSize : .rest }
                if part == .rest { return index }
            }
        }
        return index
    }

    private mutating func endsFields(_ byte: UInt8) -> Bool {
        guard byte != Self.carriageReturn else { return false }
        let wasEmpty: Bool = isLineEmpty
        isLineEmpty = byte == Self.lineFeed
        if !isLineEmpty { hasBegun = true }
        return hasBegun && wasEmpty && isLineEmpty
    }

    private mutating func readChunkLine(_ byte: UInt8) {
        if byte == Self.lineFeed {
            part = remaining == 0 ? .trailers : .chunk
            remaining += 2
        } else if part == .chunkSize, remaining < Int.max >> 8, let digit = Hexadecimal.value(byte) {
            remaining = remaining << 4 | Int(digit)
        } else {
            part = .chunkExtension
        }
    }
}
