import Foundation
import SansIO
import TLS
import Transport

extension NodeConfiguration {
    /// The URL at which clients reach the first API listener. With TLS, it contains the name in the certificate, because clients
    /// check it. Nil if the system chooses the port.
    package var clientEndpoint: String? {
        guard let listener = listeners.first, listener.port != 0 else { return nil }
        let isOpen = ["0.0.0.0", "::"].contains(listener.host)
        let host =
            listener.tls.flatMap { Self.hostName(in: $0, or: listener.host) } ?? (isOpen ? Self.machine : listener.host)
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
