/// A filter pattern of terms and quoted phrases (spec: logs §3). Each is found in linear time.
package struct LogFilter {
    private struct Term {
        let bytes: [UInt8]
        /// For each prefix of the term, the length of the longest proper prefix that it ends with (Knuth, Morris and Pratt).
        private var borders: [Int] = [0]

        init(_ bytes: ArraySlice<UInt8>) {
            self.bytes = Array(bytes)
            for byte in bytes.dropFirst() { borders.append(advance(borders[borders.count - 1], byte)) }
        }

        private func advance(_ matched: Int, _ byte: UInt8) -> Int {
            var matched = matched
            while matched > 0, bytes[matched] != byte { matched = borders[matched - 1] }
            return bytes[matched] == byte ? matched + 1 : 0
        }

        func occurs(in text: ArraySlice<UInt8>) -> Bool {
            var matched = 0
            for byte in text {
                matched = advance(matched, byte)
                if matched == bytes.count { return true }
            }
            return false
        }
    }

    private static let maximumTerms: Int = 10

    private var required: [Term] = []
    private var excluded: [Term] = []
    private var optional: [Term] = []

    /// How often a message is read at most.
    var passes: Int { required.count + excluded.count + optional.count }

    /// Matches every message.
    package init() {}

    package init(_ pattern: String) throws(LogFault) {
        let (space, minus, question) = (UInt8(ascii: " "), UInt8(ascii: "-"), UInt8(ascii: "?"))
        var rest = Array(pattern.utf8).drop { $0 == space }
        // The documented way to match everything.
        if rest.elementsEqual(#"" ""#.utf8) || rest.elementsEqual(#""""#.utf8) { return }
        while let sign = rest.first {
            if sign == minus || sign == question { rest.removeFirst() }
            guard let text = Self.takeText(&rest), !text.isEmpty, rest.first ?? space == space else {
                throw .invalid(
                    "Busbar supports only terms and quoted phrases in a filter pattern, each with an optional - or ? before "
                        + "it: no JSON, space-delimited or regular expressions. Put other characters than letters, digits "
                        + "and _-.:/@# in double quotes."
                )
            }
            switch sign {
            case minus: excluded.append(Term(text))
            case question: optional.append(Term(text))
            default: required.append(Term(text))
            }
            rest = rest.drop { $0 == space }
        }
        guard passes <= Self.maximumTerms else {
            throw .invalid("A filter pattern can have at most \(Self.maximumTerms) terms.")
        }
        guard optional.isEmpty || optional.count == passes else {
            throw .invalid("Terms with ? cannot be combined with other terms in a filter pattern.")
        }
    }

    /// Takes a term or a phrase; nil if the closing quote is missing.
    private static func takeText(_ rest: inout ArraySlice<UInt8>) -> ArraySlice<UInt8>? {
        let (quote, backslash) = (UInt8(ascii: "\""), UInt8(ascii: "\\"))
        guard rest.first == quote else {
            let term = rest.prefix { byte in
                byte >= 0x80 || (0x30...0x39).contains(byte) || (0x61...0x7A).contains(byte | 0x20)
                    || "_-.:/@#".utf8.contains(byte)
            }
            rest.removeFirst(term.count)
            return term
        }
        rest.removeFirst()
        var phrase: ArraySlice<UInt8> = []
        while let byte = rest.popFirst() {
            if byte == quote { return phrase }
            let escapes = byte == backslash && (rest.first == quote || rest.first == backslash)
            phrase.append(escapes ? rest.removeFirst() : byte)
        }
        return nil
    }

    package func matches(_ message: ArraySlice<UInt8>) -> Bool {
        guard optional.isEmpty else { return optional.contains { $0.occurs(in: message) } }
        return required.allSatisfy { $0.occurs(in: message) } && !excluded.contains { $0.occurs(in: message) }
    }
}
