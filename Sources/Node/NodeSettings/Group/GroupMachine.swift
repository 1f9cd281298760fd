import Foundation
import SansIO
import Yams

/// The files of a group on one machine. Each cell has its configuration and its data beside those of the first cell.
package struct GroupMachine: Sendable {
    /// The name of the first cell.
    package let name: String
    /// Its files, which a new machine does not have yet.
    package let first: JoinLayout
    /// The directory of the data directories; nil if the first cell's does not imply one.
    private let dataFolder: String?

    /// `file` is the configuration of the first cell. With `data`, each new cell gets a directory with its name there.
    package init(name: String, file: String, data: String?) throws {
        var layout: JoinLayout = JoinLayout(enrolledAt: file, data: nil)
        var own: String? = data.map { "\($0)/\(layout.instance)" }
        if FileManager.default.fileExists(atPath: file) {
            own = try Self.root(of: file)["data"]?.string.map(FileFolder(of: file).path)
        }
        layout = JoinLayout(enrolledAt: file, data: own)
        let place: URL = URL(fileURLWithPath: layout.data)
        let isNamed: Bool = [layout.instance, name].contains(place.lastPathComponent)
        self.name = name
        first = layout
        dataFolder = data ?? (isNamed ? place.deletingLastPathComponent().path : nil)
    }

    private static func root(of file: String) throws -> Node {
        try ConfigurationFile.root(of: ConfigurationFile.text(file), file: file)
    }

    package func file(of cell: String) -> String { cell == name ? first.configuration : "\(first.folder)/\(cell).yaml" }

    package func has(_ cell: String) -> Bool { FileManager.default.fileExists(atPath: file(of: cell)) }

    package func layout(of cell: String) throws -> JoinLayout {
        guard cell != name else { return first }
        if has(cell), let data = try Self.root(of: file(of: cell))["data"]?.string {
            return JoinLayout(enrolledAt: file(of: cell), data: FileFolder(of: file(of: cell)).path(data))
        }
        guard let dataFolder else {
            throw JoinFailure(
                "\(name) has its data in \(first.data); give --data a directory for that of further cells"
            )
        }
        return JoinLayout(enrolledAt: file(of: cell), data: "\(dataFolder)/\(cell)")
    }

    /// This machine's name in a cell that it has.
    package func node(in cell: String) throws -> String? { try Self.root(of: file(of: cell))["node"]?.string }

    /// Makes the files of this machine list these cells, and returns a line about each that has changed.
    package func list(_ cells: [String]) throws -> [String] {
        precondition(cells.first == name, "the list begins with the first cell")
        return try cells.filter(has).filter { try list(cells, in: file(of: $0)) }.map {
            "\(file(of: $0)) now lists \(cells.joined(separator: ", "))"
        }
    }

    /// Replaces only the section `group`, so that comments and layout stay.
    private func list(_ cells: [String], in file: String) throws -> Bool {
        let text: String = try ConfigurationFile.text(file)
        let root: Node = try ConfigurationFile.root(of: text, file: file)
        let inUse: Node = KnownGroup.completing(root, of: file)?.root ?? root
        guard inUse["group"]?["cells"]?.sequence?.compactMap(\.string) != cells else { return false }
        let port: Int =
            try (root["group"] ?? inUse["group"])?["port"]?.wholeNumber
            ?? Int(GroupPorts(of: name, first: name, firstPeerPort: root["peers"]?["port"]?.wholeNumber ?? 0).api)
        let group = GroupSettings(cells: cells, port: port)
        let line: String = group.line
        let ended: String = text.utf8.last == 0x0A ? text : text + "\n"
        let section: Regex<Substring> = #/^group *:.*\n(?:[ \t].*\n)*/#.anchorsMatchLineEndings()
            .matchingSemantics(.unicodeScalar)
        let edited: String =
            root["group"] == nil ? ended + line : ended.replacing(section, with: line, maxReplacements: 1)
        let unusual: JoinFailure = JoinFailure("\(file) cannot be changed; give it this by hand: \(line.dropLast())")
        let result: Node
        do { result = try ConfigurationFile.root(of: edited, file: file) } catch { throw unusual }
        guard result["group"]?["cells"]?.sequence?.compactMap(\.string) == cells,
            FileSettings(FileNode(root)).changes(to: FileSettings(FileNode(result))).allSatisfy({ $0.isWithin("group") }
            )
        else { throw unusual }
        let path: String = URL(fileURLWithPath: file).resolvingSymlinksInPath().path
        if let data = root["data"]?.string { try KnownGroup.record(group, in: FileFolder(of: file).path(data)) }
        try DurableFile.write(Array(edited.utf8), to: path, like: path)
        return true
    }

    /// Exists from before a cell is founded until it has the settings, the kits and the backup of the first one.
    private func marker(of cell: String) -> String { file(of: cell) + ".founding" }

    package func isFounding(_ cell: String) -> Bool { FileManager.default.fileExists(atPath: marker(of: cell)) }

    package func noteFounding(_ cell: String) throws { try DurableFile.write("", to: marker(of: cell)) }

    package func noteFounded(_ cell: String) throws {
        guard unlink(marker(of: cell)) == 0 || errno == ENOENT else { throw DurableFile.failure(marker(of: cell)) }
    }
}
