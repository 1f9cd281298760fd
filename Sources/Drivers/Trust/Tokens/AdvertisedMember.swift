import SansIO

/// A node of this cell, as other cells see it.
package struct AdvertisedMember {
    /// Differs after the cell was restored from a backup.
    package var id: UInt64
    package var name: String
    package var endpoint: NodeEndpoint
    /// The names in its certificate; nil until it has responded.
    package var certificate: CertificateIdentity?

    package init(
        id: UInt64,
        name: String,
        endpoint: NodeEndpoint,
        certificate: CertificateIdentity? = nil
    ) {
        (self.id, self.name, self.endpoint) = (id, name, endpoint)
        self.certificate = certificate
    }
}
