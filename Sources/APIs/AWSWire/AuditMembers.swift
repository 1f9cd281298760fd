import EventModel
import SansIO

/// The members of requests and answers that records show.
///
/// All others are left out, so that a secret in an unexpected place does not get into a file either. The names of hidden members
/// are shown without their values.
package struct AuditMembers: Sendable, ExpressibleByStringLiteral {
    private enum Form: Sendable {
        case shown
        case hidden
        /// The keys are data and keep their form.
        case map
        case parts(AuditMembers)
    }

    private struct Entry: Sendable {
        var name: String
        var form: Form
    }

    /// What stands for a hidden value, as CloudTrail writes it.
    static let hiddenValue = JSONValue.string("HIDDEN_DUE_TO_SECURITY_REASONS")

    private var entries: [Entry] = []

    /// Reads names with spaces between them: `Name` is shown, `-Name` hidden, `Name{}` a map, and `List.Name` a member of the
    /// objects in `List`.
    package init(stringLiteral text: String) {
        // One pass over the bytes, because every start of a node reads thousands of names.
        let bytes: [UInt8] = Array((text + " ").utf8)
        var path: [String] = []
        var form: Form = .shown
        var start: Int = 0
        var end: Int = 0
        while end < bytes.count {
            defer { end += 1 }
            let byte: UInt8 = bytes[end]
            switch byte {
            case UInt8(ascii: "-") where start == end && path.isEmpty: form = .hidden
            case UInt8(ascii: "{"): if case .shown = form { form = .map }
            case UInt8(ascii: "}"), UInt8(ascii: "."), UInt8(ascii: " "): break
            default: continue
            }
            if start < end { path.append(String(decoding: bytes.span.extracting(start..<end))) }
            start = end + 1
            guard byte == UInt8(ascii: " ") else { continue }
            add(path[...], form)
            path = []
            form = .shown
        }
    }

    private mutating func add(_ path: ArraySlice<String>, _ form: Form) {
        guard !path.isEmpty else { return }
        let name: String = path[path.startIndex]
        guard path.count > 1 else { return entries.append(Entry(name: name, form: form)) }
        var parts: AuditMembers = ""
        if let index = entries.firstIndex(where: { $0.name == name }) {
            if case .parts(let known) = entries.remove(at: index).form { parts = known }
        }
        parts.add(path.dropFirst(), form)
        entries.append(Entry(name: name, form: .parts(parts)))
    }

    /// Whether the operation has a member with this name.
    func contains(_ name: String) -> Bool { entries.contains { $0.name == name } }

    /// Whether errors about the members may quote a hidden value.
    var hidesSomething: Bool {
        entries.contains { entry in
            switch entry.form {
            case .hidden: true
            case .parts(let parts): parts.hidesSomething
            case .shown, .map: false
            }
        }
    }

    /// The members of a request that a record shows, with the first letter of their names in lower case, as CloudTrail has them.
    func shown(of object: JSONObject, within room: inout AuditRoom) -> JSONObject {
        var result = JSONObject()
        for member in object.members {
            guard let entry = entries.first(where: { $0.name.utf8.elementsEqual(member.key.utf8) }) else { continue }
            room.beginField()
            let value: JSONValue
            switch entry.form {
            case .shown: value = room.cut(member.value)
            case .hidden: value = room.cut(Self.hiddenValue)
            case .map: value = room.cut(member.value, keepsKeys: true)
            case .parts(let parts): value = parts.shown(of: member.value, within: &room)
            }
            result.members.append(.init(key: AuditRoom.lowered(member.key), value: value))
        }
        return result
    }

    private func shown(of value: JSONValue, within room: inout AuditRoom) -> JSONValue {
        switch value {
        case .object(let object): .object(shown(of: object, within: &room))
        case .array(let elements): room.cut(elements, areDeclared: true) { shown(of: $0, within: &$1) }
        default: room.cut(Self.hiddenValue)
        }
    }

    /// The members of an answer that a record shows: all but the hidden ones.
    func answer(_ object: JSONObject, within room: inout AuditRoom) -> JSONObject {
        var result = JSONObject()
        for member in object.members {
            let value: JSONValue =
                switch (entries.first { $0.name == member.key }?.form, member.value) {
                case (.hidden?, _): Self.hiddenValue
                case (.parts(let parts)?, .object(let nested)): .object(parts.answer(nested, within: &room))
                default: room.cut(member.value)
                }
            result.members.append(.init(key: AuditRoom.lowered(member.key), value: value))
        }
        return result
    }
}

