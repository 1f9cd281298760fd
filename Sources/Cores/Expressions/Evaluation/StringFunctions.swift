/// Functions on strings. Lengths and positions count code points.
enum StringFunctions {
    static var all: [Builtin] {
        [
            Builtin("length", "s-") { try $0.text(0).map { .integer($0.characterCount) } ?? .nothing },
            Builtin("substring", "s-nn?", substring),
            Builtin("substringBefore", "s-s") { call in
                guard let text = call[0].text, let part = call[1].text else { return call[0] }
                return try text.find(part, in: call.heap).map { .string(text.part(0, $0)) } ?? call[0]
            },
            Builtin("substringAfter", "s-s") { call in
                guard let text = call[0].text, let part = call[1].text else { return call[0] }
                return try text.find(part, in: call.heap).map { .string(text.part($0 + part.count, text.count)) }
                    ?? call[0]
            },
            Builtin("uppercase", "s-") { try changeCase($0, from: "a") { $0.uppercased() } },
            Builtin("lowercase", "s-") { try changeCase($0, from: "A") { lowercased($0) } },
            Builtin("trim", "s-", trim),
            Builtin("pad", "s-ns?", pad),
            Builtin("join", "a<s>s?", join),
        ]
    }

    private static func substring(_ call: Invocation) throws -> Value {
        guard let text = try call.text(0) else { return .nothing }
        var start: Int = call[1].double?.clampedInteger ?? 0
        if start < 0 { start = max(0, start + text.characterCount) }
        let first: Int = text.offset(after: start)
        return .string(
            text.part(first, call[2].double.map { text.offset(after: $0.clampedInteger, from: first) } ?? text.count)
        )
    }

    private static func changeCase(_ call: Invocation, from letterA: Unicode.Scalar, _ general: (String) -> String)
        throws -> Value
    {
        guard let text = try call.text(0) else { return .nothing }
        guard text.buffer.allSatisfy({ $0 < 0x80 }) else {
            try call.heap.charge(text.count * 3)
            return try call.heap.string(general(text.string))
        }
        let bytes: UnsafeMutablePointer<UInt8> = try call.heap.allocate(text.count)
        for (index, byte) in text.buffer.enumerated() {
            bytes[index] = byte &- UInt8(ascii: letterA) < 26 ? byte ^ 0x20 : byte
        }
        return .string(Text(bytes, count: text.count))
    }

    /// Unlike `String.lowercased()`, this gives a sigma at the end of a word its final form (Unicode §3.13).
    private static func lowercased(_ text: String) -> String {
        let sigma: Unicode.Scalar = "\u{3A3}"
        guard text.unicodeScalars.contains(sigma) else { return text.lowercased() }
        var scalars: [Unicode.Scalar] = Array(text.unicodeScalars)
        var followsLetter: Bool = false
        for index in scalars.indices where !scalars[index].properties.isCaseIgnorable {
            if scalars[index] == sigma, followsLetter {
                let next: Unicode.Scalar? = scalars[(index + 1)...].first { !$0.properties.isCaseIgnorable }
                if next?.properties.isCased != true { scalars[index] = "\u{3C2}" }
            }
            followsLetter = scalars[index].properties.isCased
        }
        return String(String.UnicodeScalarView(scalars)).lowercased()
    }

    private static func trim(_ call: Invocation) throws -> Value {
        guard let text = try call.text(0) else { return .nothing }
        var bytes: Run<UInt8> = try Run(capacity: text.count, in: call.heap)
        var needsSpace: Bool = false
        for byte in text.buffer {
            if byte == 0x20 || byte == 0x09 || byte == 0x0A || byte == 0x0D {
                needsSpace = !bytes.isEmpty
                continue
            }
            if needsSpace { try bytes.append(0x20, in: call.heap) }
            needsSpace = false
            try bytes.append(byte, in: call.heap)
        }
        return .string(Text(bytes))
    }

    private static func pad(_ call: Invocation) throws -> Value {
        guard let text = try call.text(0) else { return .nothing }
        let width: Int = call[1].double?.clampedInteger ?? 0
        let missing: Int = abs(width) - text.characterCount
        guard missing > 0 else { return call[0] }
        let filler: Text = try call.text(2).flatMap { $0.characterCount == 0 ? nil : $0 } ?? Text(" ")
        let (times, rest): (Int, Int) = missing.quotientAndRemainder(dividingBy: filler.characterCount)
        try call.heap.charge(characters: missing)
        var bytes: Run<UInt8> = try Run(capacity: text.count + (times + 1) * filler.count, in: call.heap)
        if width > 0 { try bytes.append(text, in: call.heap) }
        for _ in 0..<times { try bytes.append(filler, in: call.heap) }
        try bytes.append(filler.part(0, filler.offset(after: rest)), in: call.heap)
        if width < 0 { try bytes.append(text, in: call.heap) }
        return .string(Text(bytes))
    }

    private static func join(_ call: Invocation) throws -> Value {
        guard call[0].exists else { return .nothing }
        var bytes: Run<UInt8> = Run()
        for case (let index, .string(let text)) in try call.items(0).enumerated() {
            if index > 0, let separator = call[1].text { try bytes.append(separator, in: call.heap) }
            try bytes.append(text, in: call.heap)
        }
        return .string(Text(bytes))
    }
}

extension Text {
    /// The offset at which another text first occurs, at or behind an offset.
    func find(_ other: Text, from first: Int = 0, in heap: Heap) throws -> Int? {
        guard !other.isEmpty else { return first }
        var (offset, charged): (Int, Int) = (first, first)
        while offset + other.count <= count {
            if start[offset] == other.start[0] {
                try heap.charge((offset - charged) >> 4 + other.count >> 6 + 1)
                charged = offset
                if part(offset, offset + other.count) == other { return offset }
            }
            offset += 1
        }
        try heap.charge((offset - charged) >> 4)
        return nil
    }
}
