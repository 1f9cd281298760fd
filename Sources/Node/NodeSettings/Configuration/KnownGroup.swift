import Foundation
import Yams

/// The section `group` with which a node has last started, or that a command has given it since. A configuration from before
/// `cluster grow` lacks cells that still run on the machine, and the node would take their port.
package enum KnownGroup {
    private static func path(in data: String) -> String { data + "/group.yaml" }

    package static func record(_ node: NodeConfiguration) throws {
        guard let line: String = node.group?.line, access(node.dataDirectory, F_OK) == 0 else { return }
        let path: String = path(in: node.dataDirectory)
        guard FileManager.default.contents(atPath: path) != Data(line.utf8) else { return }
        try DurableFile.write(line, to: path)
    }

    /// For a command that changes the cells. A node without a data directory records them at its start.
    static func record(_ group: GroupSettings, in data: String) throws {
        var folder = stat()
        guard stat(data, &folder) == 0 else { return }
        let owner: (user: uid_t, group: gid_t)? = geteuid() == 0 ? (folder.st_uid, folder.st_gid) : nil
        try DurableFile.write(Array(group.line.utf8), to: path(in: data), owner: owner)
    }

    /// A configuration with the recorded section and a warning, if its own lacks some of the recorded cells; else nil.
    static func completing(_ root: Node, of file: String) -> (root: Node, warning: String)? {
        guard let data: String = root.mapping?["data"]?.string.map(FileFolder(of: file).path),
            let bytes: Data = FileManager.default.contents(atPath: path(in: data))
        else { return nil }
        let section: Node?
        // The node replaces a corrupt record at its start.
        do { section = try YAMLText.compose(String(decoding: bytes, as: UTF8.self))?["group"] } catch { return nil }
        let known: [String] = section?["cells"]?.sequence?.compactMap(\.string) ?? []
        let listed: [String] = root["group"]?["cells"]?.sequence?.compactMap(\.string) ?? []
        let cell: String = root["cell"]?.mapping?["name"]?.string ?? ""
        guard known.contains(cell), Set(listed).isStrictSubset(of: known) else { return nil }
        var completed: Node = root
        completed["group"] = section
        let warning: String =
            "group lacks some of the cells \(known.joined(separator: ", ")), so the node uses the section in \(path(in: data))"
        return (completed, warning)
    }
}
