import TLS
import Testing

@Suite struct SystemAuthoritiesTests {
    private func find(_ present: Set<String>, _ variables: [String: String] = [:]) -> SystemAuthorities {
        SystemAuthorities(variable: { variables[$0] }, isUsable: present.contains)
    }

    @Test(arguments: [
        "/etc/ssl/certs/ca-certificates.crt", "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
        "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem",
    ])
    func findsTheBundleOfEachDistribution(path: String) {
        let found = find([path, "/etc/ssl/certs"])
        #expect(found.file == path && found.directories.isEmpty)
    }

    @Test func directoriesCountWithoutABundleOrWhenTheyAreNamed() {
        #expect(find(["/etc/pki/tls/certs"]).directories == ["/etc/pki/tls/certs"])
        #expect(find([]).file == nil && find([]).directories.isEmpty)
        let present: Set = ["/own.pem", "/a", "/b", "/etc/ssl/certs", "/etc/ssl/cert.pem"]
        let narrowed = find(present, ["SSL_CERT_FILE": "/own.pem"])
        #expect(narrowed.file == "/own.pem" && narrowed.directories.isEmpty)
        #expect(find(present, ["SSL_CERT_DIR": "/a:/missing:/b"]).directories == ["/a", "/b"])
    }
}
