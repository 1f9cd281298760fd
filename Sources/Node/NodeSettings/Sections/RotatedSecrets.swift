import Foundation
import SansIO
import TLS
import Yams

/// The file in which a node keeps its `HeldSecrets`. The node cannot write beside its configuration, and copies of its data
/// directory must not contain a root key, so the file has a directory of its own.
///
/// Without the file, the replaced secrets would be valid again. So a record in the data directory names the place where the node has
/// last kept it: the node finds it there after a change of `secrets` or `data`, and knows if it is lost.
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

    private var record: String { data + "/secrets.path" }

    /// The path in the record; nil without one, and for a user who may not read the data directory.
    private var recorded: String? {
        FileManager.default.contents(atPath: record).map { String(decoding: $0, as: UTF8.self) }
    }

    private var absoluteFile: String { URL(fileURLWithPath: file).path }

    private static func isMissing(_ path: String) -> Bool {
        access(path, F_OK) != 0 && (errno == ENOENT || errno == ENOTDIR)
    }

    /// The file that has the present secrets; nil if there is none. It is another than ``file`` until the node has saved them there.
    package var source: String? {
        if FileSnapshot.current?.contents[file] != nil { return file }
        if let recorded, recorded != absoluteFile, !Self.isMissing(recorded) { return recorded }
        return Self.isMissing(file) ? nil : file
    }

    /// The content of the file; nil if the node has never had one.
    package func text() throws(TextFile.Failure) -> String? {
        guard let source else {
            guard recorded != nil else { return nil }
            throw TextFile.Failure(
                description: "\(file) is missing, which has the rotated secrets; put it back, or copy it from another "
                    + "member. If it is lost, delete \(record), which makes the replaced secrets valid again"
            )
        }
        do { return try TextFile.read(source) } catch {
            throw TextFile.Failure(description: "\(source) cannot be read: \(error)")
        }
    }

    package func load() throws(TextFile.Failure) -> HeldSecrets {
        guard let text = try text() else { return HeldSecrets() }
        guard let held = HeldSecrets(json: Array(text.utf8)) else {
            throw TextFile.Failure(description: "\(source ?? file) is corrupt; copy it from another member")
        }
        return held
    }

    /// The same for the node itself, which brings the secrets to the configured place if it can write there.
    package func loadAndSettle() throws(TextFile.Failure) -> HeldSecrets {
        let held: HeldSecrets = try load()
        if held.version > 0, recorded != absoluteFile, obstacle == nil { try save(held) }
        return held
    }

    package func save(_ held: HeldSecrets) throws(TextFile.Failure) {
        try write(String(decoding: held.jsonBytes, as: UTF8.self) + "\n", owner: nil)
        if recorded != absoluteFile, !Self.isMissing(data) { try DurableFile.write(absoluteFile, to: record) }
    }

    /// Writes the ``text()`` of another machine. Root can give it to the node's user. A file that is corrupt, or has a root key that
    /// the text lacks, is set aside.
    package func install(_ text: String, owner: (user: uid_t, group: gid_t)?) throws(TextFile.Failure) {
        try write(text, owner: owner)
        try removeRecord()
    }

    private func write(_ text: String, owner: (user: uid_t, group: gid_t)?) throws(TextFile.Failure) {
        guard let new = HeldSecrets(json: Array(text.utf8)) else {
            throw TextFile.Failure(description: "the rotated secrets are malformed")
        }
        let losesKeys: Bool
        do { losesKeys = try !load().rootKeys.allSatisfy(new.rootKeys.contains) } catch { losesKeys = true }
        if losesKeys, !Self.isMissing(file) { try keepCopy() }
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
        try removeRecord()
        guard access(file, F_OK) == 0 else { return }
        try keepCopy()
        guard unlink(file) == 0 else { throw DurableFile.failure(file) }
        try DurableFile.syncDirectory(of: file)
    }

    private func removeRecord() throws(TextFile.Failure) {
        guard recorded != nil else { return }
        guard unlink(record) == 0 else { throw DurableFile.failure(record) }
        try DurableFile.syncDirectory(of: record)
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

    /// Why the secrets stay in their former place, which may be the only copy; nil if they do not.
    package var warning: String? {
        guard let source, source != file, let obstacle else { return nil }
        return "do not delete \(source), because the rotated secrets cannot move from there: \(obstacle)"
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
