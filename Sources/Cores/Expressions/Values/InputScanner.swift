import CScan
import SansIO

/// Splits one level of JSON into its parts, and skips what is nested in them.
///
/// The JSON was validated when the event was accepted. Other bytes give an error or some value, but are never read out of bounds.
struct InputScanner {
    private var place: UnsafePointer<UInt8>
    private let end: UnsafePointer<UInt8>
    private let heap: Heap

    private static var notJSON: ExpressionError { ExpressionError("U1004", "The input is not JSON") }

    /// - Precondition: the text begins with a bracket or a brace.
    init(_ container: Text, heap: Heap) {
        place = container.start + 1
        end = container.end
        self.heap = heap
    }

    /// The value of a whole JSON text, which may have white space around it.
    static func value(of json: Text, in heap: Heap) throws -> Value {
        var (first, last): (Int, Int) = (0, json.count)
        while first < last, json[first] <= 0x20 { first += 1 }
        while first < last, json[last - 1] <= 0x20 { last -= 1 }
        guard first < last else { return .nothing }
        let text: Text = json.part(first, last)
        switch text[0] {
        case UInt8(ascii: "{"): return .object(try Members(source: text, in: heap))
        case UInt8(ascii: "["): return .array(try List(source: text, in: heap))
        case UInt8(ascii: "\""): return .string(try string(quoted: text, in: heap))
        case UInt8(ascii: "t"): return .boolean(true)
        case UInt8(ascii: "f"): return .boolean(false)
        case UInt8(ascii: "n"): return .null
        default:
            try heap.charge(characters: text.count)
            guard let number = NumberText.parse(text) else { throw notJSON }
            return .numeral(try heap.store(Numeral(value: number, text: text)))
        }
    }

    mutating func items() throws -> Run<Value> {
        var items: Run<Value> = Run()
        while let item = try next() { try items.append(try Self.value(of: item, in: heap), in: heap) }
        return items
    }

    mutating func members(into members: Members) throws {
        while let key = try next() {
            guard key[0] == UInt8(ascii: "\""), let value = try next() else { throw Self.notJSON }
            let name: Text =
                key.origin == .plain
                ? Text(key.start + 1, count: key.count - 2, origin: .plain) : try Self.string(quoted: key, in: heap)
            try members.set(name, toJSON: value, in: heap)
        }
    }

    /// The JSON of the next key or value; nil at the end of the container. A string without escapes is marked as plain.
    @inline(__always)
    private mutating func next() throws -> Text? {
        let before: UnsafePointer<UInt8> = place
        while place < end, place.pointee <= 0x20 || place.pointee == 0x2C || place.pointee == 0x3A { place += 1 }
        guard place < end else { throw Self.notJSON }
        let start: UnsafePointer<UInt8> = place
        var origin: Text.Origin = .computed
        switch start.pointee {
        case UInt8(ascii: "}"), UInt8(ascii: "]"):
            return nil
        case UInt8(ascii: "\""):
            origin = .plain
            place = cscan_string_stop(place + 1, end)
            while end - place >= 2, place.pointee == UInt8(ascii: "\\") {
                origin = .computed
                place = cscan_string_stop(place + 2, end)
            }
            guard place < end else { throw Self.notJSON }
            place += 1
        case UInt8(ascii: "{"), UInt8(ascii: "["):
            place = cscan_container_end(place + 1, end)
        default:
            place = cscan_scalar_stop(place + 1, end)
        }
        try heap.charge(bytes: place - before)
        return Text(start, count: place - start, origin: origin)
    }

    private static func string(quoted: Text, in heap: Heap) throws -> Text {
        guard quoted.count >= 2 else { throw notJSON }
        let raw: Text = quoted.part(1, quoted.count - 1)
        if quoted.origin == .plain || cscan_string_stop(raw.start, raw.end) == raw.end {
            return Text(raw.start, count: raw.count, origin: .plain)
        }
        try heap.charge(characters: raw.count)
        let header: Int = MemoryLayout<Text>.stride
        var bytes: Run<UInt8> = try Run(capacity: header + raw.count, in: heap)
        for _ in 0..<header { try bytes.append(0, in: heap) }
        UnsafeMutableRawPointer(bytes.place(of: 0)).storeBytes(of: raw, as: Text.self)
        guard try unescape(raw, into: &bytes, in: heap) == nil else { throw notJSON }
        return Text(bytes.place(of: 0) + header, count: bytes.count - header, origin: .unescaped)
    }

    /// Appends a string's text without its escapes. Returns the offset of an invalid escape, if there is one.
    static func unescape(_ raw: Text, into bytes: inout Run<UInt8>, in heap: Heap) throws -> Int? {
        var offset: Int = 0
        while offset < raw.count {
            var byte: UInt8 = raw[offset]
            if byte == UInt8(ascii: "\\") {
                if var point = codeUnit(in: raw, at: offset) {
                    offset += 6
                    if point >> 10 == 0x36, let low = codeUnit(in: raw, at: offset), low >> 10 == 0x37 {
                        point = 0x10000 + (point & 0x3FF) << 10 + low & 0x3FF
                        offset += 6
                    }
                    try bytes.append(codePoint: point, in: heap)
                    continue
                }
                guard let index = Text("\"\\/bfnrt").firstIndex(of: raw.peek(offset + 1)) else { return offset }
                byte = Text("\"\\/\u{8}\u{C}\n\r\t")[index]
                offset += 1
            }
            try bytes.append(byte, in: heap)
            offset += 1
        }
        return nil
    }

    private static func codeUnit(in raw: Text, at offset: Int) -> UInt32? {
        guard raw.peek(offset) == UInt8(ascii: "\\"), raw.peek(offset + 1) == UInt8(ascii: "u") else { return nil }
        var unit: UInt32 = 0
        for index in 2..<6 {
            guard let digit = Hexadecimal.value(raw.peek(offset + index)) else { return nil }
            unit = unit << 4 | UInt32(digit)
        }
        return unit
    }
}
