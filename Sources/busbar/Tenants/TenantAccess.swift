import EventModel
import Foundation
import NodeSettings
import SansIO
import TLS
import Transport

/// What a new tenant needs to call the node.
struct TenantAccess: Equatable {
    var account: AccountID
    /// The name of the AWS profile.
    var profile: String
    var endpoint: String
    var region: String
    var keyID: String
    var secret: String

    /// The lines for the operator, who hands them over.
    var lines: [String] {
        [
            "endpoint           \(endpoint)", "region             \(region)", "access key id      \(keyID)",
            "secret access key  \(secret)", "", "For ~/.aws/config:", "",
        ] + profileLines + [
            "", "A first command:", "",
            "aws --endpoint-url \(endpoint) --profile \(profile) events list-event-buses",
        ]
    }

    /// The section of `~/.aws/config`.
    var profileLines: [String] {
        [
            "[profile \(profile)]", "endpoint_url = \(endpoint)", "region = \(region)", "aws_access_key_id = \(keyID)",
            "aws_secret_access_key = \(secret)",
        ]
    }

    var json: JSONObject {
        [
            "account": .string(account.description), "profile": .string(profile), "endpoint": .string(endpoint),
            "region": .string(region), "accessKeyId": .string(keyID), "secretAccessKey": .string(secret),
        ]
    }

    /// The URL at which clients reach the first API listener. With TLS, it contains the name in the certificate, because clients
    /// check it. Nil if the system chooses the port.
    static func endpoint(of configuration: NodeConfiguration) -> String? {
        guard let listener = configuration.listeners.first, listener.port != 0 else { return nil }
        let isOpen = ["0.0.0.0", "::"].contains(listener.host)
        let host = listener.tls.flatMap { hostName(in: $0, or: listener.host) } ?? (isOpen ? machine : listener.host)
        let (scheme, usual) = listener.tls == nil ? ("http", 80) : ("https", 443)
        let place = host.contains(":") ? "[\(host)]" : host
        return "\(scheme)://\(place)" + (listener.port == usual ? "" : ":\(listener.port)")
    }

    /// The name of this machine.
    private static var machine: String {
        let name = try? String(contentsOfFile: "/proc/sys/kernel/hostname", encoding: .utf8)
        return name?.trimmingCharacters(in: .whitespacesAndNewlines) ?? "localhost"
    }

    /// The first host name in a certificate that is no wildcard, or else one of its addresses, preferably `host`.
    private static func hostName(in tls: TLSConfiguration, or host: String) -> String? {
        let files = CertificateFiles(
            certificateChainFile: tls.certificateChainFile,
            privateKeyFile: tls.privateKeyFile
        )
        let store = try? CertificateStore(files: files, policy: tls.policy)
        guard let leaf = store?.ownChain.first else { return nil }
        let addresses = leaf.ipAddresses
        return leaf.identity.dnsNames.first { !$0.hasPrefix("*") } ?? addresses.first { $0 == host } ?? addresses.first
    }
}
