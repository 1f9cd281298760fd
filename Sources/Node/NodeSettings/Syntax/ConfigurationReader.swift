import AccessPolicy
import EventModel
import Foundation
import Yams

/// Reads a YAML mapping strictly: unknown keys and keys without a value are problems, and every problem is noted with its line.
package final class ConfigurationReader {
    package final class Problems {
        /// Where relative paths of the file start.
        let folder: FileFolder
        /// Every problem that does not only follow from another one.
        var remarks: [FileRemark] { all.withoutConsequences }
        /// Settings that are valid but probably not intended.
        var warnings: [String] = []
        var policies: [DeclaredPolicy] = []
        /// What does not keep the node from starting, but from working with others.
        var obstacles: [String] = []
        /// The files and directories that the configuration names.
        var paths: [NamedPath] = []
        /// The lines of the names that only one entry may have.
        fileprivate var names: [String: Int] = [:]
        private var all: [FileRemark] = []
        private var told: Set<String> = []

        package init(folder: FileFolder) { self.folder = folder }

        fileprivate func add(_ remark: FileRemark) {
            // A section can have several readers.
            if told.insert(remark.description).inserted { all.append(remark) }
        }
    }

    /// The most unknown keys of one section that are named.
    private static let maximumUnknownKeys: Int = 100

    let problems: Problems
    private let path: String
    private let node: Node
    private let mapping: Node.Mapping?
    /// The keys that readers have asked for.
    private(set) var known: [String] = []

    package init(_ node: Node, path: String, problems: Problems) {
        self.node = node
        self.path = path
        self.problems = problems
        mapping = node.mapping
        guard mapping == nil else { return }
        let text =
            node.null == nil ? "must be a mapping of keys to values\(Self.advice(on: node))" : "has no value: write one"
        problems.add(remark(text, at: nil, key: nil))
    }

    /// Why a text stands where a mapping belongs.
    private static func advice(on node: Node) -> String {
        guard let text = node.scalar?.string, text.contains(":"), !text.contains("://") else { return "" }
        return "; a blank belongs after the colon"
    }

    /// Notes a problem with its line: that of `place`, of the key, or of the section.
    ///
    /// - Parameters:
    ///   - text: a text that follows the name of the key.
    ///   - place: the value that is wrong.
    ///   - key: the key.
    ///   - causes: keys of the whole file. The problem is left out if one of them has a mistake.
    func note(_ text: String, at place: Node? = nil, key: String? = nil, unless causes: [String] = []) {
        // The section itself is a mistake, which is noted already.
        guard mapping != nil else { return }
        var remark = remark(text, at: place, key: key)
        remark.causes = causes
        problems.add(remark)
    }

    /// Notes that a key is missing, unless the file has it with a mistake or under a mistyped name.
    func miss(_ key: String, _ text: String = "is missing", unless causes: [String] = []) {
        note(text, key: key, unless: [name(key)] + causes)
    }

    /// Notes a warning, which does not keep the node from starting.
    func warn(_ text: String, at place: Node? = nil, key: String? = nil) {
        problems.warnings.append(remark(text, at: place, key: key).description)
    }

    /// Keeps the policy at a key, to warn about its likely mistakes later.
    func keep(_ document: PolicyDocument, at key: String) {
        let place = remark("has a policy that may not do what you want", at: value(key), key: key).description
        problems.policies.append(DeclaredPolicy(place: place, document: document))
    }

    /// Notes something that only `busbar config check` refuses. A node that ran before must start again.
    func obstruct(_ text: String, at place: Node? = nil, key: String? = nil) {
        problems.obstacles.append(remark(text, at: place, key: key).description)
    }

    /// Notes a problem if an earlier entry of the file has the same name.
    ///
    /// - Parameters:
    ///   - name: the kind of entry and its name.
    ///   - key: the key that has the name.
    ///   - text: a text that follows the word `accounts`.
    func claim(_ name: String, key: String, _ text: String) {
        let line = remark("", at: nil, key: key).line ?? 1
        guard let former = problems.names[name] else {
            problems.names[name] = line
            return
        }
        var remark = FileRemark(line: line, path: "accounts", text: "\(text) (first on line \(former))")
        remark.isRepetition = true
        problems.add(remark)
    }

    private func remark(_ text: String, at place: Node?, key: String?) -> FileRemark {
        // The search takes as long as the mapping is.
        let own = place ?? key.flatMap { key in mapping?.first { $0.key.scalar?.string == key }?.key }
        return FileRemark(line: (own ?? node).mark?.line, path: key.map(name) ?? path, text: text)
    }

    /// The name of a key with the sections that it stands in.
    func name(_ key: String) -> String { path.isEmpty ? key : "\(path).\(key)" }

    /// Warns when every user of the machine can read a secret file.
    func warnOfReaders(_ file: String, key: String) {
        var facts = stat()
        guard stat(file, &facts) == 0, facts.st_mode & S_IFMT == S_IFREG, facts.st_mode & 0o004 != 0 else { return }
        warn("can be read by every user of this machine: chmod o= \(file)", at: value(key), key: key)
    }

    /// The value of a key; nil when the file does not have the key. A key without a value is a problem: what it is about would
    /// otherwise be as if the key were not there, and a listener without its `tls`, or a user without a boundary.
    func value(_ key: String, expecting expected: String = "one") -> Node? {
        known.append(key)
        guard let value = mapping?[key] else { return nil }
        guard value.null == nil else {
            note("has no value: write \(expected), or remove the key", key: key)
            return nil
        }
        return value
    }

    /// As ``value(_:)``, but the caller notes that there is no value.
    func valueIfAny(_ key: String) -> Node? {
        known.append(key)
        return mapping?[key].flatMap { $0.null == nil ? $0 : nil }
    }

    /// Whether the file has a value for a key, valid or not.
    package func has(_ key: String) -> Bool { value(key) != nil }

    func string(_ key: String) -> String? {
        guard let value = value(key) else { return nil }
        guard let scalar = value.scalar, !scalar.string.isEmpty else {
            note("must be a non-empty string", at: value, key: key)
            return nil
        }
        return scalar.string
    }

    /// A text in a list, with its place.
    struct Item {
        let text: String
        let node: Node
    }

    /// A list of texts; empty when the key is absent.
    func items(_ key: String) -> [Item] {
        guard let value = value(key) else { return [] }
        guard let sequence = value.sequence else {
            note("must be a list of strings: [first, second]", at: value, key: key)
            return []
        }
        return sequence.compactMap { element in
            guard let scalar = element.scalar, element.null == nil else {
                note("must be a list of strings: [first, second]", at: element, key: key)
                return nil
            }
            return Item(text: scalar.string, node: element)
        }
    }

    /// As ``items(_:)``, without the places.
    func strings(_ key: String) -> [String] { items(key).map(\.text) }

    /// A mapping of texts to texts, in its order; empty when the key is absent.
    func texts(_ key: String) -> [(key: String, value: String)] {
        guard let value = value(key) else { return [] }
        guard let mapping = value.mapping else {
            note("must map strings to strings: {name: value}", at: value, key: key)
            return []
        }
        return mapping.compactMap { pair in
            guard let name = pair.key.scalar?.string, let text = pair.value.scalar?.string, pair.value.null == nil
            else {
                note("must map strings to strings: {name: value}", at: pair.key, key: key)
                return nil
            }
            return (name, text)
        }
    }

    package func integer(_ key: String, in range: ClosedRange<Int>) -> Int? {
        guard let value = value(key) else { return nil }
        switch value.typedNumber {
        case .number(let number) where range.contains(number): return number
        case .misspelt(let advice): note("must be written \(advice)", at: value, key: key)
        default:
            note("must be a whole number from \(range.lowerBound) to \(range.upperBound)", at: value, key: key)
        }
        return nil
    }

    func bool(_ key: String) -> Bool? {
        guard let value = value(key) else { return nil }
        switch value.scalar?.string.lowercased() {
        case "true", "yes", "on": return true
        case "false", "no", "off": return false
        default:
            note("must be true or false", at: value, key: key)
            return nil
        }
    }

    func choice<Choice: RawRepresentable & CaseIterable>(_ key: String, _ type: Choice.Type) -> Choice?
    where Choice.RawValue == String {
        guard let text = string(key) else { return nil }
        if let choice = Choice(rawValue: text) { return choice }
        let all = Choice.allCases.map(\.rawValue)
        let hint = Suggestion.closest(to: text, among: all).map { "; did you mean '\($0)'?" } ?? ""
        note("must be one of \(all.joined(separator: ", "))\(hint)", at: value(key), key: key)
        return nil
    }

    package func nested(_ key: String, expecting expected: String = "one") -> ConfigurationReader? {
        value(key, expecting: expected).map { ConfigurationReader($0, path: name(key), problems: problems) }
    }

    package func list(_ key: String) -> [ConfigurationReader] {
        guard let value = value(key) else { return [] }
        guard let sequence = value.sequence else {
            note("must be a list, in which each entry begins with a dash", at: value, key: key)
            return []
        }
        return sequence.enumerated().map {
            ConfigurationReader($0.element, path: "\(name(key))[\($0.offset)]", problems: problems)
        }
    }

    /// Refuses unknown keys. Must be called after all keys were read.
    func finish() {
        let names: Set<String> = Set(known)
        let unknown: [Node] = (mapping ?? [:]).map(\.key).filter { !names.contains($0.scalar?.string ?? "?") }
        for key in unknown.prefix(Self.maximumUnknownKeys) {
            let name = key.scalar?.string ?? "?"
            let shown = name.shownKey
            var remark = remark("", at: key, key: shown)
            remark.isUnknownKey = true
            if shown != name, known.contains(shown) {
                remark.text = "needs a blank after its colon"
                remark.meant = self.name(shown)
            } else {
                let meant = Suggestion.closest(to: shown, among: known)
                remark.text = "is not a known key" + (meant.map { "; did you mean '\($0)'?" } ?? "")
                remark.meant = meant.map(self.name)
            }
            problems.add(remark)
        }
        guard let next: Node = unknown.dropFirst(Self.maximumUnknownKeys).first else { return }
        let text: String = "has \(unknown.count - Self.maximumUnknownKeys) further unknown keys"
        var summary: FileRemark = remark(text, at: next, key: nil)
        summary.isUnknownKey = true
        problems.add(summary)
    }
}
