extension CertificateRenewal {
    /// Whether a ``problem`` is the issuing cell's word that this node is revoked. All releases say that in these words.
    package static func isRevocation(_ problem: String) -> Bool { problem.contains(" is revoked; it must join again") }
}
