import Foundation
import SansIO
import TLS
import Yams

/// The file in which a node keeps its `HeldSecrets`. The node cannot write beside its configuration, and copies of its data
/// directory must not contain a root key, so the file has a directory of its own.
package struct RotatedSecrets: Equatable, Sendable {
    package let directory: String
    package let file: String
    private let data: String
    /// Whether the configuration names the directory.
    private let isChosen: Bool

    private static let packagedData: String = "/var/lib/busbar"

    /// `data` is the data directory, and `directory` the value of `secrets`.
    package init(data: String, directory: String? = nil) {
        let path: String = "/" + data.split(separator: "/").filter { $0 != "." }.joined(separator: "/")
        let name: Substring = path.split(separator: "/").last ?? "data"
        let usual: String =
            path == "\(Self.packagedData)/\(name)" ? "\(Self.packagedData)-secrets/\(name)" : "\(path).secrets"
        self.data = data
        self.directory = directory ?? usual
        file = "\(directory ?? usual)/\(name).json"
        isChosen = directory != nil
    }

    /// Reads `data` and `secrets` of a configuration; nil without the first.
    package init?(_ root: ConfigurationReader) {
        guard let text = root.valueIfAny("data")?.string, !text.isEmpty else { return nil }
        let data: String = root.problems.folder.path(text)
        self.init(data: data, directory: Self.directory(in: root, data: data))
    }

    /// The content of the file; nil if there is none.
    package func text() throws(TextFile.Failure) -> String? {
        let isMissing: Bool = access(file, F_OK) != 0 && (errno == ENOENT || errno == ENOTDIR)
        if isMissing, FileSnapshot.current?.contents[file] == nil { return nil }
        do { return try TextFile.read(file) } catch {
            throw TextFile.Failure(description: "\(file) cannot be read: \(error)")
        }
    }

    package func load() throws(TextFile.Failure) -> HeldSecrets {
        guard let text = try text() else { return HeldSecrets() }
        guard let held = HeldSecrets(json: Array(text.utf8)) else {
            throw TextFile.Failure(description: "\(file) is corrupt; copy it from another member")
        }
        return held
    }

    package func save(_ held: HeldSecrets) throws(TextFile.Failure) {
        try install(String(decoding: held.jsonBytes, as: UTF8.self) + "\n", owner: nil)
    }

    /// Writes the ``text()`` of another machine. Root can give it to the node's user. A file that is corrupt, or has a root key that
    /// the text lacks, is set aside.
    package func install(_ text: String, owner: (user: uid_t, group: gid_t)?) throws(TextFile.Failure) {
        guard let new = HeldSecrets(json: Array(text.utf8)) else {
            throw TextFile.Failure(description: "the rotated secrets are malformed")
        }
        let losesKeys: Bool
        do { losesKeys = try !load().rootKeys.allSatisfy(new.rootKeys.contains) } catch { losesKeys = true }
        if losesKeys { try keepCopy() }
        if access(directory, F_OK) != 0 {
            guard mkdir(parent, 0o755) == 0 ? chmod(parent, 0o755) == 0 : access(parent, F_OK) == 0,
                mkdir(directory, 0o700) == 0, owner.map({ lchown(directory, $0.user, $0.group) }) ?? 0 == 0
            else { throw DurableFile.failure(directory) }
            try DurableFile.syncDirectory(of: directory)
        }
        try DurableFile.write(Array(text.utf8), to: file, owner: owner)
    }

    /// Takes the secrets of an earlier installation out of use. They stay in the directory, because its backups may need them.
    package func setAside() throws(TextFile.Failure) {
        guard access(file, F_OK) == 0 else { return }
        try keepCopy()
        guard unlink(file) == 0 else { throw DurableFile.failure(file) }
        try DurableFile.syncDirectory(of: file)
    }

    private func keepCopy() throws(TextFile.Failure) {
        var number: Int = 1
        while link(file, "\(file).former-\(number)") != 0 {
            guard errno == EEXIST else { throw DurableFile.failure("\(file).former-\(number)") }
            number += 1
        }
    }

    private var parent: String { URL(fileURLWithPath: directory).deletingLastPathComponent().path }

    private static func device(of path: String) -> dev_t? {
        var status: stat = stat()
        return stat(path, &status) == 0 ? status.st_dev : nil
    }

    /// Why this process cannot keep secrets there; nil if it can.
    package var obstacle: String? {
        let advice: String = "create it for the node's user, or name another lasting directory with `secrets`"
        let exists: Bool = access(directory, F_OK) == 0
        guard access(exists ? directory : parent, W_OK | X_OK) == 0 else {
            return "\(directory) cannot be written (\(String(cString: strerror(errno)))); \(advice)"
        }
        // In a container, only the volume of the data outlasts the process.
        guard exists || isChosen || Self.device(of: parent) == Self.device(of: data) else {
            return "\(directory) does not exist; \(advice)"
        }
        return nil
    }

    /// Why a root key there would be less safe than the one in a configured file; nil if it would not.
    package func obstacle(toRootKeyOf keyFile: String) -> String? {
        let stored: dev_t? = Self.device(of: data)
        guard !isChosen, Self.device(of: keyFile) != stored,
            Self.device(of: directory) ?? Self.device(of: parent) == stored
        else { return nil }
        return
            "\(keyFile) is on another device than the data, but \(directory) is not; choose a directory with `secrets`"
    }

    /// Reads the key `secrets`. The file is not among those that the configuration names, because it may be missing.
    static func directory(in root: ConfigurationReader, data: String?) -> String? {
        guard let directory = root.string("secrets").map(root.problems.folder.path) else { return nil }
        let resolved: (String) -> String = { URL(fileURLWithPath: $0).resolvingSymlinksInPath().path + "/" }
        if let data, resolved(directory).hasPrefix(resolved(data)) {
            root.note("must be outside the data directory, whose copies would contain the root key", key: "secrets")
        }
        return directory
    }
}

extension NodeConfiguration {
    package var secrets: RotatedSecrets { RotatedSecrets(data: dataDirectory, directory: secretsDirectory) }
}
