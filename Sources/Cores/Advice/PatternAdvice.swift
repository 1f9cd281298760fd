import EventModel
import SansIO
import TemplateTree
import TypedInput

/// Finds the parts of an event pattern that nothing can satisfy, or that do not mean what they seem to.
package struct PatternAdvice {
    /// What a pattern is matched against.
    package enum Subject: String, Sendable, CaseIterable {
        /// The events of a bus or an archive.
        case events
        /// The messages that a pipe or a mapping reads from its queue.
        case messages

        var stringFields: [String] {
            switch self {
            case .events:
                ["version", "id", "detail-type", "source", "account", "time", "region", "resources", "replay-name"]
            case .messages: ["messageId", "receiptHandle", "md5OfBody", "eventSource", "eventSourceARN", "awsRegion"]
            }
        }

        /// The field that has the sender's own data.
        var payload: String { self == .events ? "detail" : "body" }

        var fields: [String] {
            let others: [String] = self == .events ? [] : ["attributes", "messageAttributes", "md5OfMessageAttributes"]
            return stringFields + [payload] + others
        }
    }

    private let subject: Subject
    private let isKnown: (String) -> Bool
    private var found: [Advice] = []
    /// Counts repeated warnings too, so that a pattern full of one mistake is not examined to its end.
    private var remaining: Int = 4 * Advice.maximumCount
    /// The hashes of the paths that the present branch may have, as a set and in their order.
    private var seen: Set<Int> = []
    private var seenInOrder: [Int] = []

    /// `isKnown` is false for a string that stands for a value which is not known yet, or is secret.
    package static func all(on pattern: TemplateNode, for subject: Subject, isKnown: @escaping (String) -> Bool)
        -> [Advice]
    {
        var advisor: PatternAdvice = PatternAdvice(subject: subject, isKnown: isKnown)
        advisor.visit(pattern, at: [], hash: Hasher())
        return advisor.found
    }

    /// A text that is not JSON gets no advice: the parser of patterns refuses it. Without a subject, its fields decide.
    package static func all(on text: String, for subject: Subject?) -> [Advice] {
        let pattern: TemplateNode
        do { pattern = try TemplateJSON.firstValue(of: text, maximumDepth: Advice.maximumDepth) } catch { return [] }
        let namesMessages: Bool = Subject.messages.fields.contains { pattern[$0] != nil }
        return all(on: pattern, for: subject ?? (namesMessages ? .messages : .events)) { _ in true }
    }

    /// Whether events have only strings at a path, whose keys are joined with `.`.
    package static func isAlwaysString(_ path: String) -> Bool { Subject.events.stringFields.contains(path) }

    private init(subject: Subject, isKnown: @escaping (String) -> Bool) {
        self.subject = subject
        self.isKnown = isKnown
    }

    /// Alternatives may name the same field, but what follows them may name none of theirs.
    private mutating func visit(alternatives: [TemplateNode], at keys: [String], hash: Hasher) {
        let before: Int = seenInOrder.count
        var named: [Int] = []
        for alternative in alternatives {
            visit(alternative, at: keys, hash: hash)
            named += seenInOrder[before...]
            seen.subtract(seenInOrder[before...])
            seenInOrder.removeSubrange(before...)
        }
        for path in named where seen.insert(path).inserted { seenInOrder.append(path) }
    }

    private mutating func visit(_ node: TemplateNode, at keys: [String], hash outer: Hasher) {
        for member in node.members ?? [] where isKnown(member.key) && remaining > 0 {
            let value: TemplateNode = member.value
            if member.key == "$or" {
                visit(alternatives: value.list ?? [], at: keys, hash: outer)
                continue
            }
            let inner: [String] = keys + [Advice.shown(member.key)]
            var hash: Hasher = outer
            Array("\(member.key).".utf8).withUnsafeBytes { hash.combine(bytes: $0) }
            guard let alternatives = value.list else {
                visit(value, at: inner, hash: hash)
                continue
            }
            let path: String = Advice.shown(inner.joined(separator: "."))
            let identity: Int = hash.finalize()
            if seen.insert(identity).inserted {
                seenInOrder.append(identity)
            } else {
                add("\(path) stands twice, and only the last condition counts", at: value)
            }
            if subject.stringFields.contains(path) {
                for alternative in alternatives where remaining > 0 { check(alternative, at: path) }
            } else if !alternatives.contains(where: { $0["exists"]?.text == "false" }) {
                checkField(path, at: value)
            }
        }
    }

    private mutating func checkField(_ path: String, at node: TemplateNode) {
        let first: String = String(path.prefix { $0 != "." })
        if subject.stringFields.contains(first) {
            return add("\(first) is always a string, so \(path) never matches", at: node)
        }
        guard !subject.fields.contains(first) else { return }
        let fix: String =
            Suggestion.closest(to: first, among: subject.fields).map { "did you mean \($0)?" }
            ?? "the sender's own fields are inside \(subject.payload)"
        add("\(subject.rawValue) have no field \(first), so \(path) never matches; \(fix)", at: node)
    }

    /// Checks an alternative of a field that is always a string.
    private mutating func check(_ node: TemplateNode, at path: String) {
        if node["numeric"] != nil {
            add("\(path) is always a string, so numeric never matches: list the strings, or use prefix", at: node)
        } else if let excluded = node["anything-but"] {
            for value in excluded.list ?? [excluded] { check(value, at: path, isExcluded: true) }
        } else {
            check(node, at: path, isExcluded: false)
        }
    }

    /// Checks the operand of an operator that compares a part of a string.
    private mutating func checkPart(_ node: TemplateNode, at path: String) {
        for child in node.children { checkPart(child, at: path) }
        guard let text = node.text, isKnown(text) else { return }
        let shown: String = Advice.shown(node.value.text)
        if text.utf8.contains(UInt8(ascii: "*")) {
            add("the * in \(shown) of \(path) is literal: remove it, or use wildcard", at: node)
        } else if path == "account", !text.utf8.allSatisfy({ (0x30...0x39).contains($0) }) {
            add("account has only digits, so \(shown) is no part of it", at: node)
        }
    }

    private mutating func check(_ node: TemplateNode, at path: String, isExcluded: Bool) {
        if let part = node["prefix"] ?? node["suffix"] { return checkPart(part, at: path) }
        if let operand = node["equals-ignore-case"] {
            for value in operand.list ?? [operand] { check(value, at: path, isExcluded: isExcluded) }
        }
        guard case .scalar(let value) = node.content, value.string.map(isKnown) != false else { return }
        let shown: String = Advice.shown(value.text)
        let effect: String = isExcluded ? "anything-but \(shown) excludes nothing" : "\(shown) never matches"
        guard let text = value.string else {
            let quoted: String =
                path == "account" && AccountID(shown) == nil ? "twelve digits in quotes" : "\"\(shown)\""
            let fix: String = value.isNull ? #"a string, or {"exists": false} for a missing field"# : quoted
            return add("\(path) is always a string, so \(effect): write \(fix)", at: node)
        }
        if text.utf8.firstRange(of: "${".utf8) != nil {
            add("the ${ in \(shown) of \(path) is literal: a stack's template needs !Sub", at: node)
        } else if text.utf8.contains(UInt8(ascii: "*")) {
            add("the * in \(shown) of \(path) is literal: write {\"wildcard\": \(shown)}, or use prefix", at: node)
        } else if path == "account", AccountID(text) == nil {
            let fix: String = TypedAccount.meant(by: text).map { ": write \"\($0)\"" } ?? ""
            add("account is always twelve digits, so \(effect)\(fix)", at: node)
        } else if text.first?.isWhitespace == true || text.last?.isWhitespace == true {
            add("\(shown) of \(path) begins or ends with white space, which counts: remove it", at: node)
        }
    }

    private mutating func add(_ text: String, at node: TemplateNode) {
        remaining -= 1
        found.add(Advice(line: node.line, text))
    }
}
