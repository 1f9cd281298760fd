/// A file or directory that a configuration names.
struct NamedPath: Codable, Equatable, Sendable {
    /// The key with its sections, such as `admin.users[0].tokenFile`.
    var key: String
    /// The path as the configuration has it.
    var text: String
    /// The absolute path.
    var path: String

    /// Whether each machine has its own: private keys, their certificates, and credentials that the machine rotates.
    var isMachineSpecific: Bool {
        ["peers.certificate", "peers.key", "peers.roots"].contains(key)
            || [".tls.certificate", ".tls.key", ".credentialsFile"].contains(where: key.hasSuffix)
            || key.isWithin("encryption") && [".tokenFile", ".secretIdFile"].contains(where: key.hasSuffix)
    }

    var isRootKey: Bool { key.isWithin("encryption") && key.hasSuffix(".file") }

    /// Whether the node creates it.
    var isOutput: Bool { ["data", "identities.file", "audit.file"].contains(key) }
}
