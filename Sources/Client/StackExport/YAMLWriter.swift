import EventModel
import SansIO

/// Writes YAML that readers of versions 1.1 and 1.2 take for the same value, with CloudFormation's short tags.
///
/// An object whose only key is `Ref` or begins with `Fn::` is a function.
package enum YAMLWriter {
    private static let longestInlineList: Int = 90
    /// Some reader takes each for a truth value or null.
    private static let words: [String] = ["false", "n", "no", "null", "off", "on", "true", "y", "yes"]

    /// The lines of a mapping, each with its line feed.
    package static func text(of mapping: JSONObject, indent: Int = 0) -> String {
        var output: String = ""
        let margin: String = String(repeating: " ", count: indent)
        for member in mapping.members {
            output += "\(margin)\(scalar(member.key, isInList: false)):"
            output += rest(member.value, indent: indent + 2)
        }
        return output
    }

    /// One line, whatever the text contains.
    package static func comment(_ text: String) -> String {
        text.isEmpty
            ? "#\n" : "# " + text.unicodeScalars.map { isVisible($0) ? String($0) : escape($0) }.joined() + "\n"
    }

    /// What follows the colon of a key or the dash of an element.
    private static func rest(_ value: JSONValue, indent: Int) -> String {
        if let line = inline(value, isInList: false) { return " \(line)\n" }
        let call: JSONObject.Member? = function(value)
        var output: String = call.map { " \(tag(of: $0.key))\n" } ?? "\n"
        let content: JSONValue = call?.value ?? value
        if let mapping = content.object { return output + text(of: mapping, indent: indent) }
        let dash: String = String(repeating: " ", count: indent) + "-"
        for element in content.array ?? [] {
            if let mapping = element.object, function(element) == nil, !mapping.members.isEmpty {
                // The first key shares the line of the dash.
                let lines: String = text(of: mapping, indent: indent + 2)
                output += dash + String(decoding: lines.utf8.dropFirst(indent + 1), as: UTF8.self)
            } else {
                output += dash + rest(element, indent: indent + 2)
            }
        }
        return output
    }

    /// Nil for a value that needs lines of its own.
    private static func inline(_ value: JSONValue, isInList: Bool) -> String? {
        switch value {
        case .string(let text):
            return scalar(text, isInList: isInList)
        case .array(let elements):
            var parts: [String] = []
            var length: Int = 0
            for element in elements {
                guard let part = inline(element, isInList: true) else { return nil }
                parts.append(part)
                length += part.utf8.count + 2
                guard length <= longestInlineList else { return nil }
            }
            return "[\(parts.joined(separator: ", "))]"
        case .object(let object):
            guard let call = function(value) else { return object.members.isEmpty ? "{}" : nil }
            return inline(call.value, isInList: isInList).map { "\(tag(of: call.key)) \($0)" }
        default:
            return value.text
        }
    }

    /// A value can have only one tag, so a function of a function keeps its long form.
    private static func function(_ value: JSONValue) -> JSONObject.Member? {
        guard let members = value.object?.members, members.count == 1, members[0].value.object == nil else {
            return nil
        }
        return members[0].key == "Ref" || members[0].key.hasBytePrefix("Fn::") ? members[0] : nil
    }

    private static func tag(of function: String) -> String {
        "!" + (function == "Ref" ? function : String(function.dropFirst("Fn::".count)))
    }

    private static func scalar(_ text: String, isInList: Bool) -> String {
        if isPlain(text, isInList: isInList) { return text }
        if text.unicodeScalars.allSatisfy(isVisible) { return "'\(text.parts(between: "'").joined(separator: "''"))'" }
        var output: String = "\""
        for scalar in text.unicodeScalars {
            if scalar == "\"" || scalar == "\\" { output += "\\" }
            output += isVisible(scalar) ? String(scalar) : escape(scalar)
        }
        return output + "\""
    }

    /// Text that begins with a letter is no number, date or sign of YAML.
    private static func isPlain(_ text: String, isInList: Bool) -> Bool {
        let signs: String = isInList ? " _-./" : " _-./:*@+=(),"
        guard let first = text.unicodeScalars.first, isLetter(first), let last = text.utf8.last else { return false }
        return text.unicodeScalars.allSatisfy { isLetter($0) || isDigit($0) || signs.unicodeScalars.contains($0) }
            && !" :".utf8.contains(last) && !text.containsBytes(of: ": ") && !words.contains(text.lowercased())
    }

    private static func isLetter(_ scalar: Unicode.Scalar) -> Bool { (0x61...0x7A).contains(scalar.value | 0x20) }

    private static func isDigit(_ scalar: Unicode.Scalar) -> Bool { (0x30...0x39).contains(scalar.value) }

    /// Outside of ASCII only letters, since others may end a line, be invisible or change the direction of the text.
    private static func isVisible(_ scalar: Unicode.Scalar) -> Bool {
        guard !scalar.isASCII else { return (0x20...0x7E).contains(scalar.value) }
        return scalar.value < 0xFFFE && scalar.properties.isAlphabetic && !scalar.properties.isDefaultIgnorableCodePoint
    }

    private static func escape(_ scalar: Unicode.Scalar) -> String {
        if scalar == "\n" { return "\\n" }
        let digits: String = String(scalar.value, radix: 16, uppercase: true)
        let isLong: Bool = scalar.value > 0xFFFF
        return (isLong ? "\\U" : "\\u") + String(repeating: "0", count: (isLong ? 8 : 4) - digits.count) + digits
    }
}
