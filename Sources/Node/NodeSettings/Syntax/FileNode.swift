import EventModel
import Yams

/// Something to say about a place in a file: a mistake or a warning.
package struct FileRemark: Equatable, Sendable, CustomStringConvertible {
    var line: Int? = nil
    /// The place, such as `accounts[0].users[1].name`; empty for the whole file.
    package var path: String
    /// A text that follows the path.
    var text: String
    /// Whether the place is a key that the configuration does not have. Another key may have been meant.
    package var isUnknownKey = false
    /// The place that was probably meant by an unknown key.
    var meant: String? = nil
    /// Places whose mistakes explain this one, which is then left out.
    var causes: [String] = []
    /// Whether an earlier entry of the file has the same name. A reload names both entries.
    var isRepetition = false

    package var description: String {
        "\(line.map { "line \($0): " } ?? "")\(path.isEmpty ? "the file" : path) \(text)"
    }
}

extension [FileRemark] {
    /// The remarks without those that only follow from another mistake.
    var withoutConsequences: [FileRemark] {
        var mistaken: Set<String> = []
        func add(_ remark: FileRemark) {
            for place in [remark.path, remark.meant ?? ""] {
                var place = place[...]
                while !place.isEmpty, mistaken.insert(String(place)).inserted {
                    place = place.lastIndex { ".[".contains($0) }.map { place[..<$0] } ?? ""
                }
            }
        }
        for remark in self where remark.causes.isEmpty { add(remark) }
        // Inner places first: a listener without a port explains why there is no listener.
        let depth = { (index: Int) in self[index].path.count { ".[".contains($0) } }
        let open = indices.filter { !self[$0].causes.isEmpty }.sorted { (-depth($0), $0) < (-depth($1), $1) }
        var explained: Set<Int> = []
        for index in open {
            if self[index].causes.contains(where: mistaken.contains) {
                explained.insert(index)
            } else {
                add(self[index])
            }
        }
        return indices.filter { !explained.contains($0) }.map { self[$0] }
    }
}

/// A value of a YAML or JSON file with its line: what a reload needs to name entries and to compare settings.
package struct FileNode: Sendable {
    enum Content: Sendable {
        case nothing
        case text(String)
        case list([FileNode])
        case mapping([(key: String, value: FileNode)])
    }

    var line: Int
    var content: Content

    init(line: Int, _ content: Content) {
        self.line = line
        self.content = content
    }

    init(_ node: Node) {
        line = node.mark?.line ?? 1
        if let mapping = node.mapping {
            content = .mapping(mapping.map { ($0.key.scalar?.string ?? "?", FileNode($0.value)) })
        } else if let sequence = node.sequence {
            content = .list(sequence.map { FileNode($0) })
        } else if node.null != nil {
            content = .nothing
        } else {
            content = .text(node.scalar?.string ?? "")
        }
    }

    package subscript(key: String) -> FileNode? {
        guard case .mapping(let members) = content else { return nil }
        return members.first { $0.key == key }?.value
    }

    var text: String? {
        if case .text(let text) = content { text } else { nil }
    }

    var list: [FileNode]? {
        if case .list(let elements) = content { elements } else { nil }
    }

    /// Whether this is an access key that the file marks as inactive.
    var isInactiveKey: Bool { self["active"]?.text == "false" }

    /// Every text within the value, without those of inactive access keys.
    var texts: Set<String> {
        var found: Set<String> = []
        addTexts(to: &found)
        return found
    }

    private func addTexts(to found: inout Set<String>) {
        switch content {
        case .nothing: break
        case .text(let text): found.insert(text)
        case .list(let elements): for element in elements { element.addTexts(to: &found) }
        case .mapping(let members) where !isInactiveKey: for member in members { member.value.addTexts(to: &found) }
        case .mapping: break
        }
    }
}

extension FileNode {
    /// Deeper nesting is refused; an identity file needs seven levels.
    private static let maximumDepth = 32

    /// Parses a JSON text.
    init(json bytes: [UInt8]) throws(JSONError) {
        var parser = Parser(reader: JSONReader(bytes, maximumDepth: Self.maximumDepth))
        self = try parser.value(try parser.next())
        _ = try parser.next()
    }

    private struct Parser {
        var reader: JSONReader
        private var line = 1
        /// The number of bytes whose line feeds are counted in `line`.
        private var counted = 0

        init(reader: JSONReader) {
            self.reader = reader
        }

        mutating func next() throws(JSONError) -> JSONToken {
            let token = try reader.next()
            for place in counted..<token.start where reader.bytes[place] == 0x0A { line += 1 }
            counted = token.start
            return token
        }

        mutating func value(_ token: JSONToken) throws(JSONError) -> FileNode {
            let start = line
            switch token.kind {
            case .objectStart:
                var members: [(key: String, value: FileNode)] = []
                while true {
                    let key = try next()
                    guard key.kind == .key else { return FileNode(line: start, .mapping(members)) }
                    members.append((JSONStrings.text(reader.bytes, key), try value(try next())))
                }
            case .arrayStart:
                var elements: [FileNode] = []
                while true {
                    let element = try next()
                    guard element.kind != .arrayEnd else { return FileNode(line: start, .list(elements)) }
                    elements.append(try value(element))
                }
            case .string: return FileNode(line: start, .text(JSONStrings.text(reader.bytes, token)))
            case .null, .end: return FileNode(line: start, .nothing)
            default:
                let text = String(decoding: reader.bytes[token.range], as: UTF8.self)
                return FileNode(line: start, .text(text))
            }
        }
    }
}
