import Glibc
import SansIO

/// Refuses requests that a web page makes a browser send: across origins, or to a name that was rebound to loopback.
package struct HostCheck: Sendable {
    /// The host of the listener, as configured.
    package let listener: String
    package var allowedHosts: [String] = []
    /// Whether the listener has no TLS and reads forwarded headers. A web page on a proxy's machine can write those itself, so a
    /// request's scheme and address prove nothing here.
    private let isForgeable: Bool

    package init(listener: String, allowedHosts: [String] = [], isForgeable: Bool = false) {
        self.listener = listener
        self.isForgeable = isForgeable
        self.allowedHosts = allowedHosts
    }

    /// The host name of this machine, in lower case.
    package static let machine: String = {
        var name = [CChar](repeating: 0, count: 256)
        gethostname(&name, name.count - 1)
        return String(decoding: name.prefix { $0 != 0 }.map { UInt8(truncatingIfNeeded: $0) }, as: UTF8.self)
            .lowercased()
    }()

    package static func isLoopback(_ host: String) -> Bool {
        if host.lowercased() == "localhost" || host == "::1" { return true }
        return host.isAddress && (host.hasPrefix("127.") || host.hasPrefix("::ffff:127."))
    }

    static func isHostName(_ text: String) -> Bool {
        !text.isEmpty && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-._".contains($0)) }
    }

    /// Why a request is refused; nil if it is not.
    package func refusal(of request: HTTPRequest) -> String? {
        let authority = request.header("host")?.lowercased() ?? ""
        // With TLS, a browser has checked the name against the certificate. Browsers never omit the header.
        let isOwn = request.connection.isSecure && !isForgeable || authority.isEmpty || isOwn(authority)
        if !isOwn, isForgeable || Self.isLoopback(listener) || Self.isLoopback(request.connection.remoteAddress) {
            return "the Host header does not name this node: use localhost or an IP address, or add the name to "
                + "admin.allowedHosts"
        }
        let origins = isOwn ? ["http://\(authority)", "https://\(authority)"] : []
        let isForeign = request.headers.contains { $0.name == "origin" && !origins.contains($0.value.lowercased()) }
        return isForeign ? "requests from web pages are refused: the Origin header does not name this node" : nil
    }

    /// An IP address cannot be rebound, so each one is accepted. The port may be that of a tunnel.
    private func isOwn(_ authority: String) -> Bool {
        var host = authority
        if let colon = host.lastIndex(of: ":"), UInt16(host[colon...].dropFirst()) != nil {
            host.removeSubrange(colon...)
        }
        if host.hasPrefix("["), host.hasSuffix("]") { return String(host.dropFirst().dropLast()).isAddress }
        return host.isAddress || (["localhost", listener.lowercased(), Self.machine] + allowedHosts).contains(host)
    }
}
