/// Finds dependency cycles between the first-level folders of a module. Its top level counts as the folder `.`.
///
/// A folder depends on another one if it names a type that only the other one declares. Uses of members are not seen.
enum FolderChecker {
    private static let keywords: Set = ["struct", "class", "enum", "protocol", "actor", "typealias", "associatedtype"]

    static func check(_ files: [SourceFile]) -> [Violation] {
        Dictionary(grouping: files) { $0.target ?? "" }.sorted { $0.key < $1.key }.flatMap { module, files in
            cycles(files).map { Violation(path: module, line: nil, text: "folder cycle: \($0)") }
        }
    }

    private static func cycles(_ files: [SourceFile]) -> [String] {
        let folders = Dictionary(grouping: files) { $0.pathFromTarget.count > 2 ? $0.pathFromTarget[1] : "." }
        guard folders.count > 1 else { return [] }
        var declarations: [String: [String?]] = [:]
        var used: [String: Set<String>] = [:]
        for (folder, files) in folders {
            for line in files.flatMap(\.swift.code) {
                let words = words(line)
                used[folder, default: []].formUnion(words)
                for (keyword, name) in zip(words, words.dropFirst()) where keywords.contains(keyword) {
                    let isShared = line.first != UInt8(ascii: " ") && !["private", "fileprivate"].contains(words[0])
                    declarations[name, default: []].append(isShared ? folder : nil)
                }
            }
        }
        var edges: [(from: String, to: String, type: String)] = []
        for (type, homes) in declarations where homes.count == 1 {
            guard let home = homes[0] else { continue }
            edges += used.filter { $0.key != home && $0.value.contains(type) }.map { ($0.key, home, type) }
        }
        while true {
            let (users, providers) = (Set(edges.map(\.from)), Set(edges.map(\.to)))
            let rest = edges.filter { users.contains($0.to) && providers.contains($0.from) }
            if rest.count == edges.count { return rest.map { "\($0.from) uses \($0.to)/\($0.type)" }.sorted() }
            edges = rest
        }
    }

    /// The identifiers of a line that follow no dot.
    private static func words(_ line: [UInt8]) -> [String] {
        let dot = UInt8(ascii: ".")
        let paths = line.split { byte in
            let isLetter = byte | 0x20 >= 0x61 && byte | 0x20 <= 0x7A
            return !isLetter && byte != dot && byte != 0x5F && (byte < 0x30 || byte > 0x39)
        }
        return paths.map { String(decoding: $0.prefix { $0 != dot }, as: UTF8.self) }
    }
}
