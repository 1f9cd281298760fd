import EventModel
import SansIO

/// Reads a value in CBOR (RFC 8949) as the same value in JSON. The nesting is limited, and no length is believed before the
/// bytes are there.
struct CBORReader {
    struct Fault: Error {
        var text: String
        var offset: Int
    }

    private static let maximumDepth = 32
    /// Ends strings, lists and maps whose length was not known.
    private static let stop: UInt8 = 0xFF
    private var reader: ByteReader
    private let work: WorkBudget

    static func value(_ bytes: [UInt8], work: WorkBudget) throws(Fault) -> JSONValue {
        var reader = CBORReader(reader: ByteReader(bytes), work: work)
        let value = try reader.value(depth: 0)
        guard reader.reader.remaining == 0 else { throw reader.fault("there is more after the value") }
        return value
    }

    private func fault(_ text: String) -> Fault { Fault(text: text, offset: reader.position) }

    private func spend(_ steps: Int) throws(Fault) {
        guard work.spend(steps) else { throw fault(WorkBudget.excess("the number of values")) }
    }

    private mutating func byte() throws(Fault) -> UInt8 {
        guard let byte = reader.byte() else { throw fault("the end is missing") }
        return byte
    }

    private mutating func value(depth: Int) throws(Fault) -> JSONValue {
        guard depth < Self.maximumDepth else { throw fault("the nesting is deeper than \(Self.maximumDepth)") }
        try spend(WorkBudget.valueSteps)
        let head = try byte()
        let detail = head & 0x1F
        switch head >> 5 {
        case 0: return .integer(try number(detail))
        case 1:
            let number = try number(detail)
            return .number(number == .max ? "-18446744073709551616" : "-\(number + 1)")
        case 2: return .string(Base64.encode(try string(2, detail)))
        case 3:
            guard let text = String(validating: try string(3, detail), as: UTF8.self) else {
                throw fault("a string is not valid UTF-8")
            }
            return .string(text)
        case 4: return try array(detail, depth)
        case 5: return try map(detail, depth)
        // A tag says what the value behind it means. The one that times have is not needed, because JSON has none.
        case 6:
            _ = try number(detail)
            return try value(depth: depth + 1)
        default: return try simple(detail)
        }
    }

    /// A number, or the length of what follows.
    private mutating func number(_ detail: UInt8) throws(Fault) -> UInt64 {
        let number: UInt64?
        switch detail {
        case 0..<24: number = UInt64(detail)
        case 24: number = reader.byte().map(UInt64.init)
        case 25: number = reader.integer(UInt16.self).map(UInt64.init)
        case 26: number = reader.integer(UInt32.self).map(UInt64.init)
        case 27: number = reader.integer(UInt64.self)
        default: throw fault("a length is not valid")
        }
        guard let number else { throw fault("the end is missing") }
        return number
    }

    /// Whether a list or a string without a length ends here.
    private mutating func isAtStop() throws(Fault) -> Bool {
        guard reader.position < reader.end else { throw fault("the end is missing") }
        guard reader.bytes[reader.position] == Self.stop else { return false }
        reader.position += 1
        return true
    }

    private mutating func string(_ kind: UInt8, _ detail: UInt8) throws(Fault) -> [UInt8] {
        guard detail == 31 else {
            guard let range = reader.range(Int(clamping: try number(detail))) else { throw fault("the end is missing") }
            return Array(reader.bytes[range])
        }
        var bytes: [UInt8] = []
        while try !isAtStop() {
            let head = try byte()
            guard head >> 5 == kind, head & 0x1F != 31 else { throw fault("a part of a string is not valid") }
            bytes += try string(kind, head & 0x1F)
        }
        return bytes
    }

    private mutating func array(_ detail: UInt8, _ depth: Int) throws(Fault) -> JSONValue {
        var elements: [JSONValue] = []
        if detail == 31 {
            while try !isAtStop() { elements.append(try value(depth: depth + 1)) }
        } else {
            var rest = try number(detail)
            while rest > 0 {
                elements.append(try value(depth: depth + 1))
                rest -= 1
            }
        }
        return .array(elements)
    }

    private mutating func map(_ detail: UInt8, _ depth: Int) throws(Fault) -> JSONValue {
        var object = JSONObject()
        if detail == 31 {
            while try !isAtStop() { object.members.append(try member(depth)) }
        } else {
            var rest = try number(detail)
            while rest > 0 {
                object.members.append(try member(depth))
                rest -= 1
            }
        }
        return .object(object)
    }

    private mutating func member(_ depth: Int) throws(Fault) -> JSONObject.Member {
        try spend(WorkBudget.hashedNameSteps)
        guard case .string(let key) = try value(depth: depth + 1) else { throw fault("the key of a map is no text") }
        return JSONObject.Member(key: key, value: try value(depth: depth + 1))
    }

    private mutating func simple(_ detail: UInt8) throws(Fault) -> JSONValue {
        let number: Double?
        switch detail {
        case 20: return false
        case 21: return true
        case 22, 23: return .null
        case 25: number = reader.integer(UInt16.self).map { Double(Float16(bitPattern: $0)) }
        case 26: number = reader.integer(UInt32.self).map { Double(Float(bitPattern: $0)) }
        case 27: number = reader.integer(UInt64.self).map { Double(bitPattern: $0) }
        default: throw fault("a value is of an unknown kind")
        }
        guard let number else { throw fault("the end is missing") }
        guard number.isFinite else { throw fault("a number is not finite") }
        return .number(String(number))
    }
}
