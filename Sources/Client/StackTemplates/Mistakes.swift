import EventModel
import SansIO
import TemplateTree

/// Collects the mistakes of one pass over a template, each once. Their number and length are bounded.
struct Mistakes {
    private static let maximumCount: Int = 100
    /// The search for a similar name is costly, so only the first mistakes get one.
    private static let maximumHints: Int = 20

    private(set) var errors: [TemplateError] = []
    private var seen: Set<TextKey> = []
    private var hints: Int = 0
    private var isCut: Bool = false

    var isEmpty: Bool { errors.isEmpty }

    mutating func add(_ error: TemplateError) {
        guard !isCut, seen.insert(TextKey(error.description)).inserted else { return }
        isCut = errors.count == Self.maximumCount
        let notice: String = "only the first \(Self.maximumCount) mistakes are shown"
        errors.append(isCut ? TemplateError(line: nil, notice) : error)
    }

    mutating func add(_ node: TemplateNode, _ message: String) { add(node.error(message)) }

    mutating func add(line: Int?, _ message: String) { add(TemplateError(line: line, message)) }

    func check() throws(TemplateErrors) {
        guard errors.isEmpty else { throw TemplateErrors(errors) }
    }

    /// The end of a message about an unknown name; empty if no candidate is similar.
    mutating func hint(for name: String, among candidates: @autoclosure () -> [String]) -> String {
        let length: Int = name.utf8.count
        guard hints < Self.maximumHints, length <= 64 else { return "" }
        hints += 1
        let similar: [String] = candidates().filter { abs($0.utf8.count - length) <= max(1, length / 3) }
        let closest: String? = Suggestion.closest(to: name, among: Array(similar.sorted().prefix(700)))
        return closest.map { "; did you mean \(Self.quote($0))?" } ?? ""
    }

    /// The members of a mapping that may be absent or empty.
    mutating func members(of node: TemplateNode?, _ subject: String) -> [TemplateNode.Member] {
        guard let node, !node.isNull else { return [] }
        if node.members == nil { add(node, "\(subject) must be a mapping") }
        return node.members ?? []
    }

    /// Reports unknown keys, and returns whether the node is a mapping.
    mutating func expect(_ node: TemplateNode, _ subject: String, keys: [String]) -> Bool {
        guard let members = node.members else {
            add(node, "\(subject) must be a mapping")
            return false
        }
        for member in members where !keys.contains(where: { TextKey($0) == TextKey(member.key) }) {
            let hint: String = hint(for: member.key, among: keys)
            add(member.value, "\(Self.quote(member.key)) is not a key of \(subject)\(hint)")
        }
        return true
    }

    /// The text of an optional member, which allows no function.
    mutating func text(_ key: String, in parent: TemplateNode) -> String? {
        guard let node = parent[key], !node.isNull else { return nil }
        if node.text == nil { add(node, "\(key) must be a string") }
        return node.text
    }

    static func quote(_ name: String) -> String {
        guard name.utf8.count > 300 else { return "'\(name)'" }
        return "'\(String(decoding: name.utf8.prefix(100), as: UTF8.self))...'"
    }
}
