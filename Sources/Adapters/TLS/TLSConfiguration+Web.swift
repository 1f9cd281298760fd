import COpenSSL
import Glibc

extension TLSConfiguration {
    /// The configuration for a client of web servers: TLS 1.2 or newer, HTTP/2 before HTTP/1.1, and verified servers.
    ///
    /// - Parameter authorityFile: PEM file of the authorities to trust; nil for the system's.
    /// - Returns: the configuration.
    public static func web(authorityFile: String? = nil) -> TLSConfiguration {
        var configuration = TLSConfiguration(
            certificateChainFile: nil,
            privateKeyFile: nil,
            peerVerification: .required(caFile: authorityFile ?? systemAuthorityFile)
        )
        configuration.policy.isForWebServers = true
        return configuration
    }

    /// The file with the system's trusted authorities: the one that `SSL_CERT_FILE` names, OpenSSL's default, or that of the
    /// common distributions.
    public static var systemAuthorityFile: String {
        var candidates: [String] = []
        if let name = getenv("SSL_CERT_FILE") { candidates.append(String(cString: name)) }
        if let name = X509_get_default_cert_file() { candidates.append(String(cString: name)) }
        candidates += ["/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt"]
        return candidates.first { access($0, R_OK) == 0 } ?? candidates[0]
    }
}
