import COpenSSL
import Glibc

/// Where the system keeps the CAs that it trusts.
package struct SystemAuthorities: Equatable {
    /// A bundle. It is parsed once, and contexts share the result.
    package let file: String?
    /// Directories with hashed names, in which OpenSSL looks up an issuer when it needs one.
    package let directories: [String]

    /// The OpenSSL in use may be from another distribution, so its own defaults are not enough. These are the bundles of Debian,
    /// Fedora, Red Hat, SUSE and Alpine.
    private static let bundles: [String] = [
        "/etc/ssl/certs/ca-certificates.crt", "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
        "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem",
    ]

    package static var current: SystemAuthorities {
        SystemAuthorities { name in
            getenv(name).map { String(cString: $0) }
        } isUsable: { path in
            var facts: stat = stat()
            return access(path, R_OK) == 0 && stat(path, &facts) == 0
                && (facts.st_size > 0 || facts.st_mode & S_IFMT == S_IFDIR)
        }
    }

    /// The default directories count only without a bundle, so that `SSL_CERT_FILE` can narrow the trust.
    package init(variable: (String) -> String?, isUsable: (String) -> Bool) {
        let ownFile: String? = X509_get_default_cert_file().map { String(cString: $0) }
        let ownDirectory: String? = X509_get_default_cert_dir().map { String(cString: $0) }
        let file: String? = ([variable("SSL_CERT_FILE"), ownFile].compactMap { $0 } + Self.bundles).first(
            where: isUsable
        )
        let defaults: [String] = [ownDirectory, "/etc/ssl/certs", "/etc/pki/tls/certs"].compactMap { $0 }
        let named: [String]? = variable("SSL_CERT_DIR")?.split(separator: ":").map(String.init)
        self.file = file
        directories = (named ?? (file == nil ? defaults : [])).filter(isUsable)
    }
}
