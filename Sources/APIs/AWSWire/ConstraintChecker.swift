import EventModel
import SansIO

/// Reads the members of a request and collects every violated constraint of the service model, to answer them together.
///
/// Spec: control §1.10, patterns §1.8. A member of a wrong JSON type is a ``AWSErrorKind/serialization`` error instead.
public struct ConstraintChecker {
    private let object: JSONObject
    /// Where the object is. Texts with places are made only for violations, because most requests have none.
    private let path: String
    /// The index of the object in the list at `path`.
    private let index: Int?
    private var violations = Violations()
    private var typeFault: String?
    /// Characters of a value that a violation prints. More would make the answer as long as the request.
    private static let printedCharacters = 8_192

    enum Kind: String { case string, integer, number, boolean, object, list }

    #if DEBUG
    typealias Field = (
        parent: String, name: String, kind: Kind, isRequired: Bool, range: ClosedRange<Int>?, values: [String]?
    )
    /// Sees each field that is asked for. Tests derive their inputs from these.
    @TaskLocal static var observer: (@Sendable (Field) -> Void)?
    #endif

    /// The length of a list for which the service model states none.
    public static let defaultListLength: ClosedRange<Int> = 0...10_000

    /// The violated constraints. All are counted, and those that the answer has room for are kept.
    private struct Violations {
        private static let maximumBytes = 65_536
        private(set) var texts: [String] = []
        private(set) var count = 0
        private var bytes = 0

        mutating func add(_ text: String) {
            count += 1
            guard bytes < Self.maximumBytes else { return }
            bytes += text.utf8.count
            texts.append(text)
        }

        mutating func add(_ others: Violations) {
            for text in others.texts { add(text) }
            count += others.count - others.texts.count
        }
    }

    /// Creates a checker for the members of `object`; `path` is put before member names, e.g. `targets.1.member`.
    public init(_ object: JSONObject, path: String = "") {
        self.object = object
        self.path = path
        index = nil
    }

    private init(_ object: JSONObject, of list: String, _ index: Int) {
        self.object = object
        path = list
        self.index = index
    }

    /// The members as they are, for a service that reads them with errors of its own.
    package var unchecked: JSONObject { object }

    /// Reads a string member.
    public mutating func string(
        _ name: String,
        required: Bool = false,
        length: ClosedRange<Int>? = nil,
        pattern: TextPattern? = nil,
        oneOf values: [String]? = nil
    ) -> String? {
        guard let value = member(name, .string, required, length, values) else { return nil }
        guard let text = value.string else {
            mistyped(name, "a string")
            return nil
        }
        for constraint in Self.violated(by: text, length: length, pattern: pattern, oneOf: values) {
            violate(quoted: text, place(of: name), constraint)
        }
        return text
    }

    /// Reads a string member whose value must not appear in an error.
    package mutating func secret(
        _ name: String,
        required: Bool = false,
        length: ClosedRange<Int>? = nil,
        pattern: TextPattern? = nil
    ) {
        guard let value = member(name, .string, required, length) else { return }
        guard let text = value.string else { return mistyped(name, "a string") }
        for constraint in Self.violated(by: text, length: length, pattern: pattern) {
            violations.add("Value at '\(place(of: name))' failed to satisfy constraint: \(constraint)")
        }
    }

    /// Checks one text against constraints under an explicit member path.
    public mutating func check(
        _ text: String,
        at member: String,
        length: ClosedRange<Int>,
        pattern: TextPattern? = nil
    ) {
        for constraint in Self.violated(by: text, length: length, pattern: pattern) {
            violate(quoted: text, member, constraint)
        }
    }

    /// The constraints that a text violates.
    private static func violated(
        by text: String,
        length: ClosedRange<Int>?,
        pattern: TextPattern? = nil,
        oneOf values: [String]? = nil
    ) -> [String] {
        var violated: [String] = []
        if let pattern, !pattern.matches(text) {
            violated.append("Member must satisfy regular expression pattern: \(pattern.text)")
        }
        if let length {
            let count = text.utf16.count
            if count > length.upperBound {
                violated.append("Member must have length less than or equal to \(length.upperBound)")
            } else if count < length.lowerBound {
                violated.append("Member must have length greater than or equal to \(length.lowerBound)")
            }
        }
        if let values, !values.contains(where: { $0.utf8.elementsEqual(text.utf8) }) {
            violated.append("Member must satisfy enum value set: [\(values.joined(separator: ", "))]")
        }
        return violated
    }

