import Foundation
import TLS

/// The file `NAME.env` beside `NAME.yaml`, from which systemd gives a node its variables. Its methods block.
///
/// A process has the variables of its start. So a node notes the version of the file, and takes a later version in their place.
package struct EnvironmentFile {
    /// The version, and then the names in the file. A node that begins anew inherits it with the variables that it describes.
    private static let startVariable: String = "BUSBAR_ENVIRONMENT_AT_START"

    package let path: String

    package init(beside configuration: String) {
        path = URL(fileURLWithPath: configuration).deletingPathExtension().appendingPathExtension("env").path
    }

    /// Call it when a node starts, before it starts other processes.
    package func noteStart() {
        setenv(Self.startVariable, ([version] + ((try? variables()) ?? [:]).keys.sorted()).joined(separator: " "), 0)
    }

    /// The variables of the file and of a process. Those of the process win, unless the file has changed since its start.
    ///
    /// A file that only root can read has no variables here. ``refusal(for:)`` tells when that matters.
    package func merged(with own: [String: String] = ProcessInfo.processInfo.environment) -> [String: String] {
        guard let found = try? variables() else { return own }
        guard let replaced = namesAtStart(in: own) else { return found.merging(own) { $1 } }
        return own.filter { !replaced.contains($0.key) }.merging(found) { $1 }
    }

    /// Why a reload cannot apply the file; nil if it can, or if the file is as it was at the start.
    package func refusal(for own: [String: String] = ProcessInfo.processInfo.environment) -> ReloadRefusal? {
        guard namesAtStart(in: own) != nil else { return nil }
        do {
            _ = try variables()
            return nil
        } catch {
            let reason: String =
                "it has changed, but the node cannot read it (\(error)), so the former secrets still work. "
                + "Let the node's user read it and reload, or restart the node"
            return ReloadRefusal(file: path, reason: reason)
        }
    }

    /// Nil unless the file has changed since the start of the node.
    private func namesAtStart(in own: [String: String]) -> [String]? {
        guard let words = own[Self.startVariable]?.split(separator: " "), words.first != version[...] else {
            return nil
        }
        return words.dropFirst().map(String.init)
    }

    private var version: String {
        var status = stat()
        guard stat(path, &status) == 0 else { return "none" }
        return "\(status.st_ino):\(status.st_size):\(status.st_mtim.tv_sec).\(status.st_mtim.tv_nsec)"
    }

    /// A missing file has none.
    private func variables() throws -> [String: String] {
        guard access(path, F_OK) == 0 else { return [:] }
        var found: [String: String] = [:]
        for line in try TextFile.read(path).split(whereSeparator: \.isNewline) {
            guard let match = line.wholeMatch(of: /\s*(\w+)\s*=\s*(?:"(.*)"|'(.*)'|(.*?))\s*/) else { continue }
            found[String(match.1)] = String(match.2 ?? match.3 ?? match.4 ?? "")
        }
        return found
    }
}
