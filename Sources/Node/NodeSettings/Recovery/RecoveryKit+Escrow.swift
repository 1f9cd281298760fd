import Backups
import Foundation
import SansIO
import TLS

extension KitSecret {
    package static func make() throws -> KitSecret {
        try KitSecret(sealer: .system, certificates: OpenSSLCertificates(), now: .system)
    }
}

extension NamedPath {
    /// Whether it is a login to Vault or KMS. No escrow has those, so that a root key there stays required.
    var isKeyHolderLogin: Bool { key.isWithin("encryption") && !isRootKey && !key.hasSuffix(".authorities") }
}

/// The content of an escrow, as a node has read it.
package struct EscrowReading: Sendable {
    package let content: [UInt8]
    /// The files and directories whose change may change it.
    package let paths: [String]

    /// A larger identity file stays out of the escrow. The store has what it declares.
    private static let largestIdentityFile: Int = 1 << 20

    /// `environment` is the node's own. It may be unable to read the file from which systemd takes it.
    package init(
        configuration given: String,
        environment: [String: String],
        group: GroupRecord? = nil
    ) throws {
        let file: String = URL(fileURLWithPath: given).standardizedFileURL.path
        let reading: ConfigurationFile.Reading =
            try ConfigurationFile.sound(ConfigurationFile.text(file), file: file, environment: environment)
        let node: NodeConfiguration = reading.configuration
        let variables: String = RecoveryKit.variablesFile(beside: file)
        // The store of a cell has its identities.
        let omitted: [String] = reading.paths.filter { named in
            guard named.key == "identities.file" else { return named.isKeyHolderLogin }
            var status: stat = stat()
            let isLarge: Bool = stat(named.path, &status) == 0 && status.st_size > Self.largestIdentityFile
            return node.cellMembers != nil || isLarge
        }.map(\.path)
        // Without a time, the content changes only when a file does.
        var kit: RecoveryKit = try RecoveryKit(reading, file: file, now: .zero, leavingOut: Set(omitted + [variables]))
        kit.group = group
        paths =
            [file, node.secrets.file] + kit.files.map(\.path) + [RecoveryKit.fleetSecrets(of: node)].compactMap { $0 }
        let lines: [String] = try Self.variables(of: reading, in: environment)
        if !lines.isEmpty { kit.files.append(RecoveryKit.File(variables, Data(lines.joined().utf8))) }
        let encoder: JSONEncoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        content = [UInt8](try encoder.encode(kit))
    }

    /// The lines for the variables that the configuration names.
    private static func variables(of reading: ConfigurationFile.Reading, in environment: [String: String]) throws
        -> [String]
    {
        let logins: [String] = reading.tree["encryption"].map(JoinBundle.variables(in:)) ?? []
        return try Set(JoinBundle.variables(in: reading.tree)).subtracting(logins).sorted().compactMap { name in
            guard let value: String = environment[name]?.asSecret else { return nil }
            guard !(name + value).contains(where: { $0.isNewline || "\"\\".contains($0) }) else {
                throw RecoveryKit.Failure(
                    "\(name.shownVariable) contains a quote, a backslash or a line break; use a file for it"
                )
            }
            return "\(name)=\"\(value)\"\n"
        }
    }
}

extension RecoveryKit {
    static func variablesFile(beside configuration: String) -> String {
        URL(fileURLWithPath: configuration).deletingPathExtension().path + ".env"
    }

    /// The files for a recovery with this kit: those of an escrow, if there is one, and else its own.
    ///
    /// A login to Vault or KMS comes from this machine if it has the file, because the kit's may have expired. It is sent only to the
    /// servers that the kit names, and to those that the operator has `accepted`.
    package func recoveryFiles(escrow: [UInt8]?, accepted: [String] = []) throws -> RecoveryKit {
        var result: RecoveryKit = self
        result.authority = nil
        result.secret = nil
        if let escrow {
            do { result = try JSONDecoder().decode(RecoveryKit.self, from: Data(escrow)) } catch {
                throw Failure("the escrow of the backup was written by a later release")
            }
            guard result.cell == cell else {
                throw Failure("the backup is of cell \(result.cell), and the kit of \(cell)")
            }
            result.addVariables(of: self)
            let known: [String] = try keyHolders() + accepted
            if let other: String = try result.keyHolders().first(where: { !known.contains($0) }) {
                throw Failure(
                    "the backup's root key is at or behind \(other), which the kit does not know. If that is right, "
                        + "run `busbar recover` with --key-holder and that URL"
                )
            }
        }
        let own: [NamedPath] = try namedPaths()
        for login in try result.namedPaths() where login.isKeyHolderLogin {
            let source: String? = own.first { $0.key == login.key }?.path
            var content: Data? = files.first { $0.path == source }?.content
            result.files.removeAll { $0.path == login.path }
            if let path: String = try result.place(ofOwn: login.path, in: layout, trusting: self) {
                // In the data directory, the node's user could have put a link.
                if !path.hasPrefix(layout.data + "/") {
                    content = FileManager.default.contents(atPath: path) ?? content
                }
            } else if Self.exists(login.path) {
                // An agent keeps such a file current.
                continue
            }
            if let content { result.files.append(File(login.path, content)) }
        }
        return result
    }

