import Foundation

extension RecoveryKit {
    private static let formerSuffix: String = ".before-restore"

    var layout: JoinLayout {
        JoinLayout(configuration: configuration.path, data: data, certificate: nil, key: nil, roots: nil)
    }

    /// The name of the node's systemd unit.
    package var unit: String { "busbar@\(layout.instance)" }

    /// Writes the missing files, and returns a line about each. The configuration comes last, and a repetition completes the work.
    ///
    /// With `replacing`, a file that differs is renamed. Otherwise nothing is written then. `founds` lets the node start a cell
    /// without a store.
    package func install(replacing: Bool = false, founds: Bool = false) throws -> [String] {
        let all = files + [configuration]
        // The node rewrites what is in its data directory, so those files are newer than the kit's.
        let different = all.filter { file in
            Self.exists(file.path) && !file.path.hasPrefix(data + "/")
                && FileManager.default.contents(atPath: file.path) != file.content
        }.map(\.path)
        guard replacing || different.isEmpty else {
            throw Failure(
                "Nothing was written, because these files differ from those of the kit: \(different.joined(separator: ", ")). "
                    + "If no other node uses them, `busbar kit restore --replace` renames them"
            )
        }
        if let taken = different.map({ $0 + Self.formerSuffix }).first(where: Self.exists) {
            throw Failure("Nothing was written, because \(taken) exists; move it away")
        }
        var lines: [String] = []
        for path in different {
            guard rename(path, path + Self.formerSuffix) == 0 else { throw DurableFile.failure(path) }
            lines.append("Kept the former file as \(path)\(Self.formerSuffix)")
        }
        try layout.makeDirectory(data)
        if founds { try layout.allowFounding() }
        for file in all {
            if !Self.exists(file.path) {
                try layout.makeDirectory(URL(fileURLWithPath: file.path).deletingLastPathComponent().path)
                if file == configuration { try KitRecord(self).write(beside: layout) }
                try layout.write(file.content, to: file.path)
                lines.append("Wrote \(file.path)")
            }
            // In the data directory, the node's user could replace the file by a link.
            if file.isPublic, !file.path.hasPrefix(data + "/") { chmod(file.path, 0o644) }
        }
        return lines
    }

    /// Notes on this machine that this is its latest kit.
    package func record() throws { try KitRecord(self).write(beside: layout) }
}
