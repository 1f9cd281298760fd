import EventModel
import RetainedModel
import SansIO

/// Bytes from another cell that are not what the method expects.
struct MalformedFeed: Error {}

/// Reads the values of the calls between subscribers and buses. The bytes are untrusted.
struct FeedDecoder {
    /// Above any sequence, epoch or time, and far enough from the end of the integers to calculate with.
    private static let maximumNumber: UInt64 = 1 << 50
    private static let maximumTextBytes: Int = 16 << 10

    private var reader: ByteReader

    /// Decodes all of `bytes`; nil if they are malformed.
    static func decode<Value>(_ bytes: [UInt8], _ read: (inout FeedDecoder) throws -> Value) -> Value? {
        var decoder: FeedDecoder = FeedDecoder(reader: ByteReader(bytes))
        guard case .success(let value) = Result(catching: { try read(&decoder) }), decoder.reader.remaining == 0 else {
            return nil
        }
        return value
    }

    mutating func byte() throws -> UInt8 { try Self.required(reader.byte()) }

    mutating func flag() throws -> Bool { try byte() != 0 }

    /// Seven bits in each byte, the lowest first.
    mutating func number() throws -> UInt64 {
        var value: UInt64 = 0
        for shift in stride(from: 0, through: 49, by: 7) {
            let next: UInt8 = try byte()
            value |= UInt64(next & 0x7F) << UInt64(shift)
            if next < 0x80, value <= Self.maximumNumber { return value }
        }
        throw MalformedFeed()
    }

    mutating func count() throws -> Int { Int(try number()) }

    mutating func time() throws -> Timestamp { Timestamp(milliseconds: Int64(try number())) }

    mutating func bytes() throws -> [UInt8] {
        let count: Int = try count()
        return Array(reader.bytes[try Self.required(reader.range(count))])
    }

    mutating func text() throws -> String {
        let bytes: [UInt8] = try bytes()
        guard bytes.count <= Self.maximumTextBytes, let text = String(validating: bytes.span),
            !CombiningMarks.exceedLimit(in: text)
        else { throw MalformedFeed() }
        return text
    }

    mutating func optional<Value>(_ read: (inout FeedDecoder) throws -> Value) throws -> Value? {
        try flag() ? try read(&self) : nil
    }

    /// Each element takes at least one byte, so a false count ends with the input.
    mutating func list<Value>(_ read: (inout FeedDecoder) throws -> Value) throws -> [Value] {
        var values: [Value] = []
        for _ in 0..<(try count()) { values.append(try read(&self)) }
        return values
    }

    mutating func position() throws -> BusPosition { BusPosition(epoch: try number(), next: try number()) }

    mutating func address<Kind>() throws -> RetainedARN<Kind> { try Self.required(RetainedARN(try text())) }

    static func required<Value>(_ value: Value?) throws -> Value {
        guard let value else { throw MalformedFeed() }
        return value
    }
}

/// Writes what ``FeedDecoder`` reads.
struct FeedEncoder {
    private(set) var output: [UInt8] = []

    static func encode(_ write: (inout FeedEncoder) -> Void) -> [UInt8] {
        var encoder: FeedEncoder = FeedEncoder()
        write(&encoder)
        return encoder.output
    }

    mutating func write(byte: UInt8) { output.append(byte) }

    mutating func write(flag: Bool) { output.append(flag ? 1 : 0) }

    /// A higher number than the decoder takes is written as the highest one, which means "never" as well.
    mutating func write(number: some BinaryInteger) {
        var rest: UInt64 = min(UInt64(clamping: number), 1 << 50)
        while rest >= 0x80 {
            output.append(UInt8(rest & 0x7F) | 0x80)
            rest >>= 7
        }
        output.append(UInt8(rest))
    }

    mutating func write(time: Timestamp) { write(number: time.milliseconds) }

    mutating func write(bytes: some Collection<UInt8>) {
        write(number: bytes.count)
        output.append(contentsOf: bytes)
    }

    mutating func write(text: some CustomStringConvertible) { write(bytes: text.description.utf8) }

    mutating func write<Value>(optional value: Value?, _ write: (inout FeedEncoder, Value) -> Void) {
        self.write(flag: value != nil)
        if let value { write(&self, value) }
    }

    mutating func write<Value>(list values: [Value], _ write: (inout FeedEncoder, Value) -> Void) {
        self.write(number: values.count)
        for value in values { write(&self, value) }
    }

    mutating func write(position: BusPosition) {
        write(number: position.epoch)
        write(number: position.next)
    }
}