/// Cuts values, so that a record stays short whatever a request has.
struct AuditRoom {
    /// The most elements of a list, and members of an object.
    static let elements = 100
    /// The longest text, in characters.
    static let characters = 4_096
    /// The bytes that all values may have together, as the file escapes them.
    private var left: Int
    /// For fields that come after a large one, so that padding cannot hide what a call did.
    private var reserve: Int = 16_384
    private static let fieldBytes: Int = 512

    init(bytes: Int = 32_768) { left = bytes }

    mutating func beginField() {
        let added = min(reserve, max(0, Self.fieldBytes - max(left, 0)))
        guard added > 0 else { return }
        (left, reserve) = (max(left, 0) + added, reserve - added)
    }

    /// The name of a member as CloudTrail writes it.
    static func lowered(_ name: String) -> String { name.prefix(1).lowercased() + name.dropFirst() }

    /// The value without what is too long. Recursion is bounded by the nesting, which parsing bounded.
    mutating func cut(_ value: JSONValue, keepsKeys: Bool = false) -> JSONValue {
        left -= 8
        switch value {
        case .null, .bool: return value
        case .number(let lexeme) where lexeme.utf8.count > 64: return .string(cut(lexeme))
        case .number(let lexeme):
            left -= lexeme.utf8.count
            return value
        case .string(let text):
            // White space does not count towards the size of a policy, and must not push its statements out of the record.
            guard (Self.characters...256 << 10).contains(text.utf8.count),
                let document = try? JSONValue(parsing: Array(text.utf8), maximumDepth: 64),
                document.object != nil
            else { return .string(cut(text)) }
            return .string(cut(document.text, to: .max))
        case .array(let elements): return cut(elements, areDeclared: false) { $1.cut($0) }
        case .object(let object):
            var shown = JSONObject()
            for member in object.members.prefix(Self.elements) where left > 0 {
                let key = cut(keepsKeys ? member.key : Self.lowered(member.key))
                shown.members.append(.init(key: key, value: cut(member.value)))
            }
            let missing = object.members.count - shown.members.count
            if missing > 0 { shown["..."] = .string("\(missing) more") }
            return .object(shown)
        }
    }

    /// The first elements of a list, as `show` gives them.
    mutating func cut(_ elements: [JSONValue], areDeclared: Bool, show: (JSONValue, inout AuditRoom) -> JSONValue)
        -> JSONValue
    {
        var shown: [JSONValue] = []
        for element in elements.prefix(Self.elements) {
            if areDeclared, element.object != nil { beginField() }
            guard left > 0 else { break }
            left -= 24
            shown.append(show(element, &self))
        }
        if shown.count < elements.count { shown.append(.string("... \(elements.count - shown.count) more")) }
        return .array(shown)
    }

    /// The beginning of a text that is too long.
    mutating func cut(_ text: String, to characters: Int = AuditRoom.characters) -> String {
        var count = 0
        for scalar in text.unicodeScalars.prefix(characters) {
            guard left > 0 else { break }
            // An escape has up to six bytes, or twelve for a surrogate pair.
            let isPlain = (0x20..<0x7F).contains(scalar.value)
            left -= !isPlain ? 6 * scalar.utf16.count : scalar == "\"" || scalar == "\\" ? 2 : 1
            count += 1
        }
        let start = String(String.UnicodeScalarView(text.unicodeScalars.prefix(count)))
        guard start.utf8.count < text.utf8.count else { return text }
        left -= 24
        return "\(start)... (\(text.utf8.count) bytes)"
    }
}
