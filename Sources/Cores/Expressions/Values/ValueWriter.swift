import CScan
import SansIO

/// Writes values as JSON.
struct ValueWriter {
    enum Style {
        /// For a result: what comes from the input is copied byte for byte.
        case exact
        /// For `$string`: no white space, and fractions of at most 15 digits.
        case compact
        case indented
    }

    private let heap: Heap
    private let style: Style
    private var bytes: Run<UInt8>
    private var level: Int = 0

    static func json(of value: Value, style: Style, in heap: Heap) throws -> Text {
        var writer: ValueWriter = ValueWriter(
            heap: heap,
            style: style,
            bytes: try Run(capacity: value.double == nil ? 256 : 24, in: heap)
        )
        try writer.write(value)
        return Text(writer.bytes)
    }

    /// The value as `$string` and `&` convert it.
    static func text(of value: Value, style: Style = .compact, in heap: Heap) throws -> Text {
        switch value {
        case .string(let text): return text
        case .nothing, .function: return Text("")
        case .number(let number) where !number.isFinite:
            throw ExpressionError("D3001", "An infinite number cannot become a string")
        case .array(let list) where list.traits.contains(.wrapsInput):
            return try json(of: try list.items(in: heap)[0], style: style, in: heap)
        default: return try json(of: value, style: style, in: heap)
        }
    }

    private mutating func write(_ value: Value) throws {
        try heap.enter()
        switch value {
        case .nothing, .null, .tuple: try put(Text("null"))
        case .boolean(let truth): try put(truth ? Text("true") : Text("false"))
        case .function: try put(Text("\"\""))
        case .string(let text): try write(text)
        case .number(let number): try write(number)
        case .numeral(let numeral):
            try heap.charge(bytes: numeral.pointee.text.count)
            let keepsDigits: Bool = style == .exact || numeral.pointee.isInteger
            try keepsDigits ? put(numeral.pointee.text) : write(numeral.pointee.value)
        case .array(let list): try write(list)
        case .object(let members): try write(members)
        }
        heap.leave()
    }

    private mutating func write(_ number: Double) throws {
        guard number.isFinite else { throw ExpressionError("D1001", "A number is out of range") }
        try NumberText.append(number, isRounded: style != .exact, to: &bytes, in: heap)
    }

    private mutating func write(_ list: List) throws {
        if style == .exact, let source = list.source { return try put(source) }
        let items: Run<Value> = try list.items(in: heap)
        try put("[")
        level += 1
        for index in 0..<items.count {
            if index > 0 { try put(",") }
            try breakLine()
            try write(items[index])
        }
        level -= 1
        if !items.isEmpty { try breakLine() }
        try put("]")
    }

    private mutating func write(_ members: Members) throws {
        if style == .exact, let source = members.source { return try put(source) }
        var isEmpty: Bool = true
        try put("{")
        level += 1
        for index in 0..<(try members.count(in: heap)) {
            let value: Value = try members.value(at: index, in: heap)
            guard value.exists else { continue }
            if !isEmpty { try put(",") }
            isEmpty = false
            try breakLine()
            try write(members.key(at: index))
            try put(":")
            if style == .indented { try put(" ") }
            try write(value)
        }
        level -= 1
        if !isEmpty { try breakLine() }
        try put("}")
    }

    private mutating func write(_ text: Text) throws {
        try put("\"")
        if text.origin == .plain {
            try put(text)
        } else if text.origin == .unescaped, style == .exact {
            try put(UnsafeRawPointer(text.start - MemoryLayout<Text>.stride).load(as: Text.self))
        } else {
            try escape(text)
        }
        try put("\"")
    }

    private mutating func escape(_ text: Text) throws {
        var offset: Int = 0
        while true {
            var stop: Int = cscan_plain_end(text.start + offset, text.end) - text.start
            while stop < text.count, text[stop] >= 0x80, !text.hasSurrogate(at: stop) { stop += 1 }
            try heap.charge(bytes: (stop - offset) * 2)
            try put(text.part(offset, stop))
            guard stop < text.count else { return }
            let byte: UInt8 = text[stop]
            offset = stop + 1
            if let index = Text("\"\\\u{8}\u{C}\n\r\t").firstIndex(of: byte) {
                try put("\\")
                try bytes.append(Text("\"\\bfnrt")[index], in: heap)
            } else if byte < 0x20 {
                try bytes.append("\\u" + Hexadecimal.text(UInt16(byte)), in: heap)
            } else if byte < 0x80 {
                offset = stop
            } else {
                let unit: UInt16 = 0xD000 | UInt16(text[stop + 1] & 0x3F) << 6 | UInt16(text[stop + 2] & 0x3F)
                try bytes.append("\\u" + Hexadecimal.text(unit), in: heap)
                offset = stop + 3
            }
        }
    }

    @inline(__always)
    private mutating func breakLine() throws {
        guard style == .indented else { return }
        try put("\n")
        for _ in 0..<level * 2 { try put(" ") }
    }

    @inline(__always)
    private mutating func put(_ text: Text) throws { try bytes.append(text, in: heap) }

    @inline(__always)
    private mutating func put(_ character: Unicode.Scalar) throws {
        try bytes.append(UInt8(ascii: character), in: heap)
    }
}
