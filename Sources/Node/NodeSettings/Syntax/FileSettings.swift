/// The settings of a configuration file by their place, such as `store.journalLimitMegabytes`, without the accounts.
///
/// It knows nothing about single keys, so that it also finds changes of keys that are added to the configuration later.
package struct FileSettings: Equatable, Sendable {
    package var values: [String: [String]] = [:]

    init() {}

    init(_ root: FileNode) {
        guard case .mapping(let members) = root.content else { return }
        for (key, value) in members where key != "accounts" { add(value, at: key) }
    }

    private mutating func add(_ node: FileNode, at path: String) {
        switch node.content {
        case .nothing: break
        case .text(let text): values[path] = [text]
        case .mapping(let members): for (key, value) in members { add(value, at: "\(path).\(key)") }
        case .list(let elements):
            let texts = elements.compactMap(\.text)
            guard texts.count < elements.count else {
                if !texts.isEmpty { values[path] = texts }
                return
            }
            for (index, element) in elements.enumerated() { add(element, at: "\(path)[\(index)]") }
        }
    }

    /// The places whose value differs, in order. A place that only one of the files has differs too.
    package func changes(to others: FileSettings) -> [String] {
        Set(values.keys).union(others.values.keys).filter { values[$0] != others.values[$0] }.sorted()
    }
}

extension String {
    /// Whether this place of a file is another one or within it.
    package func isWithin(_ place: String) -> Bool {
        guard hasPrefix(place) else { return false }
        let next = dropFirst(place.count).first
        return next == nil || next == "." || next == "["
    }
}
