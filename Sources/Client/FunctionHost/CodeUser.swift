import Foundation
import Glibc

/// The system user who runs the code.
package struct CodeUser: Sendable {
    let id: uid_t
    let group: gid_t

    /// Nil is the user of this process.
    init(_ name: String?) throws {
        guard let name else {
            (id, group) = (geteuid(), getegid())
            return
        }
        guard let entry = getpwnam(name)?.pointee else {
            throw Program.Failure(description: "--user: there is no user \(name)")
        }
        guard geteuid() == 0 else { throw Program.Failure(description: "--user needs a worker that runs as root") }
        (id, group) = (entry.pw_uid, entry.pw_gid)
    }

    /// Whether the user may enter every folder on a path.
    func reaches(_ path: String) -> Bool {
        Self.everyFolder(on: path) { folder in
            id == geteuid() || folder.st_mode & (folder.st_uid == id ? 0o100 : folder.st_gid == group ? 0o010 : 1) != 0
        }
    }

    /// Whether only root and the worker's user can change the folders on a path. With `allowsSticky`, others may add entries.
    package static func isProtected(_ path: String, allowsSticky: Bool) -> Bool {
        everyFolder(on: path) { folder in
            [0, geteuid()].contains(folder.st_uid)
                && (folder.st_mode & 0o022 == 0 || (allowsSticky && folder.st_mode & S_ISVTX != 0))
        }
    }

    /// The absolute path without links; nil if there is no such file.
    static func resolve(_ path: String) -> String? {
        guard let resolved = realpath(path, nil) else { return nil }
        defer { free(resolved) }
        return String(cString: resolved)
    }

    private static func everyFolder(on path: String, satisfies test: (stat) -> Bool) -> Bool {
        guard let names = resolve(path)?.split(separator: "/") else { return false }
        return (0...names.count).allSatisfy { count in
            var status = stat()
            guard stat("/" + names.prefix(count).joined(separator: "/"), &status) == 0 else { return false }
            return status.st_mode & S_IFMT != S_IFDIR || test(status)
        }
    }
}
