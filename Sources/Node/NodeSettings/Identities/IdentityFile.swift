import EventModel
import Foundation

/// Accounts, users, roles and keys, as the identity file has them. Commands edit such a file with `--identities`, and a node reads it.
package struct IdentityFile: Codable, Equatable, Sendable {
    /// An access key with its encrypted secret.
    package struct Key: Codable, Equatable, Sendable {
        package var id: String
        var sealed: String
        package var active: Bool
        package var created: String
    }

    package struct Organization: Codable, Equatable, Sendable {
        package var id: String
        package var paths: [String]

        package init(id: String, paths: [String]) {
            self.id = id
            self.paths = paths
        }
    }

    package struct Principal: Codable, Equatable, Sendable {
        package var kind: String
        package var name: String
        package var path: String
        package var tags: [String: String]
        package var policies: [String]
        package var boundary: String?
        package var trust: String?
        package var keys: [Key]

        package init(
            kind: String,
            name: String,
            path: String,
            tags: [String: String],
            policies: [String],
            boundary: String? = nil,
            trust: String? = nil,
            keys: [Key]
        ) {
            self.kind = kind
            self.name = name
            self.path = path
            self.tags = tags
            self.policies = policies
            self.boundary = boundary
            self.trust = trust
            self.keys = keys
        }
    }

    /// An account. Its own keys act as its root.
    package struct Account: Codable, Equatable, Sendable {
        package var id: String
        /// A name for people; nil without one.
        var name: String?
        package var organization: Organization?
        package var keys: [Key]
        package var principals: [Principal]
        /// The quotas by name; nil when the account has none of its own.
        var quotas: [String: Int]?
    }

    package struct Failure: Error, CustomStringConvertible {
        package enum Kind: Sendable {
            case refused
            case noTenant
            /// The same change may succeed if it is repeated.
            case temporary
        }

        package let description: String
        package let kind: Kind

        package init(description: String, kind: Kind = .refused) {
            self.kind = kind
            self.description = description
        }
    }

    /// The most keys of a principal: two, so that one can replace the other while both work.
    static let keysPerPrincipal: Int = AccountReader.keysPerUser

    var version = 1
    /// The version of a cell's identities that a member has last written into the file.
    var cellVersion: String?
    package var accounts: [Account] = []

    package init() {}

    package static func load(_ path: String) throws -> IdentityFile {
        try decode(try read(path), path)
    }

    static func read(_ path: String) throws -> Data {
        do {
            return Data(try TextFile.read(path).utf8)
        } catch {
            throw Failure(description: "\(path) cannot be read: \(error)")
        }
    }

    static func decode(_ data: Data, _ path: String) throws -> IdentityFile {
        let file: IdentityFile
        do {
            file = try JSONDecoder().decode(IdentityFile.self, from: data)
        } catch {
            throw Failure(description: "\(path) is not an identity file: \(Self.words(error, in: Array(data)))")
        }
        guard file.version == 1 else {
            throw Failure(description: "\(path) has version \(file.version); this program knows version 1")
        }
        return file
    }

    /// Why a text cannot be decoded, with the line if it is not JSON.
    private static func words(_ failure: any Error, in text: [UInt8]) -> String {
        do throws(JSONError) {
            _ = try JSONValue(parsing: text)
            return words(failure)
        } catch {
            return error.words(in: text)
        }
    }

    static func words(_ error: any Error) -> String {
        guard let error = error as? DecodingError else { return "\(error)" }
        func place(_ context: DecodingError.Context) -> String {
            context.codingPath.map(\.stringValue).joined(separator: ".")
        }
        switch error {
        case .keyNotFound(let key, let context):
            return "\(place(context)).\(key.stringValue) is missing"
        case .typeMismatch(_, let context), .valueNotFound(_, let context), .dataCorrupted(let context):
            return "\(place(context)): \(context.debugDescription)"
        @unknown default: return "\(error)"
        }
    }

    /// Changes a file under a lock: the new content replaces the old one atomically, or the file stays as it is. Owner, group
    /// and mode stay the same, so that a node can still read the file after root has changed it.
    ///
    /// - Parameters:
    ///   - path: the file, which is created if it does not exist.
    ///   - model: a file or directory whose owner and group a new file gets; nil for those of the caller.
    ///   - change: the change; if it throws, nothing is written.
    /// - Returns: the result of `change`.
    /// - Throws: ``Failure``, or the error of `change`.
    package static func edit<Value>(
        _ path: String,
        ownerOf model: String? = nil,
        _ change: (inout IdentityFile) throws -> Value
    ) throws -> Value {
        try withLock(path, ownerOf: model) { access in
            var file = FileManager.default.fileExists(atPath: path) ? try load(path) : IdentityFile()
            let value = try change(&file)
            try replace(path, with: try file.encoded, access)
            return value
        }
    }

    /// Replaces a file by another one, atomically and with the same owner, group and mode, and keeps the former one.
    ///
    /// - Parameters:
    ///   - path: the file, which is created if it does not exist.
    ///   - file: the new content.
    ///   - former: the path at which the former file is from then on.
    /// - Throws: ``Failure``; then the file is as it was.
    package static func replace(_ path: String, with file: IdentityFile, keeping former: String) throws {
        try withLock(path, ownerOf: nil) { access in
            if access != nil { try replace(former, with: try read(path), access) }
            try replace(path, with: try file.encoded, access)
        }
    }

    /// The content of a file, with the accounts in order.
    private var encoded: Data {
        get throws {
            var file = self
            file.accounts.sort { $0.id < $1.id }
            let encoder = JSONEncoder()
            encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
            return try encoder.encode(file) + Data("\n".utf8)
        }
    }

    /// Changes a file while nobody else does. The body gets the access of the file, or what a new one is to have.
    private static func withLock<Value>(
        _ path: String,
        ownerOf model: String?,
        _ body: (FileAccess?) throws -> Value
    ) throws -> Value {
        // A user who can write to the directory could put a link here, and root would then give that user the linked file.
        let lock = open(path + ".lock", O_CREAT | O_RDWR | O_CLOEXEC | O_NOFOLLOW, 0o600)
        guard lock >= 0 else {
            throw Failure(description: "\(path).lock cannot be opened: \(String(cString: strerror(errno)))")
        }
        defer { close(lock) }
        var facts = stat()
        guard fstat(lock, &facts) == 0, facts.st_mode & S_IFMT == S_IFREG, facts.st_nlink == 1, facts.st_size == 0
        else {
            throw Failure(description: "\(path).lock is no empty file of its own; remove it")
        }
        guard flock(lock, LOCK_EX) == 0 else { throw Failure(description: "\(path).lock cannot be locked") }
        var access = FileAccess(of: path)
        if access == nil, let model {
            access = FileAccess(of: model)
            access?.mode = 0o600
        }
        // The lock file too, because otherwise only root could change the file from then on.
        if let access { _ = fchown(lock, access.owner, access.group) }
        return try body(access)
    }

    /// Creates a file with a new sealing key that only its owner can read. It gets the owner of the identity file, if that
    /// exists, so that a node can read the key after root has created it.
    ///
    /// - Parameters:
    ///   - path: the new file; nothing may exist at this path.
    ///   - identities: the identity file.
    /// - Throws: ``Failure``.
    package static func makeSealingKey(_ path: String, for identities: String) throws {
        var access = FileAccess(of: identities)
        access?.mode = 0o600
        let text = try SealingKey.generate() + "\n"
        try create(path, with: Data(text.utf8), access)
    }

    /// Writes a new file, synchronises it and renames it. It keeps the owner, group and mode of the file that it replaces.
    private static func replace(_ path: String, with data: Data, _ access: FileAccess?) throws {
        let temporary = "\(path).\(getpid()).new"
        // An earlier process with the same id may have left the file behind.
        unlink(temporary)
        try create(temporary, with: data, access)
        guard rename(temporary, path) == 0 else {
            unlink(temporary)
            throw Failure(description: "\(path) cannot be replaced")
        }
        try DurableFile.syncDirectory(of: path)
    }

    /// Creates and synchronises a file. Only its owner can read it, unless `access` is given, which applies before anything is
    /// written. If anything exists at the path, even a link, nothing is written.
    private static func create(_ path: String, with data: Data, _ access: FileAccess?) throws {
        let descriptor = open(path, O_CREAT | O_EXCL | O_WRONLY | O_CLOEXEC | O_NOFOLLOW, 0o600)
        guard descriptor >= 0 else { throw Failure(description: "\(path) cannot be made") }
        let handle = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
        if let access, !access.apply(to: descriptor) {
            unlink(path)
            throw Failure(
                description: "the identity file belongs to another user or group; do this as that user, or as root"
            )
        }
        do {
            try handle.write(contentsOf: data)
            try handle.synchronize()
            try handle.close()
        } catch {
            unlink(path)
            throw Failure(description: "\(path) cannot be written: \(error.localizedDescription)")
        }
    }
}

