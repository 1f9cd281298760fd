import Foundation
import Glibc

extension RecoveryKit {
    private static let formerSuffix: String = ".before-restore"

    package var layout: JoinLayout {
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
            guard Glibc.rename(path, path + Self.formerSuffix) == 0 else { throw DurableFile.failure(path) }
            lines.append("Kept the former file as \(path)\(Self.formerSuffix)")
        }
        try layout.makeDirectory(data)
        if founds { try layout.allowFounding() }
        // The node's own are newer than the kit's.
        if let rotated, rotatedSecrets.source == nil { try rotatedSecrets.install(rotated, owner: layout.owner) }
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

    /// The files of this machine outside the data directory that ``overwrite(asCaller:)`` would rename.
    package var displacedFiles: [String] {
        (files + [configuration]).filter { file in
            !file.path.hasPrefix(data + "/") && Self.exists(file.path)
                && FileManager.default.contents(atPath: file.path) != file.content
        }.map(\.path)
    }

    /// Writes all files for a recovery, and returns a line about each that it has renamed. A repetition completes the work.
    ///
    /// With `asCaller`, root keeps them for itself, instead of giving them to the node's user.
    package func overwrite(asCaller: Bool) throws -> [String] {
        var lines: [String] = []
        for file in files { try requireNoLink(above: file.path) }
        for path in displacedFiles {
            let kept: String = Self.unused(path + Self.formerSuffix)
            guard Glibc.rename(path, kept) == 0 else { throw DurableFile.failure(path) }
            lines.append("Kept the former file as \(kept)")
        }
        try makeDirectory(data, asCaller: asCaller)
        if let rotated {
            try rotatedSecrets.install(rotated, owner: asCaller ? nil : layout.owner)
        } else {
            try rotatedSecrets.setAside()
        }
        try update(asCaller: asCaller)
        return lines
    }

    /// Writes the files that differ on this machine, and the configuration last.
    package func update(asCaller: Bool) throws {
        for file in files + [configuration] where FileManager.default.contents(atPath: file.path) != file.content {
            try requireNoLink(above: file.path)
            try makeDirectory(URL(fileURLWithPath: file.path).deletingLastPathComponent().path, asCaller: asCaller)
            let mode: mode_t = file.isPublic && !file.path.hasPrefix(data + "/") ? 0o644 : 0o600
            try DurableFile.write(
                [UInt8](file.content),
                to: file.path,
                owner: asCaller ? nil : layout.owner,
                mode: mode
            )
        }
    }

    /// Another user, such as the node's, could make root write anywhere with a link below the two folders.
    private func requireNoLink(above path: String) throws {
        guard let top: String = [data, layout.folder].first(where: { path.hasPrefix($0 + "/") }) else { return }
        var folder: String = top
        for name in path.dropFirst(top.count).split(separator: "/").dropLast() {
            folder += "/" + name
            var status: stat = stat()
            guard lstat(folder, &status) == 0, status.st_mode & S_IFMT == S_IFLNK else { continue }
            guard top != data, status.st_uid == geteuid() else { throw Failure("\(folder) is a link; remove it") }
        }
    }

    /// The path, or else the first of `PATH-2`, `PATH-3` and so on that does not exist.
    package static func unused(_ path: String) -> String {
        exists(path) ? (2...).lazy.map { "\(path)-\($0)" }.first { !exists($0) } ?? path : path
    }

    private func makeDirectory(_ path: String, asCaller: Bool) throws {
        guard asCaller else { return try layout.makeDirectory(path) }
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    }

    /// Notes on this machine that this is its latest kit.
    package func record(beside other: JoinLayout? = nil) throws { try KitRecord(self).write(beside: other ?? layout) }
}
