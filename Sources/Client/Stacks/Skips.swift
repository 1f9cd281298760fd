import SansIO
import TemplateTree

/// The parts of a template that the user leaves out.
struct Skips {
    private let words: [String]
    private var used: Set<TextKey> = []

    init(_ words: [String]) { self.words = words }

    var unused: [String] { words.filter { !used.contains(TextKey($0)) } }

    mutating func coversResource(_ logicalID: String, type: String) -> Bool {
        let matches: [Bool] = [use(logicalID), use(type)]
        return matches.contains(true)
    }

    mutating func coversLine(_ line: Int?) -> Bool { line.map { use("line:\($0)") } ?? false }

    /// For a property that only a function's result has. `path` has no indexes.
    mutating func coversProperty(_ path: String, of logicalID: String, type: String) -> Bool {
        use("\(logicalID).\(path)") || use("\(type).\(path)")
    }

    /// Removes the skipped properties of a resource, and returns their paths.
    mutating func prune(_ properties: inout TemplateNode, of logicalID: String, type: String) -> [String] {
        var paths: [Path] = []
        for word in words {
            let parts: [String] = word.utf8.split { $0 == 0x2E || $0 == 0x5B || $0 == 0x5D }.map {
                String(decoding: $0, as: UTF8.self)
            }
            guard parts.count > 1, [logicalID, type].contains(where: { TextKey($0) == TextKey(parts[0]) }) else {
                continue
            }
            paths.append(Path(word: word, rest: parts.dropFirst()))
        }
        var removed: Set<TextKey> = []
        properties = Self.pruned(properties, paths, removed: &removed)
        used.formUnion(removed)
        return paths.filter { removed.contains(TextKey($0.word)) }.map { $0.rest.joined(separator: ".") }
    }

    private struct Path {
        var word: String
        var rest: ArraySlice<String>
    }

    private mutating func use(_ word: String) -> Bool {
        guard words.contains(where: { TextKey($0) == TextKey(word) }) else { return false }
        used.insert(TextKey(word))
        return true
    }

    /// A path without an index concerns every element of a list, and it passes through both branches of `Fn::If`.
    private static func pruned(_ node: TemplateNode, _ paths: [Path], removed: inout Set<TextKey>) -> TemplateNode {
        guard !paths.isEmpty else { return node }
        if var branches = node["Fn::If"]?.list {
            for index in branches.indices.dropFirst() {
                branches[index] = pruned(branches[index], paths, removed: &removed)
            }
            let arguments: TemplateNode = TemplateNode(line: node.line, .list(branches))
            return TemplateNode(line: node.line, .mapping([TemplateNode.Member(key: "Fn::If", value: arguments)]))
        }
        if let elements = node.list {
            let general: [Path] = paths.filter { $0.rest.first.flatMap { Int($0) } == nil }
            let kept: [TemplateNode] = elements.enumerated().compactMap { index, element in
                child(element, named: String(index), paths, inherited: general, removed: &removed)
            }
            return TemplateNode(line: node.line, .list(kept))
        }
        guard let members = node.members else { return node }
        let kept: [TemplateNode.Member] = members.compactMap { member in
            child(member.value, named: member.key, paths, inherited: [], removed: &removed).map {
                TemplateNode.Member(key: member.key, value: $0)
            }
        }
        return TemplateNode(line: node.line, .mapping(kept))
    }

    private static func child(
        _ node: TemplateNode,
        named name: String,
        _ paths: [Path],
        inherited: [Path],
        removed: inout Set<TextKey>
    ) -> TemplateNode? {
        let below: [Path] = paths.filter { $0.rest.first.hasSameTexts(as: name) }.map {
            Path(word: $0.word, rest: $0.rest.dropFirst())
        }
        guard below.contains(where: \.rest.isEmpty) else { return pruned(node, below + inherited, removed: &removed) }
        removed.formUnion(below.map { TextKey($0.word) })
        return nil
    }
}
