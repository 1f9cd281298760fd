/// Encryption at rest.
extension AlertDeclaration {
    static let encryptionAlerts: [AlertDeclaration] = [
        .init(
            "BusbarRootKeyUnusable",
            .critical,
            when: "busbar_root_key_usable == 0",
            for: "5m",
            "The node cannot use its root key, and would not serve after a restart.",
            "Do not restart it. `busbar doctor` has the reason.",
            page: "operations/encryption.md#when-the-root-key-is-unavailable"
        ),
        .init(
            "BusbarTenantKeyUnavailable",
            .warning,
            when: "busbar_key_paused_resources > 0",
            for: "5m",
            "Resources are paused, because their KMS key is unavailable.",
            "Ask the key's owner whether that is intended.",
            page: "operations/encryption.md#monitoring"
        ),
        .init(
            "BusbarCiphertextAltered",
            .critical,
            when: rise(of: "busbar_encryption_authentication_failures_total", in: "1h"),
            for: "1m",
            "Stored data has failed authentication.",
            "Run `busbar store scrub`, and find out who can write the data directory.",
            page: "operations/encryption.md#monitoring"
        ),
    ]
}
