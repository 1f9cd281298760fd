import TLS

extension NodeConfiguration {
    /// The PEM files of the intermediate CA with which a cell issues certificates to its members and to those of other cells.
    package struct NodeAuthority: Sendable {
        package var certificate: String
        package var key: String

        /// Reads the files, and checks that every node would pass on the revocation list of this CA.
        package func load(roots: [X509Certificate], trustDomain: String) throws -> CertificateIssuer {
            let issuer = try CertificateIssuer(certificateFile: certificate, keyFile: key)
            guard issuer.certificate.permittedNames.uriHosts == [trustDomain] else {
                throw JoinFailure("its name constraints must permit the URI host \(trustDomain), and no other")
            }
            guard roots.contains(where: issuer.certificate.isSigned) else {
                throw JoinFailure("it must be signed directly by a certificate in peers.roots")
            }
            return issuer
        }
    }
}
