struct Token {
    enum Kind {
        case end
        /// An operator or punctuation.
        case symbol(String)
        case name(Text)
        case variable(Text)
        case literal(Value)
        case regex(pattern: Text, flags: Text)
    }

    let kind: Kind
    /// The character of the template at which the token begins, counted from 1.
    let position: Int
    let source: Text

    var symbol: String? { if case .symbol(let symbol) = kind { symbol } else { nil } }
}

/// Splits an expression into tokens.
struct Lexer {
    private static let pairs: Set<String> = ["..", ":=", "!=", ">=", "<=", "**", "~>", "?:", "??"]

    private let text: Text
    private let heap: Heap
    private var offset: Int = 0
    /// The position of the character at an offset that was passed.
    private var counted: (offset: Int, position: Int)

    init(_ text: Text, firstPosition: Int, heap: Heap) {
        self.text = text
        self.heap = heap
        counted = (0, firstPosition)
    }

    /// The next token. Where an operand is expected, a slash begins a regular expression.
    mutating func next(expectsOperand: Bool) throws -> Token {
        try skipSpace()
        let (start, position): (Int, Int) = (offset, position())
        let kind: Token.Kind = try kind(expectsOperand: expectsOperand)
        return Token(kind: kind, position: position, source: text.part(start, offset))
    }

    /// The text up to the `>` that closes a signature, whose `<` was the last token.
    mutating func signature() throws -> Text {
        let start: Int = offset
        var depth: Int = 1
        while depth > 0 {
            guard offset < text.count, text[offset] != UInt8(ascii: "{") else {
                throw error("S0202", "The signature has no closing >")
            }
            if text[offset] == UInt8(ascii: "<") { depth += 1 }
            if text[offset] == UInt8(ascii: ">") { depth -= 1 }
            offset += 1
        }
        return text.part(start, offset - 1)
    }

    private mutating func position() -> Int {
        counted = (offset, counted.position + text.part(counted.offset, offset).characterCount)
        return counted.position
    }

    private func error(_ code: String, _ message: String) -> ExpressionError {
        ExpressionError(code, message, at: counted.position)
    }

    private static func isSpace(_ byte: UInt8) -> Bool { byte == 0x20 || (0x09...0x0D).contains(byte) }
    private static func isOperator(_ byte: UInt8) -> Bool { Text(".[]{}(),@#;:?+-*/%|=<>^&!~").buffer.contains(byte) }

    private mutating func skipSpace() throws {
        while true {
            while Self.isSpace(text.peek(offset)) { offset += 1 }
            guard text.peek(offset) == UInt8(ascii: "/"), text.peek(offset + 1) == UInt8(ascii: "*") else { return }
            _ = position()
            offset += 2
            while text.peek(offset) != UInt8(ascii: "*") || text.peek(offset + 1) != UInt8(ascii: "/") {
                guard offset < text.count else { throw error("S0106", "The comment has no end") }
                offset += 1
            }
            offset += 2
        }
    }

    private mutating func kind(expectsOperand: Bool) throws -> Token.Kind {
        guard offset < text.count else { return .end }
        let (start, byte): (Int, UInt8) = (offset, text[offset])
        if byte == UInt8(ascii: "/"), expectsOperand { return try regex() }
        if Self.isOperator(byte) {
            offset += offset + 1 < text.count && Self.pairs.contains(text.part(start, start + 2).string) ? 2 : 1
            return .symbol(text.part(start, offset).string)
        }
        if byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "'") { return try string(quote: byte) }
        if byte &- 0x30 < 10 { return try number() }
        if byte == UInt8(ascii: "`") {
            guard let end = text[(start + 1)...].firstIndex(of: byte) else {
                throw error("S0105", "The quoted name has no closing backtick")
            }
            offset = end + 1
            return .name(text.part(start + 1, end))
        }
        while offset < text.count, !Self.isSpace(text[offset]), !Self.isOperator(text[offset]) { offset += 1 }
        if byte == UInt8(ascii: "$") { return .variable(text.part(start + 1, offset)) }
        let word: Text = text.part(start, offset)
        switch word.string {
        case "and", "or", "in": return .symbol(word.string)
        case "true": return .literal(.boolean(true))
        case "false": return .literal(.boolean(false))
        case "null": return .literal(.null)
        default: return .name(word)
        }
    }

    private mutating func string(quote: UInt8) throws -> Token.Kind {
        let start: Int = offset + 1
        offset = start
        while offset < text.count, text[offset] != quote { offset += text[offset] == UInt8(ascii: "\\") ? 2 : 1 }
        let raw: Text = text.part(start, min(offset, text.count))
        var bytes: Run<UInt8> = try Run(capacity: raw.count, in: heap)
        if let invalid = try InputScanner.unescape(raw, into: &bytes, in: heap) {
            guard raw.peek(invalid + 1) == UInt8(ascii: "u") else {
                throw error("S0103", "The string has an unknown escape")
            }
            throw error("S0104", "\\u needs four hexadecimal digits")
        }
        guard offset < text.count else { throw error("S0101", "The string has no closing quotation mark") }
        offset += 1
        return .literal(.string(Text(bytes)))
    }

    private mutating func number() throws -> Token.Kind {
        let start: Int = offset
        func digitsEnd(from first: Int) -> Int {
            text[min(first, text.count)...].firstIndex { $0 &- 0x30 >= 10 } ?? text.count
        }
        offset = text[start] == UInt8(ascii: "0") ? start + 1 : digitsEnd(from: start)
        if text.peek(offset) == UInt8(ascii: "."), text.peek(offset + 1) &- 0x30 < 10 {
            offset = digitsEnd(from: offset + 1)
        }
        if text.peek(offset) | 0x20 == UInt8(ascii: "e") {
            let first: Int = offset + (Text("+-").contains(text.peek(offset + 1)) ? 2 : 1)
            if text.peek(first) &- 0x30 < 10 { offset = digitsEnd(from: first) }
        }
        let digits: Text = text.part(start, offset)
        guard let number = NumberText.parse(digits), number.isFinite else {
            throw error("S0102", "The number is out of range")
        }
        let numeral: Numeral = Numeral(value: number, text: digits)
        return .literal(number > 9e15 && numeral.isInteger ? .numeral(try heap.store(numeral)) : .number(number))
    }

    private mutating func regex() throws -> Token.Kind {
        let start: Int = offset + 1
        var (depth, isInClass): (Int, Bool) = (0, false)
        offset = start
        while offset < text.count, text[offset] != UInt8(ascii: "/") || depth > 0 || isInClass {
            switch text[offset] {
            case UInt8(ascii: "\\"): offset += 1
            case UInt8(ascii: "["): isInClass = true
            case UInt8(ascii: "]"): isInClass = false
            case UInt8(ascii: "(") where !isInClass: depth += 1
            case UInt8(ascii: ")") where !isInClass: depth -= 1
            default: break
            }
            offset += 1
        }
        guard offset < text.count else { throw error("S0302", "The regular expression has no closing /") }
        guard offset > start else { throw error("S0301", "The regular expression is empty") }
        let end: Int = offset
        offset += 1
        while Text("im").contains(text.peek(offset)) { offset += 1 }
        return .regex(pattern: text.part(start, end), flags: text.part(end + 1, offset))
    }
}
