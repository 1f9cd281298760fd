import Foundation
import Glibc

/// Writes the files of a joining node. The configuration comes last, so an interrupted join can be repeated.
package struct JoinInstaller {
    /// A secret that lets this machine alone repeat an unfinished join with the same token.
    package let claim: String

    private let layout: JoinLayout
    private let claimFile: String
    private let isResumed: Bool

    /// Checks that the machine has no node yet, and stores the claim before the token is spent.
    package init(_ layout: JoinLayout) throws {
        let exists = FileManager.default.fileExists(atPath:)
        guard !exists(layout.configuration) else {
            throw JoinFailure("\(layout.configuration) exists; move it away, or name another file with --config")
        }
        guard !["cell", "journal", "rocksdb"].contains(where: { exists("\(layout.data)/\($0)") }) else {
            throw JoinFailure(
                "\(layout.data) has the data of a node; move it away, or name another directory with --data"
            )
        }
        self.layout = layout
        claimFile = layout.configuration + ".joining"
        isResumed = exists(claimFile)
        var random = SystemRandomNumberGenerator()
        claim = isResumed ? try TextFile.read(claimFile) : JoinToken.makeSecret(using: &random)
        try makeDirectory(layout.folder)
        try write(Data(claim.utf8), to: claimFile)
    }

    /// Cleans up after the cell has refused the token.
    package func abandon() {
        if !isResumed { unlink(claimFile) }
    }

    /// Writes the files, and returns a line about each.
    ///
    /// - Throws: ``ConfigurationFile/Invalid`` if the node would not start on this machine, else ``JoinFailure``.
    package func install(_ plan: JoinPlan) throws -> [String] {
        let different = plan.files.filter { file in
            FileManager.default.fileExists(atPath: file.path)
                && FileManager.default.contents(atPath: file.path) != file.content
        }
        if let file = different.first(where: { !$0.mayReplace }) {
            throw JoinFailure("\(file.path) differs from the cell's file; move it away if no other node uses it")
        }
        try makeDirectory(layout.data)
        var lines: [String] = []
        for file in different {
            guard rename(file.path, file.path + ".before-join") == 0 else { throw DurableFile.failure(file.path) }
            lines.append("Kept the former file as \(file.path).before-join")
        }
        for file in plan.files where !FileManager.default.fileExists(atPath: file.path) {
            try write(file.content, to: file.path)
            lines.append("Wrote \(file.path)")
        }
        let environment = TenantFiles.environment([:], beside: layout.configuration)
        let reading = try ConfigurationFile.read(
            plan.configuration,
            file: layout.configuration,
            environment: environment
        )
        let problems =
            reading.problems.map(\.description) + AddressCheck.problems(of: reading) + reading.configuration.obstacles
        guard problems.isEmpty else {
            throw ConfigurationFile.Invalid(file: "The cell's configuration", problems: problems)
        }
        try write(Data(plan.configuration.utf8), to: layout.configuration)
        unlink(claimFile)
        return lines + ["Wrote \(layout.configuration)"]
    }

    /// The user of the node, if root acts for it: the owner of the private key, or else `busbar`.
    private var owner: (user: uid_t, group: gid_t)? {
        guard geteuid() == 0 else { return nil }
        var key = stat()
        if stat(layout.key, &key) == 0, key.st_uid != 0 { return (key.st_uid, key.st_gid) }
        return getpwnam("busbar").map { ($0.pointee.pw_uid, $0.pointee.pw_gid) }
    }

    private func makeDirectory(_ path: String) throws {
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

    private func write(_ content: Data, to path: String) throws {
        try DurableFile.write([UInt8](content), to: path, owner: owner)
    }
}
