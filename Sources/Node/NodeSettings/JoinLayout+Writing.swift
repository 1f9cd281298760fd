import Foundation
import Glibc

extension JoinLayout {
    /// Holds the secret with which this machine alone can repeat an unfinished join.
    var claimFile: String { configuration + ".joining" }

    /// The user of the node, if root acts for it: the owner of the private key, or else `busbar`.
    var owner: (user: uid_t, group: gid_t)? {
        guard geteuid() == 0 else { return nil }
        var status = stat()
        if stat(key, &status) == 0, status.st_uid != 0 { return (status.st_uid, status.st_gid) }
        return getpwnam("busbar").map { ($0.pointee.pw_uid, $0.pointee.pw_gid) }
    }

    /// Checks that no node has the configuration file or the data directory.
    func checkUnused() throws(JoinFailure) {
        let exists = FileManager.default.fileExists(atPath:)
        guard !exists(configuration) else {
            throw JoinFailure("\(configuration) exists; move it away, or name another file with --config")
        }
        guard !["cell", "journal", "rocksdb"].contains(where: { exists("\(data)/\($0)") }) else {
            throw JoinFailure("\(data) has the data of a node; move it away, or name another directory with --data")
        }
    }

    func makeDirectory(_ path: String) throws {
        guard !FileManager.default.fileExists(atPath: path) else { return }
        // If this fails, so does the next step, with the reason.
        try? FileManager.default.createDirectory(
            at: URL(fileURLWithPath: path).deletingLastPathComponent(),
            withIntermediateDirectories: true
        )
        guard mkdir(path, 0o700) == 0, owner.map({ lchown(path, $0.user, $0.group) }) ?? 0 == 0 else {
            throw DurableFile.failure(path)
        }
    }

    func write(_ content: some Sequence<UInt8>, to path: String) throws {
        try DurableFile.write([UInt8](content), to: path, owner: owner)
    }
}
