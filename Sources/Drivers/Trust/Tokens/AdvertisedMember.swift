import SansIO

/// A node of this cell, as other cells see it.
package struct AdvertisedMember {
    /// Differs after the cell was restored from a backup.
    package var id: UInt64
    package var name: String
    package var endpoint: NodeEndpoint
    /// The names in its certificate; nil until it has responded.
    package var certificate: CertificateIdentity?
    /// Whether it responds without a roster, as only an earlier release does.
    package var isOutdated: Bool = false

    package init(
        id: UInt64,
        name: String,
        endpoint: NodeEndpoint,
        certificate: CertificateIdentity? = nil,
        isOutdated: Bool = false
    ) {
        (self.id, self.name, self.endpoint) = (id, name, endpoint)
        (self.certificate, self.isOutdated) = (certificate, isOutdated)
    }
}