    /// Notes a violated constraint of a member that is printed as `mapText`.
    public mutating func check(mapText: String, at member: String, constraint: String) {
        violate(quoted: mapText, member, constraint)
    }

    /// Reads a whole-number member.
    public mutating func integer(_ name: String, required: Bool = false, range: ClosedRange<Int>? = nil) -> Int? {
        guard let value = member(name, .integer, required, range) else { return nil }
        guard let number = value.integer else {
            mistyped(name, "an integer")
            return nil
        }
        if let range {
            let member = place(of: name)
            if number > range.upperBound {
                violate(
                    quoted: String(number),
                    member,
                    "Member must have value less than or equal to \(range.upperBound)"
                )
            } else if number < range.lowerBound {
                violate(
                    quoted: String(number),
                    member,
                    "Member must have value greater than or equal to \(range.lowerBound)"
                )
            }
        }
        return number
    }

    /// Reads a number of seconds since the epoch, or an ISO text that is left for the caller to refuse.
    public mutating func number(_ name: String, required: Bool = false) -> Double? {
        guard let value = member(name, .number, required) else { return nil }
        guard let number = value.double else {
            mistyped(name, "a number")
            return nil
        }
        return number
    }

    /// Seconds since the epoch that ISO 8601 can write with four digits of the year.
    private static let timeRange = -62_167_219_200.0...253_402_300_799.0

    /// Reads a time in seconds since the epoch.
    package mutating func time(_ name: String, required: Bool = false) -> Timestamp? {
        guard let seconds = number(name, required: required) else { return nil }
        guard Self.timeRange ~= seconds else {
            mistyped(name, "a time within the years 0 to 9999")
            return nil
        }
        return Timestamp(milliseconds: Int64(seconds * 1000))
    }

    /// Reads a truth value.
    public mutating func bool(_ name: String) -> Bool? {
        guard let value = member(name, .boolean, false) else { return nil }
        guard let flag = value.bool else {
            mistyped(name, "a boolean")
            return nil
        }
        return flag
    }

    /// Reads an object member.
    public mutating func object(_ name: String, required: Bool = false) -> JSONObject? {
        guard let value = member(name, .object, required) else { return nil }
        guard let members = value.object else {
            mistyped(name, "an object")
            return nil
        }
        return members
    }

    /// Reads an object member with its own members.
    @discardableResult
    package mutating func object(
        _ name: String,
        required: Bool = false,
        read: (inout ConstraintChecker) -> Void
    ) -> JSONObject? {
        guard let members = object(name, required: required) else { return nil }
        var nested = ConstraintChecker(members, path: place(of: name))
        read(&nested)
        absorb(nested)
        return members
    }

    /// Reads the members of each element of a list, which must be objects.
    package mutating func objects(
        _ elements: ArraySlice<JSONValue>,
        of name: String,
        read: (inout ConstraintChecker) -> Void
    ) {
        let list = place(of: name)
        for (index, element) in elements.enumerated() {
            guard let object = element.object else { return mistyped(name, "a list of objects") }
            var nested = ConstraintChecker(object, of: list, index)
            read(&nested)
            absorb(nested)
        }
    }

    /// Reads a list member. `print` gives the elements' text for a violated length. Of a list that is too long, only as many
    /// elements are returned as it may have, because the call is refused for their number.
    public mutating func list(
        _ name: String,
        required: Bool = false,
        length: ClosedRange<Int> = defaultListLength,
        print: (JSONValue) -> String = { $0.string ?? $0.text }
    ) -> [JSONValue]? {
        guard let value = member(name, .list, required, length) else { return nil }
        guard let elements = value.array else {
            mistyped(name, "a list")
            return nil
        }
        guard !length.contains(elements.count) else { return elements }
        let bound =
            elements.count > length.upperBound
            ? "less than or equal to \(length.upperBound)" : "greater than or equal to \(length.lowerBound)"
        violate(quoted: Self.text(of: elements, print), place(of: name), "Member must have length \(bound)")
        return Array(elements.prefix(length.upperBound))
    }

