import Foundation
import Glibc
import TLS

extension JoinLayout {
    /// Holds the secret with which this machine alone can repeat an unfinished join.
    var claimFile: String { configuration + ".joining" }

    /// Holds the new keys until the join is complete. Each token has its own, because earlier keys may be revoked.
    func pendingKeys(of token: JoinToken) -> String { "\(claimFile)-\(token.id)" }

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

    /// A store that trusts roots, and has no certificate. `path` is a temporary file.
    func trust(_ roots: String, through path: String) throws -> CertificateStore {
        defer { unlink(path) }
        try write(roots.utf8, to: path)
        return try CertificateStore(
            files: .init(certificateChainFile: nil, privateKeyFile: nil, authorityFiles: [path])
        )
    }

    /// - Throws: ``ConfigurationFile/Invalid`` if the node would not start on this machine.
    func writeConfiguration(_ text: String) throws {
        let environment = TenantFiles.environment([:], beside: configuration)
        // The rotated secrets of an earlier node must not stand in for the new files, or spread in the new cell.
        try ConfigurationFile.read(text, file: configuration, environment: environment).configuration.secrets.setAside()
        let reading = try ConfigurationFile.read(text, file: configuration, environment: environment)
        let problems =
            reading.problems.map(\.description) + AddressCheck.problems(of: reading) + reading.configuration.obstacles
        guard problems.isEmpty else {
            throw ConfigurationFile.Invalid(file: "The cell's configuration", problems: problems)
        }
        try write(text.utf8, to: configuration)
    }

    func write(_ content: some Sequence<UInt8>, to path: String) throws {
        try DurableFile.write([UInt8](content), to: path, owner: owner)
    }
}

extension JoinLayout {
    /// The file in the data directory in which a node records the members of its cell.
    package static let membersFile: String = "members.json"

    /// Records that the node has had no cell yet. Without any record, it could be a member that has lost its data.
    func allowFounding() throws {
        guard !FileManager.default.fileExists(atPath: inData(Self.membersFile)) else { return }
        try write(#"{"configured": [], "present": {}}"#.utf8, to: inData(Self.membersFile))
    }
}
