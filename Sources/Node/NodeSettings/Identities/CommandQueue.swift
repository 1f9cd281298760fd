import Foundation
import Replication

/// The commands about identities that were given while the node was stopped. It runs them before it serves. Its methods block.
package struct CommandQueue: Sendable {
    package let folder: String

    /// The most commands that a member submits at once.
    package static let batch: Int = 1_024

    package init(in data: String) { folder = data + "/pending-commands" }

    private var names: [String] {
        get throws {
            guard access(folder, F_OK) == 0 else { return [] }
            return try FileManager.default.contentsOfDirectory(atPath: folder).filter { $0.hasSuffix(".json") }.sorted()
        }
    }

    package var isEmpty: Bool { get throws { try names.isEmpty } }

    /// Oldest first.
    package func commands() throws -> [IdentityCommand] {
        try names.compactMap { name in
            let path: String = "\(folder)/\(name)"
            do {
                var command: IdentityCommand = try CanonicalJSON.decode(IdentityFile.read(path))
                command.id = name
                return command
            } catch  where access(path, F_OK) != 0 {
                // The node has just run it.
                return nil
            } catch {
                throw IdentityFile.Failure(
                    description: "\(path) is no usable command; repeat it, and remove the file: \(error)"
                )
            }
        }
    }

    package func remove(_ commands: [IdentityCommand]) throws {
        for case let name? in commands.map(\.id) where unlink("\(folder)/\(name)") != 0 && errno != ENOENT {
            throw DurableFile.failure("\(folder)/\(name)")
        }
    }

    /// Adds the command that `make` returns, while no other process adds one. The node can read and remove it even if root does this.
    ///
    /// - Parameters:
    ///   - model: a file whose owner a new data directory gets.
    ///   - make: returns nil if there is nothing to do.
    /// - Throws: the error of `make`, or why the command cannot be written.
    func add(ownerOf model: String?, _ make: () throws -> IdentityCommand?) throws {
        try whileLocked(ownerOf: model) { owner in
            guard let command = try make() else { return }
            let number: Int = try (names.last.flatMap { Int($0.prefix(7)) } ?? 1_000_000) + 1
            try write(command, as: "\(number)-\(RandomText.make(12, of: RandomText.identifier)).json", owner: owner)
        }
    }

    /// Adds the commands of another queue. They keep their names, so a store that has run one does not run it again.
    package func adopt(_ commands: [IdentityCommand]) throws {
        try whileLocked(ownerOf: nil) { owner in
            for command in commands {
                if let name = command.id { try write(command, as: name, owner: owner) }
            }
        }
    }

    private func write(_ command: IdentityCommand, as name: String, owner: (user: uid_t, group: gid_t)?) throws {
        try DurableFile.write(Array(CanonicalJSON.encode(command).utf8), to: "\(folder)/\(name)", owner: owner)
        try DurableFile.syncDirectory(of: folder)
    }

    private func whileLocked(ownerOf model: String?, _ work: ((user: uid_t, group: gid_t)?) throws -> Void) throws {
        let data: String = URL(fileURLWithPath: folder).deletingLastPathComponent().path
        try FileManager.default.createDirectory(
            at: URL(fileURLWithPath: data).deletingLastPathComponent(),
            withIntermediateDirectories: true
        )
        close(try Self.open(data, for: model.flatMap(Self.owner), flags: 0))
        let owner: (user: uid_t, group: gid_t)? = Self.owner(of: data)
        // The owner of the data directory could have put a link there.
        let lock: Int32 = try Self.open(folder, for: owner, flags: O_NOFOLLOW)
        defer { close(lock) }
        guard flock(lock, LOCK_EX) == 0 else { throw DurableFile.failure(folder) }
        try work(owner)
    }

    /// Nil unless this process is root, and so can give files away.
    private static func owner(of path: String) -> (user: uid_t, group: gid_t)? {
        var facts: stat = stat()
        return geteuid() == 0 && stat(path, &facts) == 0 ? (facts.st_uid, facts.st_gid) : nil
    }

    private static func open(_ path: String, for owner: (user: uid_t, group: gid_t)?, flags: Int32) throws -> Int32 {
        let isNew: Bool = mkdir(path, 0o700) == 0
        guard isNew || errno == EEXIST else { throw DurableFile.failure(path) }
        let descriptor: Int32 = Glibc.open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC | flags)
        guard descriptor >= 0 else { throw DurableFile.failure(path) }
        if isNew, let owner, fchown(descriptor, owner.user, owner.group) != 0 {
            defer { close(descriptor) }
            throw DurableFile.failure(path)
        }
        return descriptor
    }
}
