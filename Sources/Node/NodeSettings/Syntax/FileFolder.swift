import Foundation
import TLS
import Yams

/// Where the relative paths of a configuration file start: in the folder of the file.
///
/// Where something exists at the path from the working directory, that is used, because earlier versions knew no other place.
package struct FileFolder: Equatable, Sendable {
    private let folder: String
    private let working: String

    /// The folder of a file. A pipe has none, so that its paths start in the working directory.
    package init(of file: String, working: String = FileManager.default.currentDirectoryPath) {
        self.working = working
        let path = Self.join(working, file)
        let type = try? FileManager.default.attributesOfItem(atPath: path)[.type] as? FileAttributeType
        let isFile = [.typeRegular, .typeSymbolicLink, nil].contains(type) && !path.hasPrefix("/dev/")
        folder = isFile ? URL(fileURLWithPath: path).deletingLastPathComponent().path : working
    }

    /// The absolute path.
    func path(_ text: String) -> String {
        let former = Self.join(working, text)
        return isFormer(text) ? former : Self.join(folder, text)
    }

    /// Whether a relative path leads to something in the working directory, which is not the folder of the file.
    func isFormer(_ text: String) -> Bool {
        !text.hasPrefix("/") && folder != working && FileManager.default.fileExists(atPath: Self.join(working, text))
    }

    /// The absolute paths that a text may mean: two if something is in the folder of the file, and something else in the working
    /// directory.
    package func paths(_ text: String) -> [String] {
        let (former, present) = (Self.join(working, text), Self.join(folder, text))
        guard isFormer(text), FileManager.default.fileExists(atPath: present) else { return [path(text)] }
        let ends = [present, former].map { URL(fileURLWithPath: $0).resolvingSymlinksInPath().path }
        return ends[0] == ends[1] ? [former] : [present, former]
    }

    private static func join(_ folder: String, _ path: String) -> String {
        if path.hasPrefix("/") { return path }
        return (folder == "/" ? "" : folder) + "/" + (path.hasPrefix("./") ? String(path.dropFirst(2)) : path)
    }
}

extension ConfigurationReader {
    /// The absolute path of what a key names, which may be missing.
    func path(_ key: String) -> String? {
        string(key).map { absolute($0, key) }
    }

    /// As ``path(_:)``, for what the node itself writes. If it could be in two places, a start could take another one than the
    /// start before, and all would seem lost.
    func ownPath(_ key: String) -> String? {
        guard let text = string(key) else { return nil }
        let paths = problems.folder.paths(text)
        guard paths.count > 1 else { return absolute(text, key) }
        note("exists in two places: write \(paths.joined(separator: " or "))", at: value(key), key: key)
        return paths[0]
    }

    func absolute(_ text: String, _ key: String, at place: Node? = nil) -> String {
        let path = problems.folder.path(text)
        problems.paths.append(NamedPath(key: name(key), text: text, path: path))
        if problems.folder.isFormer(text) {
            warn(
                "is taken from the working directory, not from the folder of this file: write \(path)",
                at: place,
                key: key
            )
        }
        return path
    }

    /// The path of a file, which must be readable.
    func file(_ key: String, isRequired: Bool = false) -> String? {
        guard let text = string(key) else {
            if isRequired { miss(key) }
            return nil
        }
        let path = absolute(text, key)
        return readable(path, text, key) ? path : nil
    }

    /// The paths of files, which must be readable; empty when the key is absent.
    func files(_ key: String) -> [String] {
        items(key).compactMap { item in
            let path = absolute(item.text, key, at: item.node)
            return readable(path, item.text, key, at: item.node) ? path : nil
        }
    }

    private func readable(_ path: String, _ text: String, _ key: String, at place: Node? = nil) -> Bool {
        if FileSnapshot.current?.contents[path] != nil || access(path, R_OK) == 0 { return true }
        let reason = String(cString: strerror(errno))
        noteUnreadable(path, text, reason, key, at: place)
        return false
    }

    /// Notes that the file at a path, which the configuration has as `text`, cannot be read.
    private func noteUnreadable(_ path: String, _ text: String, _ reason: String, _ key: String, at place: Node? = nil)
    {
        let shown = path.unreadable(reason, writtenAs: text)
        note("names a file that cannot be read: \(shown)", at: place ?? value(key), key: key)
    }

    /// The text of the file that a key names.
    func text(_ key: String) -> String? {
        guard let text = string(key) else { return nil }
        let path = absolute(text, key)
        do {
            return try TextFile.read(path, limit: .document)
        } catch {
            noteUnreadable(path, text, "\(error)", key)
            return nil
        }
    }

    /// The secret in the file or in the environment variable that a key names, without white space around it.
    func secret(file fileKey: String, variable variableKey: String, _ environment: [String: String]) -> String? {
        var (secret, key) = (String?.none, fileKey)
        if let name = string(fileKey) {
            let path = absolute(name, fileKey)
            warnOfReaders(path, key: fileKey)
            do {
                secret = try SecretFile(path).secret
            } catch {
                noteUnreadable(path, name, "\(error)", fileKey)
                return nil
            }
        } else if let name = string(variableKey) {
            key = variableKey
            secret = environment[name]?.asSecret
            if secret == nil {
                note(
                    "names a variable that is not set: \(name.shownVariable)",
                    at: value(variableKey),
                    key: variableKey
                )
            }
        }
        guard secret?.isEmpty == true else { return secret }
        note("names \(key == fileKey ? "a file" : "a variable") that is empty", at: value(key), key: key)
        return nil
    }
}