    /// Applies the default length to the lists at any depth of a member that is stored without being read.
    package mutating func limitLists(in name: String) {
        func longest(_ value: JSONValue) -> Int {
            let children = value.array ?? value.object?.members.map(\.value) ?? []
            return children.reduce(children.count) { max($0, longest($1)) }
        }
        let most = Self.defaultListLength.upperBound
        guard let value = present(name), longest(value) > most else { return }
        violations.add(
            "Value at '\(place(of: name))' failed to satisfy constraint: Lists must have length less than or equal to \(most)"
        )
    }

    /// The elements as a violation prints them, up to the first one that it has no room for.
    private static func text(of elements: [JSONValue], _ print: (JSONValue) -> String) -> String {
        var text = "["
        for (index, element) in elements.enumerated() {
            if text.utf8.count > printedCharacters { break }
            text += (index > 0 ? ", " : "") + print(element)
        }
        return text + "]"
    }

    /// Reads a list of strings, each checked on its own.
    public mutating func strings(
        _ name: String,
        required: Bool = false,
        length: ClosedRange<Int> = defaultListLength,
        element: ClosedRange<Int>? = nil
    ) -> [String]? {
        guard let elements = list(name, required: required, length: length) else { return nil }
        var result: [String] = []
        for (index, value) in elements.enumerated() {
            guard let text = value.string else {
                mistyped(name, "a list of strings")
                return nil
            }
            for constraint in Self.violated(by: text, length: element) {
                violate(quoted: text, "\(place(of: name)).\(index + 1).member", constraint)
            }
            result.append(text)
        }
        return result
    }

    /// Takes over the violations that a nested checker found.
    private mutating func absorb(_ nested: ConstraintChecker) {
        if nested.violations.count > 0 { violations.add(nested.violations) }
        typeFault = typeFault ?? nested.typeFault
    }

    /// Notes that an element has the wrong JSON type.
    public mutating func mistyped(_ name: String, _ expected: String) {
        typeFault = typeFault ?? "\(place(of: name)) must be \(expected)"
    }

    /// Throws what was found.
    public func finish() throws(AWSError) {
        if let typeFault { throw AWSError(.serialization, typeFault) }
        guard violations.count > 0 else { return }
        let noun = violations.count == 1 ? "validation error" : "validation errors"
        throw .validation("\(violations.count) \(noun) detected: " + violations.texts.joined(separator: "; "))
    }

    private func present(_ name: String) -> JSONValue? {
        guard let value = object[name], !value.isNull else { return nil }
        return value
    }

    private mutating func member(
        _ name: String,
        _ kind: Kind,
        _ required: Bool,
        _ range: ClosedRange<Int>? = nil,
        _ values: [String]? = nil
    ) -> JSONValue? {
        #if DEBUG
        Self.observer?((path, name, kind, required, range, values))
        #endif
        if let value = present(name) { return value }
        if required {
            violations.add(
                "Value null at '\(place(of: name))' failed to satisfy constraint: Member must not be null"
            )
        }
        return nil
    }

    private mutating func violate(quoted value: String, _ member: String, _ constraint: String) {
        var value = value
        if value.utf8.count > Self.printedCharacters {
            value = String(String.UnicodeScalarView(value.unicodeScalars.prefix(Self.printedCharacters))) + "..."
        }
        violations.add("Value '\(value)' at '\(member)' failed to satisfy constraint: \(constraint)")
    }

    /// The path of a member: its name has the first letter in lower case; `ARN` at the end keeps its form.
    package func place(of name: String) -> String {
        let member = (name.first?.lowercased() ?? "") + name.dropFirst()
        if let index { return "\(path).\(index + 1).member.\(member)" }
        return path.isEmpty ? member : "\(path).\(member)"
    }
}
