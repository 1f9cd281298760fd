import StorePorts

/// The configuration rows that stay unencrypted. They belong to the node, which writes them directly to the store and reads some
/// of them before it has the store key. Any other unencrypted row counts as corrupt.
package enum PlaintextRows {
    private static let prefixes: [String] = [
        "cell-state/", "drain/", "edge-crl/", "edge-invitation/", "edge/", "encryption/root", "identity/",
        "enrolled-node/", "grant/", "invitation/", "leader/", "node-invitation/",
        "promoted/", PurgeRequest.key,
    ]

    package static func contains(_ key: String) -> Bool { prefixes.contains { key.utf8.starts(with: $0.utf8) } }
}
