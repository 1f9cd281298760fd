import Backups
import Foundation

/// What a machine knows of the latest recovery kit that it has written or installed. It stays beside the configuration.
package struct KitRecord: Codable, Equatable, Sendable {
    /// In ISO 8601.
    package let written: String
    /// What the node registers with its cell; nil for a kit that opens no escrow, and so is stale once a file changes.
    package let recipient: KitRecipient?
    /// The tracked files, by path.
    private let digests: [String: String]

    init(_ kit: RecoveryKit) {
        written = kit.written
        recipient = kit.secret?.recipient
        let tracked = (kit.files + [kit.configuration]).filter(\.isTracked)
        digests = tracked.reduce(into: [:]) { $0[$1.path] = RecoveryKit.digest($1.content) }
    }

    /// Nil if no kit was written for this configuration file.
    package init?(beside configuration: String) throws(RecoveryKit.Failure) {
        let path = Self.path(beside: configuration)
        guard RecoveryKit.exists(path) else { return nil }
        guard let bytes = FileManager.default.contents(atPath: path),
            let record = try? JSONDecoder().decode(KitRecord.self, from: bytes)
        else { throw RecoveryKit.Failure("\(path) cannot be read") }
        self = record
    }

    /// The kit that the node should register. The doctor reports a record that cannot be read.
    package static func recipient(beside configuration: String) -> KitRecipient? {
        do { return try KitRecord(beside: configuration)?.recipient } catch { return nil }
    }

    /// The files that have changed or are gone. A further file implies a changed configuration.
    ///
    /// Files that the node may not read are left out, such as the one with the variables of the systemd unit.
    package var changedFiles: [String] {
        digests.keys.sorted().filter { path in
            guard let content = FileManager.default.contents(atPath: path) else { return !RecoveryKit.exists(path) }
            return RecoveryKit.digest(content) != digests[path]
        }
    }

    func write(beside layout: JoinLayout) throws {
        // The node must be able to read it, whichever user it runs as. That user owns the data directory.
        var status = stat()
        let owner = geteuid() == 0 && stat(layout.data, &status) == 0 ? (status.st_uid, status.st_gid) : nil
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        let bytes = [UInt8](try encoder.encode(self))
        try DurableFile.write(bytes, to: Self.path(beside: layout.configuration), owner: owner)
    }

    package static func path(beside configuration: String) -> String {
        URL(fileURLWithPath: configuration).deletingPathExtension().path + ".kit-record"
    }
}