extension IdentityFile.Principal {
    /// A key as the file has it, known or not.
    private struct FileKey: CodingKey {
        let stringValue: String
        var intValue: Int? { nil }

        init(stringValue: String) { self.stringValue = stringValue }

        init?(intValue: Int) { return nil }
    }

    /// Refuses a boundary that is null or whose key is misspelt: taken for none, it would let the principal do everything that its
    /// policies allow.
    package init(from decoder: any Decoder) throws {
        let names = try decoder.container(keyedBy: FileKey.self).allKeys.map(\.stringValue)
        if let name = names.sorted().first(where: { CodingKeys(stringValue: $0) == nil }) {
            let text = "\(name.shownKey) is not a known key"
            throw DecodingError.dataCorrupted(.init(codingPath: decoder.codingPath, debugDescription: text))
        }
        let values = try decoder.container(keyedBy: CodingKeys.self)
        if values.contains(.boundary), try values.decodeNil(forKey: .boundary) {
            let text = "there is no policy: write one, or remove the key"
            throw DecodingError.dataCorruptedError(forKey: .boundary, in: values, debugDescription: text)
        }
        self.init(
            kind: try values.decode(String.self, forKey: .kind),
            name: try values.decode(String.self, forKey: .name),
            path: try values.decode(String.self, forKey: .path),
            tags: try values.decode([String: String].self, forKey: .tags),
            policies: try values.decode([String].self, forKey: .policies),
            boundary: try values.decodeIfPresent(String.self, forKey: .boundary),
            trust: try values.decodeIfPresent(String.self, forKey: .trust),
            keys: try values.decode([IdentityFile.Key].self, forKey: .keys)
        )
    }
}

/// Owner, group and mode of a file.
private struct FileAccess {
    let owner: uid_t
    let group: gid_t
    var mode: mode_t

    /// The access of an existing file; nil when there is none.
    init?(of path: String) {
        var status = stat()
        guard stat(path, &status) == 0 else { return nil }
        owner = status.st_uid
        group = status.st_gid
        mode = status.st_mode & 0o777
    }

    /// Applies the access to an open file; false when the system does not allow it.
    func apply(to descriptor: Int32) -> Bool {
        fchown(descriptor, owner, group) == 0 && fchmod(descriptor, mode) == 0
    }
}

extension IdentityFile.Principal {
    package func arn(in account: IdentityFile.Account) -> String {
        "arn:aws:iam::\(account.id):\(kind)\(path)\(name)"
    }
}