    /// The URLs of Vault or KMS, and that of the proxy on the way there.
    private func keyHolders() throws -> [String] {
        func urls(in node: FileNode?) -> [String] {
            guard let node else { return [] }
            let kms: FileNode? = node["awsKms"]
            // Without an endpoint, it is Amazon's.
            return [node["vault"]?["url"]?.text, kms?["endpoint"]?.text].compactMap { $0 }
        }
        let tree: FileNode = try reading().tree
        let sources: [FileNode?] =
            [tree["encryption"]?["rootKey"]] + (tree["encryption"]?["previousRootKeys"]?.list ?? [])
        let found: [String] = sources.flatMap(urls)
        let isRemote: Bool = sources.contains { $0?["vault"] != nil || $0?["awsKms"] != nil }
        return found + (isRemote ? [tree["proxy"]?["url"]?.text].compactMap { $0 } : [])
    }

    /// Puts the variables of another kit before the own ones, which win.
    private mutating func addVariables(of other: RecoveryKit) {
        let theirs: String = Self.variablesFile(beside: other.configuration.path)
        guard let earlier: File = other.files.first(where: { $0.path == theirs }) else { return }
        let path: String = Self.variablesFile(beside: configuration.path)
        let own: Data = files.first { $0.path == path }?.content ?? Data()
        files.removeAll { $0.path == path }
        files.append(File(path, earlier.content + Data("\n".utf8) + own))
    }

    /// What the configuration says, even if it has mistakes.
    package func reading() throws -> ConfigurationFile.Reading {
        try withFiles {
            let file: String = configuration.path
            let environment: [String: String] = TenantFiles.environment(
                ProcessInfo.processInfo.environment,
                beside: file
            )
            return try ConfigurationFile.read(ConfigurationFile.text(file), file: file, environment: environment)
        }
    }

    /// The paths in the configuration as the original machine has resolved them, whatever the working directory is here.
    func namedPaths() throws -> [NamedPath] {
        try reading().paths.map { named in
            guard !named.text.hasPrefix("/") else { return named }
            let text: String = named.text.hasPrefix("./") ? String(named.text.dropFirst(2)) : named.text
            let beside: String = "\(layout.folder)/\(text)"
            let known: [String] = [data] + files.map(\.path)
            let path: String = known.contains(beside) ? beside : known.first { $0.hasSuffix("/" + text) } ?? beside
            return NamedPath(key: named.key, text: named.text, path: path)
        }
    }

    /// The identity file of a single node, if neither these files nor its data directory have it.
    package func omittedIdentityFile() throws -> String? {
        guard try reading().configuration.cellMembers == nil,
            let path: String = try namedPaths().first(where: { $0.key == "identities.file" })?.path,
            !path.hasPrefix(data + "/"), !files.contains(where: { $0.path == path })
        else { return nil }
        return path
    }

    /// The index of the file that a key of the configuration names, such as `peers.key`.
    package func index(ofFileAt key: String) throws -> Int? {
        try namedPaths().first { $0.key == key }.flatMap { named in files.firstIndex { $0.path == named.path } }
    }

    /// The files of an installed node that this user can read. Its configuration may have mistakes, as it has while its identity changes.
    package static func installed(at given: String) throws -> RecoveryKit {
        let file: String = URL(fileURLWithPath: given).standardizedFileURL.path
        let environment: [String: String] = TenantFiles.environment(ProcessInfo.processInfo.environment, beside: file)
        let reading: ConfigurationFile.Reading =
            try ConfigurationFile.read(ConfigurationFile.text(file), file: file, environment: environment)
        let hidden: [String] = (reading.paths.map(\.path) + [variablesFile(beside: file)]).filter {
            access($0, R_OK) != 0
        }
        return try RecoveryKit(reading, file: file, now: .system, leavingOut: Set(hidden))
    }
}
