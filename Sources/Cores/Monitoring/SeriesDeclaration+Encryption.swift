import Metrics

/// Encryption at rest.
extension SeriesDeclaration {
    static let encryptionSeries: [SeriesDeclaration] = [
        .init("busbar_encryption_enabled", .gauge, "1 if new data is encrypted."),
        .init("busbar_encryption_converting", .gauge, "1 while files may still contain earlier plaintext."),
        .init("busbar_encryption_authentication_failures_total", .counter, "Stored values that failed authentication."),
        .init("busbar_encryption_erased_total", .counter, "Messages and recovered events erased by key deletion."),
        .init("busbar_root_key_usable", .gauge, "1 if the last check of the root key succeeded."),
        .init("busbar_root_key_calls_total", .counter, "Checks and other uses of the root key."),
        .init("busbar_key_paused_resources", .gauge, labels: ["key"], "Resources whose KMS key is unavailable."),
    ]
}
