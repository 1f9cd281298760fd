import Backups
import EventModel
import Foundation
import SansIO
import Yams

/// What a node needs besides a backup to run on another machine: its configuration, and the files that this names.
///
/// These files age. With its ``secret``, a kit opens the escrow of a backup, which is such a value with the leader's present files.
package struct RecoveryKit: Codable, Equatable, Sendable {
    package struct Failure: Error, CustomStringConvertible {
        package let description: String

        package init(_ description: String) { self.description = description }
    }

    package struct File: Codable, Equatable, Sendable {
        package var path: String
        package var content: Data
        /// Whether everybody may read it.
        package var isPublic: Bool
        /// Whether the kit is stale once it changes. Certificates and short-lived credentials can be issued again.
        var isTracked: Bool

        package init(_ path: String, _ content: Data, isPublic: Bool = false, isTracked: Bool = true) {
            (self.path, self.content, self.isPublic, self.isTracked) = (path, content, isPublic, isTracked)
        }
    }

    /// The root CA, as PEM text. Its key is in no other place.
    package struct Authority: Codable, Equatable, Sendable {
        package var certificate: String
        package var key: String

        package init(certificate: String, key: String) { (self.certificate, self.key) = (certificate, key) }
    }

    /// The file of a kit.
    private struct Envelope: Codable {
        var format: Int
        /// The digest of ``RecoveryKit/checked``.
        var sha256: String
        /// The digest of ``RecoveryKit/checkedSecrets``, which version 0.3.0 does not know.
        var secretsSHA256: String?
        var kit: RecoveryKit
    }

    package var cell: String
    package var node: String
    /// In ISO 8601.
    package var written: String
    /// The data directory.
    package var data: String
    package var configuration: File
    package var files: [File]
    package var authority: Authority?
    /// Nil in an escrow, and in a kit of version 0.3.0.
    package var secret: KitSecret?
    /// The text of the node's ``RotatedSecrets``; nil if it has none.
    package var rotated: String?
    /// In the escrow of a cell in a group, the group's record. Nil in a kit, and until the group has adopted its record.
    package var group: GroupRecord?

    private static let format: Int = 1

    package init(cell: String, node: String, now: Timestamp, data: String, configuration: File, files: [File]) {
        (self.cell, self.node, written) = (cell, node, CivilTime(now).iso8601)
        (self.data, self.configuration, self.files) = (data, configuration, files)
    }

    /// Collects the files of an installed node.
    package init(configuration given: String, now: Timestamp) throws {
        let path: String = URL(fileURLWithPath: given).standardizedFileURL.path
        let environment = TenantFiles.environment(ProcessInfo.processInfo.environment, beside: path)
        let reading = try ConfigurationFile.sound(ConfigurationFile.text(path), file: path, environment: environment)
        try self.init(reading, file: path, now: now)
    }

    /// Collects the files that a configuration names, with the secrets that rotations have put in their place.
    init(_ reading: ConfigurationFile.Reading, file: String, now: Timestamp, leavingOut omitted: Set<String> = [])
        throws
    {
        let node: NodeConfiguration = reading.configuration
        let paths: [String: Bool] = try Self.paths(of: reading, file: file).filter { !omitted.contains($0.key) }
        var files: [File] = try paths.sorted { $0.key < $1.key }.map(Self.collect)
        let present: [String: Data] = try node.secrets.files(of: reading.paths)
        for index in files.indices { files[index].content = present[files[index].path] ?? files[index].content }
        self.init(
            cell: node.cell,
            node: node.node,
            now: now,
            data: node.dataDirectory,
            configuration: try Self.collect(file, isTracked: true),
            files: files
        )
        rotated = try node.secrets.text()
    }

    /// The directory of `uplink.fleet.secrets`.
    static func fleetSecrets(of node: NodeConfiguration) -> String? {
        node.cluster?.uplink?.fleet?.secrets.map { URL(fileURLWithPath: $0).standardizedFileURL.path }
    }

    /// The files in that directory. Kubernetes keeps its own folders beside them.
    static func fleetSecretFiles(of node: NodeConfiguration) throws -> [String] {
        guard let folder: String = fleetSecrets(of: node), exists(folder) else { return [] }
        let names: [String]
        do { names = try FileManager.default.contentsOfDirectory(atPath: folder) } catch {
            throw Failure("\(folder) cannot be listed: \(error.localizedDescription)")
        }
        return names.sorted().map { "\(folder)/\($0)" }.filter { path in
            var status: stat = stat()
            return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
        }
    }

    /// The files that exist, and whether each is tracked.
    private static func paths(of reading: ConfigurationFile.Reading, file: String) throws -> [String: Bool] {
        let stem = URL(fileURLWithPath: file).deletingPathExtension().path
        var paths = [stem + ".env": true, stem + ".ca.pem": false]
        for named in reading.paths where !["data", "audit.file"].contains(named.key) {
            // Backups have this one.
            if named.key == "identities.file", named.path.hasPrefix(reading.configuration.dataDirectory + "/") {
                continue
            }
            let isRenewed =
                named.isMachineSpecific && named.key != "peers.roots"
                || named.key.lowercased().hasSuffix("revocationlists")
            paths[named.path] = paths[named.path] == true || !isRenewed
        }
        for path in try fleetSecretFiles(of: reading.configuration) { paths[path] = true }
        return paths.filter { access($0.key, F_OK) == 0 || errno != ENOENT }
    }

    private static func collect(_ path: String, isTracked: Bool) throws(Failure) -> File {
        var status = stat()
        guard stat(path, &status) == 0, access(path, R_OK) == 0 else {
            throw Failure("\(path) cannot be read: \(String(cString: strerror(errno)))")
        }
        guard status.st_mode & S_IFMT == S_IFREG else { throw Failure("\(path) is not a regular file") }
        let content: Data
        do { content = Data(try InputFile.bytes(at: path, limit: .data)) } catch {
            throw Failure("\(path) cannot be read: \(error)")
        }
        return File(path, content, isPublic: status.st_mode & S_IROTH != 0, isTracked: isTracked)
    }

    /// Reads a kit, and verifies its checksum. Errors never quote it.
    package init(file: String) throws(Failure) {
        struct Header: Decodable { var format: Int }
        let bytes: Data
        do {
            bytes = Data(try TextFile.read(file).utf8)
        } catch {
            throw Failure("\(file) cannot be read: \(error)")
        }
        if let header = try? JSONDecoder().decode(Header.self, from: bytes), header.format > Self.format {
            throw Failure("\(file) was written by a later release")
        }
        guard let envelope = try? JSONDecoder().decode(Envelope.self, from: bytes) else {
            throw Failure("\(file) is not a recovery kit, or is truncated")
        }
        guard envelope.sha256 == Self.digest(envelope.kit.checked),
            envelope.secretsSHA256 == envelope.kit.checkedSecrets.map(Self.digest)
        else {
            throw Failure("\(file) is corrupt: its checksum is wrong")
        }
        self = envelope.kit
    }

    /// Writes a new file that only its owner can read. Under sudo, that is the calling user, who has to copy it.
    package func write(to file: String) throws {
        guard !Self.exists(file) else { throw Failure("\(file) exists; name another file for the kit") }
        try rewrite(file)
    }

    /// The same for a file that may exist.
    package func rewrite(_ file: String) throws {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
        let envelope: Envelope = Envelope(
            format: Self.format,
            sha256: Self.digest(checked),
            secretsSHA256: checkedSecrets.map(Self.digest),
            kit: self
        )
        let bytes = try encoder.encode(envelope)
        let ids = ["SUDO_UID", "SUDO_GID"].compactMap { ProcessInfo.processInfo.environment[$0].flatMap { UInt32($0) } }
        let owner = geteuid() == 0 && ids.count == 2 ? (user: ids[0], group: ids[1]) : nil
        try DurableFile.write(bytes + [0x0A], to: file, owner: owner)
    }

    /// Makes the node the only member in its configuration, so that it forms the cell without the others.
    package mutating func dropOtherMembers() throws {
        guard var root = try YAMLText.compose(TextFile.text([UInt8](configuration.content))),
            let members = root["cell"]?["members"]?.mapping, members.count > 1
        else { return }
        root["cell"]?["members"] = Node(members.filter { $0.key.string == node }.map { ($0.key, $0.value) })
        configuration.content = Data(try Yams.serialize(node: root, width: -1, allowUnicode: true).utf8)
    }

    /// The text at a path of keys in the configuration.
    package func setting(_ keys: [String]) throws -> String? {
        try keys.reduce(YAMLText.compose(TextFile.text([UInt8](configuration.content)))) { $0?[$1] }?.string
    }

    /// Gives the node another name in the configuration. A member becomes the only one.
    package mutating func setNode(_ name: String) throws {
        let former: String = node
        try editConfiguration { root in
            if root["cell"]?["members"] != nil {
                guard let address: Node = root["cell"]?["members"]?[former] else {
                    throw Failure("`cell.members` in the kit does not have \(former)")
                }
                root["cell"]?["members"] = Node([(Self.quoted(name), address)])
            }
            root["node"] = Self.quoted(name)
        }
        node = name
    }

    /// Changes the YAML of the configuration. Its comments are lost, unless nothing changes.
    mutating func editConfiguration(_ edit: (inout Node) throws -> Void) throws {
        let text: String = try TextFile.text([UInt8](configuration.content))
        // The file of an earlier release may have tags, which can be corrected only once it is installed.
        guard let former: Node = try YAMLText.compose(text) else { throw Failure("the kit's configuration is empty") }
        var root: Node = former
        try edit(&root)
        guard root != former else { return }
        configuration.content = Data(try Yams.serialize(node: root, width: -1, allowUnicode: true).utf8)
    }

    static func quoted(_ text: String) -> Node { Node(text, Tag(.str), .doubleQuoted) }

    /// The fields of version 0.3.0, in a form that does not depend on the JSON encoder.
    private var checked: Data {
        let entries = ([configuration] + files).map {
            "\($0.path) \($0.isPublic) \($0.isTracked) \(Self.digest($0.content))"
        }
        let fields = [cell, node, written, data, authority?.certificate ?? "", authority?.key ?? ""]
        return Data((fields + entries).joined(separator: "\n").utf8)
    }

    /// Nil for a kit that has only the fields of version 0.3.0.
    private var checkedSecrets: Data? {
        secret == nil && rotated == nil ? nil : Data((secret?.jsonBytes ?? []) + (rotated ?? "").utf8)
    }

    static func digest(_ content: Data) -> String { Hexadecimal.text(OpenSSLDigest.sha256([UInt8](content))) }

    /// Also true of a link that leads nowhere.
    package static func exists(_ path: String) -> Bool {
        var status = stat()
        return lstat(path, &status) == 0
    }
}
