import NIOCore
import WorkerProtocol

/// A port on the host's loopback that deployed code may use. The code finds it at the same addresses of its own loopback.
package struct LoopbackService: Sendable, Equatable {
    /// A TCP connection to any of these goes to the first that accepts it.
    var addresses: [SocketAddress]
    var hasDatagrams: Bool = true
    /// The address from which connections over IPv4 come; nil for the system's choice.
    var source: String?

    /// Reads `PORT`, `ADDRESS:PORT` or `[ADDRESS]:PORT`. Nil if the text names no port on loopback.
    package init?(_ text: String) {
        let colon: String.Index? = text.lastIndex(of: ":")
        guard let port = UInt16(colon.map { text[$0...].dropFirst() } ?? text[...]), port != 0 else { return nil }
        let hosts: [String] =
            switch colon.map({ String(text[..<$0]) }) {
            case nil, "localhost": ["127.0.0.1", "::1"]
            case "[::1]": ["::1"]
            case let host?: host.hasPrefix("127.") ? [host] : []
            }
        self.init(hosts: hosts, port: Int(port))
    }

    /// Nil if no host is an IP address that leads to loopback.
    private init?(hosts: [String], port: Int) {
        addresses = []
        for host in hosts.compactMap(Self.loopback).sorted() {
            // What is no IP address names no service.
            guard let address = try? SocketAddress(ipAddress: host, port: port) else { continue }
            if !addresses.contains(address) { addresses.append(address) }
        }
        if addresses.isEmpty { return nil }
    }

    /// The node's API, if its host has these addresses on loopback.
    static func node(at hosts: [String], port: Int) -> LoopbackService? {
        var service: LoopbackService? = LoopbackService(hosts: hosts, port: port)
        service?.hasDatagrams = false
        service?.source = DeployedCode.sourceAddress
        return service
    }

    /// The name servers on loopback that the text of `resolv.conf` names, or that it implies by naming none.
    static func resolvers(in configuration: String) -> [LoopbackService] {
        let hosts: [String] = configuration.split(separator: "\n").compactMap { line in
            let words: [Substring] = line.split { $0.isWhitespace || $0 == "#" || $0 == ";" }
            return line.hasPrefix("nameserver") && words.count > 1 ? String(words[1]) : nil
        }
        return (hosts.isEmpty ? ["127.0.0.1"] : hosts).compactMap { LoopbackService(hosts: [$0], port: 53) }
    }

    /// Where a connection to an address arrives, if that is on loopback.
    private static func loopback(_ host: String) -> String? {
        let plain = String(host.trimmingPrefix("::ffff:"))
        if plain == "0.0.0.0" { return "127.0.0.1" }
        return host == "::" || host == "::1" ? "::1" : plain.hasPrefix("127.") ? plain : nil
    }
}
