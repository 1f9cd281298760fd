import SansIO

/// A node of this cell, as other cells see it.
struct AdvertisedMember {
    /// Differs after the cell was restored from a backup.
    var id: UInt64
    var name: String
    var endpoint: NodeEndpoint
    /// The names in its certificate; nil until it has responded.
    var certificate: CertificateIdentity?
    /// Whether it responds without a roster, as only an earlier release does.
    var isOutdated: Bool = false
}
