/// Functions that search a string for a string, a regular expression, or the matches of a function that acts like one.
enum SearchFunctions {
    private typealias Match = RegularExpression.Match

    /// The matches of a pattern in a text, from left to right.
    private struct Matches {
        let call: Invocation
        let text: Text
        /// After a match of a function, this is its member `next`.
        private var pattern: Value
        private var last: Match?

        init(_ call: Invocation, in text: Text) {
            self.call = call
            self.text = text
            pattern = call[1]
        }

        mutating func next() throws -> Match? {
            let offset: Int = last?.end ?? 0
            if let literal = pattern.text {
                last = try text.find(literal, from: offset, in: call.heap).map {
                    Match(start: $0, end: $0 + literal.count, groups: Run())
                }
            } else if case .regex(let regex)? = pattern.callable {
                last = try regex.match(in: text, after: last?.end, in: call.heap)
            } else if pattern.isFunction {
                last = try nextOfFunction(from: offset)
            } else {
                last = nil
            }
            return last
        }

        private mutating func nextOfFunction(from offset: Int) throws -> Match? {
            let heap: Heap = call.heap
            let answer: Value = try Calls(call.evaluator).apply(
                pattern,
                to: last == nil ? try Run(.string(text), in: heap) : Run()
            )
            guard answer.exists else { return nil }
            guard let members = answer.members, let start = try members.value(for: Text("start"), in: heap).double,
                let end = try members.value(for: Text("end"), in: heap).double
            else { throw ExpressionError("T1010", "The function does not give a match with start and end") }
            pattern = try members.value(for: Text("next"), in: heap)
            try heap.charge(characters: text.count * 2)
            let first: Int = max(offset, text.offset(after: start.clampedInteger))
            let groups: Run<Value> = try members.value(for: Text("groups"), in: heap).items(in: heap)
            return Match(start: first, end: max(first, text.offset(after: end.clampedInteger)), groups: groups)
        }
    }

    static var all: [Builtin] {
        [
            Builtin("contains", "s-(sf)") { call in
                guard let text = call[0].text, call[1].exists else { return .nothing }
                var matches: Matches = Matches(call, in: text)
                return .boolean(try matches.next() != nil)
            },
            Builtin("match", "s-fn?", match),
            Builtin("split", "s-(sf)n?", split),
            Builtin("replace", "s-(sf)(sf)n?", replace),
        ]
    }

    private static func limit(_ value: Value, code: String) throws -> Int {
        guard let number = value.double else { return .max }
        guard number >= 0 else { throw ExpressionError(code, "The limit must not be negative") }
        return number.clampedInteger
    }

    /// A match as `$match` gives it. `index` is its position in characters.
    private static func object(_ match: Match, in text: Text, index: Int, _ heap: Heap) throws -> Members {
        let members: Members = try Members(capacity: 3, in: heap)
        try members.set(Text("match"), to: .string(text.part(match.start, match.end)), in: heap)
        try members.set(Text("index"), to: .integer(index), in: heap)
        try members.set(Text("groups"), to: try heap.array(match.groups), in: heap)
        return members
    }

    private static func match(_ call: Invocation) throws -> Value {
        guard let text = try call.text(0) else { return .nothing }
        let limit: Int = try limit(call[2], code: "D3040")
        var (matches, found): (Matches, Run<Value>) = (Matches(call, in: text), Run())
        var (offset, index): (Int, Int) = (0, 0)
        while found.count < limit, let match = try matches.next() {
            (offset, index) = (match.start, index + text.part(offset, match.start).characterCount)
            try found.append(.object(try object(match, in: text, index: index, call.heap)), in: call.heap)
        }
        return try call.heap.sequence(found)
    }

    private static func split(_ call: Invocation) throws -> Value {
        guard let text = try call.text(0) else { return .nothing }
        let limit: Int = try limit(call[2], code: "D3020")
        var (matches, parts, offset): (Matches, Run<Value>, Int) = (Matches(call, in: text), Run(), 0)
        if call[1].text?.isEmpty == true {
            while parts.count < limit, offset < text.count {
                let end: Int = text.offset(after: 1, from: offset)
                try parts.append(.string(text.part(offset, end)), in: call.heap)
                offset = end
            }
            return try call.heap.array(parts)
        }
        while parts.count < limit, let match = try matches.next() {
            try parts.append(.string(text.part(offset, match.start)), in: call.heap)
            offset = match.end
        }
        if parts.count < limit { try parts.append(.string(text.part(offset, text.count)), in: call.heap) }
        return try call.heap.array(parts)
    }

    private static func replace(_ call: Invocation) throws -> Value {
        guard let text = try call.text(0) else { return .nothing }
        guard call[1].text?.isEmpty != true else {
            throw ExpressionError("D3010", "The pattern of $replace must not be empty")
        }
        let heap: Heap = call.heap
        var left: Int = try limit(call[3], code: "D3011")
        var (matches, bytes): (Matches, Run<UInt8>) = (Matches(call, in: text), Run())
        var (offset, index): (Int, Int) = (0, 0)
        while left > 0, let match = try matches.next() {
            try bytes.append(text.part(offset, match.start), in: heap)
            if let replacement = call[2].text {
                if call[1].text == nil {
                    try expand(replacement, match, in: text, into: &bytes, heap)
                } else {
                    try bytes.append(replacement, in: heap)
                }
            } else {
                index += text.part(offset, match.start).characterCount
                let members: Members = try object(match, in: text, index: index, heap)
                try members.set(Text("start"), to: .integer(index), in: heap)
                index += text.part(match.start, match.end).characterCount
                try members.set(Text("end"), to: .integer(index), in: heap)
                guard let replacement = try call.apply(call[2], .object(members)).text else {
                    throw ExpressionError("D3012", "The function of $replace must give a string")
                }
                try bytes.append(replacement, in: heap)
            }
            (offset, left) = (match.end, left - 1)
        }
        try bytes.append(text.part(offset, text.count), in: heap)
        return .string(Text(bytes))
    }

    /// Appends a replacement, in which `$0` is the match, `$1` its first group, and `$$` a dollar sign.
    private static func expand(
        _ replacement: Text,
        _ match: Match,
        in text: Text,
        into bytes: inout Run<UInt8>,
        _ heap: Heap
    ) throws {
        try heap.charge(characters: replacement.count * 2)
        var offset: Int = 0
        while offset < replacement.count {
            let (byte, next): (UInt8, UInt8) = (replacement[offset], replacement.peek(offset + 1))
            guard byte == UInt8(ascii: "$"), next &- 0x30 < 10 else {
                try bytes.append(byte, in: heap)
                offset += byte == UInt8(ascii: "$") && next == byte ? 2 : 1
                continue
            }
            var group: Int = Int(next - 0x30)
            offset += 2
            while group > 0, replacement.peek(offset) &- 0x30 < 10,
                group * 10 + Int(replacement[offset] - 0x30) <= match.groups.count
            {
                group = group * 10 + Int(replacement[offset] - 0x30)
                offset += 1
            }
            if group == 0 {
                try bytes.append(text.part(match.start, match.end), in: heap)
            } else if group <= match.groups.count, let captured = match.groups[group - 1].text {
                try bytes.append(captured, in: heap)
            }
        }
    }
}
