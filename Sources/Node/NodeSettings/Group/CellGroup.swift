import Foundation
import Yams

/// The cells of a group that this machine runs, as their configuration files say (decision 78).
///
/// No secret has to be readable, and mistakes in other sections of the files do not matter.
package struct CellGroup: Equatable, Sendable {
    package struct Cell: Equatable, Sendable {
        package let name: String
        /// This machine's name as a member.
        package let node: String
        /// The configuration file.
        package let file: String
        /// The API port that it shares with no other cell.
        package let port: Int

        package init(name: String, node: String, file: String, port: Int) {
            self.name = name
            self.node = node
            self.file = file
            self.port = port
        }

        package var unit: String { "busbar@" + URL(fileURLWithPath: file).deletingPathExtension().lastPathComponent }
    }

    private struct Entry {
        let cell: Cell
        let names: [String]
    }

    /// The cells that have a file on this machine, in the order of ``names``.
    package let cells: [Cell]
    /// All cells that the files list.
    package let names: [String]

    /// The name of the issuing cell.
    package var name: String { names[0] }

    /// The issuing cell; nil if this machine lacks it.
    package var first: Cell? { self[name] }

    /// The cells that have no file on this machine.
    package var missing: [String] { names.filter { self[$0] == nil } }

    package subscript(name: String) -> Cell? { cells.first { $0.name == name } }

    private init(_ entries: [Entry]) throws {
        precondition(!entries.isEmpty, "a group is found through one of its cells")
        // After an interrupted command, the lists differ.
        var names: [String] = []
        for name in entries.map(\.names).sorted(by: { $0.count > $1.count }).joined() where !names.contains(name) {
            names.append(name)
        }
        self.names = names
        cells = try names.compactMap { name in
            let found: [Cell] = entries.map(\.cell).filter { $0.name == name }
            guard found.count > 1 else { return found.first }
            throw JoinFailure(
                "\(found[0].file) and \(found[1].file) are both for cell \(name); move one away, or name one with --config"
            )
        }
    }

    /// The group of the file in `BUSBAR_CONFIG`, or else the one in a folder. Nil if there is none.
    package static func local(
        environment: [String: String] = ProcessInfo.processInfo.environment,
        folder: String = "/etc/busbar"
    ) throws -> CellGroup? {
        if let file = environment["BUSBAR_CONFIG"] { return try around(file) }
        let found: [Entry] = try entries(in: folder)
        let groups: [String] = Set(found.map { $0.names[0] }).sorted()
        guard groups.count <= 1 else {
            throw JoinFailure(
                "\(folder) has the groups \(groups.joined(separator: " and ")); name a file in BUSBAR_CONFIG"
            )
        }
        return found.isEmpty ? nil : try CellGroup(found)
    }

    /// The issuing cell, if it is the only one on this machine and its file has no section `group`. The machine may have been off
    /// when the cell became a group. The cell's ``Cell/port`` is 0.
    package static func issuingCell(
        environment: [String: String] = ProcessInfo.processInfo.environment,
        folder: String = "/etc/busbar"
    ) -> CellGroup? {
        do {
            let file: String = try TenantFiles.path(nil, environment: environment, folder: folder)
            guard TextFile.isRegular(file) else { return nil }
            let root: Node = try ConfigurationFile.root(of: TextFile.read(file, limit: .configuration), file: file)
            guard root["enrollment"]?["nodes"] != nil, root["cell"]?["members"] != nil,
                let name = root["cell"]?["name"]?.string, let node = root["node"]?.string
            else { return nil }
            return try CellGroup([Entry(cell: Cell(name: name, node: node, file: file, port: 0), names: [name])])
        } catch {
            // The command reads the file again, and then reports this.
            return nil
        }
    }

    /// The group to which a configuration file belongs; nil if it belongs to none.
    package static func around(_ file: String) throws -> CellGroup? {
        let url: URL = URL(fileURLWithPath: file).standardizedFileURL
        guard let own = try entry(url.path) else { return nil }
        let others: [Entry] = try entries(in: url.deletingLastPathComponent().path)
        return try CellGroup([own] + others.filter { $0.names[0] == own.names[0] && $0.cell.file != url.path })
    }

    private static func entries(in folder: String) throws -> [Entry] {
        try ConfigurationFolder.names(in: folder).compactMap { try entry("\(folder)/\($0)") }
    }

    /// Nil for a file without a group, and for one that cannot be read: the command then fails as for a single cell.
    private static func entry(_ file: String) throws -> Entry? {
        guard TextFile.isRegular(file) else { return nil }
        let text: String
        do { text = try TextFile.read(file, limit: .configuration) } catch { return nil }
        let hasSection: Bool = text.contains(#/(^|\n)["']?group["']? *:/#.matchingSemantics(.unicodeScalar))
        let written: Node
        do { written = try ConfigurationFile.root(of: text, file: file) } catch {
            guard hasSection else { return nil }
            throw error
        }
        let root: Node = KnownGroup.completing(written, of: file)?.root ?? written
        guard root.mapping?["group"] != nil else { return nil }
        let problems: ConfigurationReader.Problems = ConfigurationReader.Problems(folder: FileFolder(of: file))
        let reader: ConfigurationReader = ConfigurationReader(root, path: "", problems: problems)
        let defaults: NodeConfiguration = NodeConfiguration()
        let cell: String = root["cell"]?.mapping?["name"]?.string ?? root["cell"]?.string ?? defaults.cell
        guard let group = GroupSettings(in: reader, cell: cell) else {
            throw ConfigurationFile.Invalid(file: file, problems: problems.remarks.map(\.description))
        }
        let node: String = root["node"]?.string ?? defaults.node
        return Entry(cell: Cell(name: cell, node: node, file: file, port: group.port), names: group.cells)
    }
}
