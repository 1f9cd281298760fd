import Foundation

@testable import NodeSettings

/// An example configuration as a tree, which can be written with one ordinary mistake.
struct ConfigurationSample {
    indirect enum Value {
        case text(String, isPlain: Bool)
        case list([Value])
        case mapping([(key: String, value: Value)])
        /// Nothing behind the colon.
        case nothing
    }

    /// What people do to a key.
    enum Mistake: CaseIterable {
        case absent
        case empty
        case twice
        case wrongType
        case misspelt
    }

    /// A text with the lines of its keys and list entries by their place, such as `accounts[0].id`.
    struct Written {
        var text = ""
        var lines: [String: Int] = [:]
        var count = 0
    }

    private let root: Value

    init(_ text: String) throws {
        root = Self.value(try ConfigurationFile.read(text, file: "busbar.yaml", environment: [:]).tree)
    }

    private static func value(_ node: FileNode) -> Value {
        switch node.content {
        case .nothing: .nothing
        case .text(let text): .text(text, isPlain: text.count < 12 && Int(text) != nil)
        case .list(let elements): .list(elements.map(value))
        case .mapping(let members): .mapping(members.map { ($0.key, value($0.value)) })
        }
    }

    /// The places of all keys, in order.
    var places: [String] {
        Self.write(root).lines.sorted { $0.value < $1.value }.map(\.key).filter { !$0.hasSuffix("]") }
    }

    /// The example as it is.
    var written: Written { Self.write(root) }

    /// The example with a mistake at a key. `seed` chooses the letters of a misspelt one.
    func written(with mistake: Mistake, at place: String, seed: Int) -> Written {
        Self.write(Self.edit(root, at: "", place, mistake, seed))
    }

    private static func edit(_ value: Value, at path: String, _ place: String, _ mistake: Mistake, _ seed: Int) -> Value
    {
        switch value {
        case .list(let elements):
            return .list(
                elements.enumerated().map { edit($0.element, at: "\(path)[\($0.offset)]", place, mistake, seed) }
            )
        case .mapping(let pairs):
            return .mapping(
                pairs.flatMap { key, value -> [(key: String, value: Value)] in
                    let own = path.isEmpty ? key : "\(path).\(key)"
                    guard own == place else { return [(key, edit(value, at: own, place, mistake, seed))] }
                    switch mistake {
                    case .absent: return []
                    case .empty: return [(key, .nothing)]
                    case .twice: return [(key, value), (key, value)]
                    case .wrongType: return [(key, value.ofWrongType)]
                    case .misspelt: return [(misspelt(key, seed), value)]
                    }
                }
            )
        case .text, .nothing: return value
        }
    }

    /// The word without one of its letters, with one twice, or with two exchanged.
    static func misspelt(_ word: String, _ seed: Int) -> String {
        var letters = Array(word)
        let place = seed / 3 % (letters.count - 1)
        switch seed % 3 {
        case 0 where letters.count > 3: letters.remove(at: place + 1)
        case 1 where letters[place] != letters[place + 1]: letters.swapAt(place, place + 1)
        default: letters.insert(letters[place], at: place)
        }
        return String(letters)
    }

    private static func write(_ value: Value) -> Written {
        var written = Written()
        written.add(value, at: "", indentation: "", isInline: false)
        return written
    }
}

extension ConfigurationSample.Value {
    /// A list in the place of a text, and a text in the place of anything else.
    fileprivate var ofWrongType: Self {
        guard case .text(let text, let isPlain) = self else { return .text("many", isPlain: true) }
        let isNumber = isPlain && Int(text) != nil
        return .text(isNumber ? "many" : "[a, b]", isPlain: true)
    }
}

extension ConfigurationSample.Written {
    /// Adds a value whose first line may have begun.
    fileprivate mutating func add(
        _ value: ConfigurationSample.Value,
        at path: String,
        indentation: String,
        isInline: Bool
    ) {
        switch value {
        case .nothing: end("")
        case .text(let text, let isPlain): end(isPlain ? text : "'\(text.replacing("'", with: "''"))'")
        case .list(let elements):
            for (index, element) in elements.enumerated() {
                let place = "\(path)[\(index)]"
                lines[place] = count + 1
                text += "\(indentation)- "
                add(element, at: place, indentation: indentation + "  ", isInline: true)
            }
        case .mapping(let pairs):
            for (index, (key, value)) in pairs.enumerated() {
                let place = path.isEmpty ? key : "\(path).\(key)"
                lines[place] = lines[place] ?? count + 1
                text += (isInline && index == 0 ? "" : indentation) + key + ":"
                switch value {
                case .text, .nothing:
                    text += " "
                    add(value, at: place, indentation: "", isInline: true)
                case .list, .mapping:
                    end("")
                    add(value, at: place, indentation: indentation + "  ", isInline: false)
                }
            }
        }
    }

    private mutating func end(_ rest: String) {
        text += rest + "\n"
        count += 1
    }
}
