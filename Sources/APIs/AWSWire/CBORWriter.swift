import EventModel
import SansIO

/// Writes an answer in CBOR (RFC 8949), as Smithy RPC v2 wants it.
struct CBORWriter {
    private(set) var bytes: [UInt8] = []

    private mutating func head(_ kind: UInt8, _ number: UInt64) {
        let kind = kind << 5
        switch number {
        case 0..<24: bytes.append(kind | UInt8(number))
        case 24...0xFF:
            bytes.append(kind | 24)
            bytes.append(UInt8(number))
        case 0x100...0xFFFF:
            bytes.append(kind | 25)
            bytes.appendInteger(UInt16(number))
        case 0x1_0000...0xFFFF_FFFF:
            bytes.append(kind | 26)
            bytes.appendInteger(UInt32(number))
        default:
            bytes.append(kind | 27)
            bytes.appendInteger(number)
        }
    }

    private mutating func append(_ text: String) {
        head(3, UInt64(text.utf8.count))
        bytes.append(contentsOf: text.utf8)
    }

    private mutating func append(number lexeme: String) {
        if let number = UInt64(lexeme) { return head(0, number) }
        if let number = Int64(lexeme) { return head(1, UInt64(-(number + 1))) }
        bytes.append(0xFB)
        bytes.appendInteger((Double(lexeme) ?? 0).bitPattern)
    }

    /// Appends an object; `shapes` tells which members are times.
    mutating func append(_ object: JSONObject, _ shapes: [WireMember] = []) {
        let members = object.members.filter { !$0.value.isNull }
        head(5, UInt64(members.count))
        for member in members {
            append(member.key)
            append(member.value, shapes.first { $0.name == member.key }?.shape ?? .text)
        }
    }

    private mutating func append(_ value: JSONValue, _ shape: WireShape) {
        switch value {
        case .null: bytes.append(0xF6)
        case .bool(let flag): bytes.append(flag ? 0xF5 : 0xF4)
        case .string(let text): append(text)
        case .number(let lexeme):
            // The tag for seconds since 1970.
            if case .time = shape { bytes.append(0xC1) }
            append(number: lexeme)
        case .array(let elements):
            var element = WireShape.text
            if case .list(let shape, _) = shape { element = shape }
            head(4, UInt64(elements.count))
            for value in elements { append(value, element) }
        case .object(let object):
            if case .structure(let members) = shape { append(object, members) } else { append(object) }
        }
    }
}
