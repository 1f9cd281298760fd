import Foundation
import NodeSettings
import TestSupport
import Testing

/// Certificates and keys as people copy them: `busbar config check` loads what a node loads, and names the cause.
@Suite struct CertificateFileTests {
    /// The files of the tests in other forms, made once.
    private static let folder: String = {
        let script = """
            set -e
            cd "$1"
            umask 077
            openssl pkey -in "$2/node.key" -aes256 -passout pass:secret -out encrypted.key
            openssl pkey -in "$2/node.key" -outform DER -out der.key
            openssl x509 -in "$2/node.pem" -outform DER -out der.pem
            openssl pkcs12 -export -in "$2/node.pem" -inkey "$2/node.key" -passout pass: -out bundle.p12
            openssl ecparam -name prime256v1 -genkey -noout -out other.key
            cat "$2/ca.pem" "$2/node.pem" >order.pem
            { printf '\\357\\273\\277'; sed 's/$/\\r/' "$2/node.pem"; } >windows.pem
            : >empty.pem
            echo 'This is no certificate.' >text.pem
            """
        do {
            let folder = try TemporaryFolders.make("busbar-certificates").path
            let result = try Subprocess.run(["bash", "-c", script, "bash", folder, TestNodeFiles.shared.path("")])
            precondition(result.status == 0, "the files could not be made: \(result.output)")
            return folder
        } catch {
            preconditionFailure("the files could not be made: \(error)")
        }
    }()

    @Test(
        arguments: [
            ("node.pem", "node.key", nil),
            ("windows.pem", "node.key", nil),
            ("node.pem", "encrypted.key", "key: the key is encrypted, and a node cannot ask for the password"),
            ("node.pem", "der.key", "key: the file is DER, not PEM: openssl pkey -inform DER"),
            ("der.pem", "node.key", "certificate: the file is DER, not PEM: openssl x509 -inform DER"),
            ("bundle.p12", "node.key", "certificate: the file is PKCS #12, not PEM: openssl pkcs12"),
            ("node.pem", "other.key", "key: not the key of the certificate"),
            (
                "order.pem", "node.key",
                "certificate: certificate 2 belongs to the private key, and must be the first one"
            ),
            (
                "node.key", "node.pem",
                "certificate: the file has a private key and no certificate; the two files may be exchanged"
            ),
            ("empty.pem", "node.key", "certificate: the file is empty"),
            ("text.pem", "text.pem", "certificate: no -----BEGIN CERTIFICATE-----"),
        ] as [(String, String, String?)]
    )
    func oneCauseIsNamed(certificate: String, key: String, complaint: String?) throws {
        func path(_ name: String) -> String {
            name.hasPrefix("node.") ? TestNodeFiles.shared.path(name) : "\(Self.folder)/\(name)"
        }
        let files = "certificate: \"\(path(certificate))\"\n      key: \"\(path(key))\""
        let listener = """
            data: /d
            listeners:
              - port: 0
                tls:
                  \(files)
            admin: {port: 0}
            accounts: [{id: "444455556666"}]

            """
        let peers = """
            data: /d
            cell: dev
            node: dev-1
            trustDomain: busbar.local
            peers:
                  port: 0
                  \(files)
                  roots: "\(TestNodeFiles.shared.path("ca.pem"))"
            listeners: [{port: 0}]
            admin: {port: 0}
            accounts: [{id: "444455556666"}]

            """
        for (text, section, line) in [(listener, "listeners[0].tls", 5), (peers, "peers", 7)] {
            let reading = try ConfigurationFile.read(text, file: "busbar.yaml", environment: [:])
            let found = reading.problems.map(\.description)
            guard let complaint else {
                #expect(found == [])
                continue
            }
            let (name, reason) = (complaint.prefix { $0 != ":" }, complaint.drop { $0 != ":" }.dropFirst(2))
            #expect(found.count == 1, "\(found)")
            let place = "line \(line + (name == "key" ? 1 : 0)): \(section).\(name) cannot be used: "
            #expect(found.first?.hasPrefix(place) == true && found.first?.contains(reason) == true, "\(found)")
        }
    }

    @Test func anAddressOfAnotherMachineIsFound() throws {
        let text = """
            data: /d
            listeners:
              - host: 127.0.0.1
                port: 80
              - host: 192.0.2.7
                port: 80
                plainHTTP: true
            admin: {port: 0}
            accounts: [{id: "444455556666"}]

            """
        let reading = try ConfigurationFile.read(text, file: "busbar.yaml", environment: [:])
        #expect(reading.problems == [])
        #expect(
            AddressCheck.problems(of: reading) == ["line 5: listeners[1].host is no address of this machine: 192.0.2.7"]
        )
    }
}
