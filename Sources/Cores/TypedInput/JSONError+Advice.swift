import EventModel

extension JSONError {
    /// The reason, the line and the likely fix. It quotes nothing of the text.
    package func words(in text: [UInt8]) -> String {
        let line: Int = text.prefix(offset).count { $0 == 0x0A } + 1
        return "\(reason.rawValue) in line \(line)" + (advice(in: text).map { ": \($0)" } ?? "")
    }

    /// The likely fix of a text that somebody has typed; nil if the reason says it all.
    package func advice(in text: [UInt8]) -> String? {
        switch reason {
        case .tooDeep, .invalidUTF8: return nil
        case .invalidNumber: return "put it in quotes"
        case .unexpectedEnd:
            return text.contains { $0 > 0x20 } ? "a closing quote or bracket is missing" : "the text is empty"
        case .controlCharacter, .invalidEscape:
            return #"close the string, or write a line break as \n, a tab as \t and a backslash as \\"#
        case .unexpectedCharacter, .trailingContent: break
        }
        let sign: UInt8 = text.dropFirst(offset).first ?? 0
        let previous: UInt8? = text.prefix(offset).last { $0 > 0x20 }
        if "/#".utf8.contains(sign) { return "JSON has no comments, so remove this one" }
        if previous == UInt8(ascii: ","), "]}".utf8.contains(sign) {
            return "remove the comma before the closing bracket"
        }
        if sign == UInt8(ascii: "'") { return "write double quotes instead of single ones" }
        if sign >= 0x80 { return "replace typographic quotes and no-break spaces with ordinary ones" }
        return "check the commas, quotes and brackets here and on the line above"
    }
}
