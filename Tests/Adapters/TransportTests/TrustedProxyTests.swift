import NIOCore
import SansIO
import Testing

@testable import Transport

/// What a listener believes of its proxies (docs/operations/proxy.md).
@Suite struct TrustedProxyTests {
    private static let get = "GET / HTTP/1.1\r\nHost: h\r\n"
    private static let ipv4: [UInt8] = [192, 0, 2, 7, 10, 0, 0, 1, 0x12, 0x67, 1, 0xBB]
    private static let ipv6: [UInt8] = [0x20, 1, 0x0D, 0xB8] + zeros(11) + [7] + zeros(20)
    private static let both: Set<TrustedProxies.Source> = [.forwardedFor, .forwardedProto]

    private static func zeros(_ count: Int) -> [UInt8] { [UInt8](repeating: 0, count: count) }

    private func proxies(_ sources: Set<TrustedProxies.Source>, assumesTLS: Bool = false) -> TrustedProxies {
        TrustedProxies(sources: sources, assumesTLS: assumesTLS) { $0 == "127.0.0.1" || $0.hasPrefix("10.") }
    }

    /// The body of the last response to a request behind these bytes, which is the same if they come one by one.
    private func origin(_ proxies: TrustedProxies, first: [UInt8] = [], _ headers: String = "") -> String {
        let bytes = first + Array("\(Self.get)\(headers)\(headers.isEmpty ? "" : "\r\n")\r\n".utf8)
        let whole = ProxyFuzzCheck.answers([bytes[...]], behind: proxies)
        #expect(whole == ProxyFuzzCheck.answers(bytes.indices.map { bytes[$0...$0] }, behind: proxies))
        guard let (response, _) = TestResponse.parse(Array(whole.utf8)) else { return "closed" }
        return response.status == 200 ? response.body : "\(response.status)"
    }

    private func binary(_ command: UInt8, _ family: UInt8, _ rest: [UInt8]) -> [UInt8] {
        Array("\r\n\r\n\0\r\nQUIT\n".utf8) + [command, family, UInt8(rest.count >> 8), UInt8(rest.count & 0xFF)] + rest
    }

    @Test(arguments: [
        ("", "http <127.0.0.1>"),
        ("X-Forwarded-For: 192.0.2.7\r\nX-Forwarded-Proto: HTTPS", "https <192.0.2.7>"),
        ("X-Forwarded-For: 198.51.100.1, 192.0.2.7, 10.0.0.2", "http <192.0.2.7>"),
        ("X-Forwarded-For: 198.51.100.1\r\nX-Forwarded-For: 192.0.2.7:4711,", "http <192.0.2.7>"),
        ("X-Forwarded-For: 10.0.0.3, 10.0.0.2", "http <10.0.0.3>"),
        ("X-Forwarded-For: nonsense, 2001:DB8:0::7", "http <2001:db8::7>"),
        ("X-Forwarded-For: [2001:db8::7]:4711", "http <2001:db8::7>"),
        ("X-Forwarded-For: 192.0.2.7, ::ffff:10.0.0.2", "http <192.0.2.7>"),
        ("X-Forwarded-For: 192.0.2.7, unknown", "http <>"),
        ("X-Forwarded-For: unix:", "http <>"),
        ("X-Forwarded-Proto: https, http", "http <127.0.0.1>"),
        ("Forwarded: for=192.0.2.7;proto=https", "http <127.0.0.1>"),
        ("X-Forwarded-For: 192.0.2.7, host.example", "400"),
        ("X-Forwarded-For: 192.0.2.7:99999", "400"),
        ("X-Forwarded-For: 192.0.2.0/24", "400"),
        ("X-Forwarded-Proto: on", "400"),
    ])
    func xForwardedHeadersAreReadFromTheirEnds(headers: String, expected: String) {
        #expect(origin(proxies(Self.both), headers) == expected)
    }

    @Test(arguments: [
        ("for=192.0.2.7;proto=https;by=10.0.0.1", "https <192.0.2.7>"),
        (#"For="[2001:db8::7]:_port"; Proto="http""#, "http <2001:db8::7>"),
        ("for=192.0.2.7;proto=https, for=10.0.0.2;proto=http", "https <192.0.2.7>"),
        ("for=198.51.100.1;proto=https, for=192.0.2.7", "http <192.0.2.7>"),
        (#"for=198.51.100.1;x=", for=192.0.2.7"#, "http <192.0.2.7>"),
        (#"for=192.0.2.7;host="a\",for=198.51.100.1;proto=https""#, "http <192.0.2.7>"),
        ("for=198.51.100.1, for=_hidden;proto=https", "https <>"),
        ("for=198.51.100.1, proto=https", "https <>"),
        ("for=192.0.2.7;for=198.51.100.1", "400"),
        ("for=192.0.2.7;proto=ftp", "400"),
        (#"for="192.0.2.7"#, "400"),
        ("192.0.2.7", "400"),
    ])
    func oneElementOfForwardedGivesAddressAndScheme(value: String, expected: String) {
        #expect(origin(proxies([.forwarded]), "Forwarded: \(value)") == expected)
    }

    @Test func onlyWhatTheProxySetsIsRead() {
        let all = "X-Forwarded-For: 192.0.2.7\r\nX-Forwarded-Proto: https\r\nForwarded: for=192.0.2.8"
        let line = Array("PROXY TCP4 192.0.2.9 10.0.0.1 1 2\r\n".utf8)
        #expect(origin(proxies([.forwardedFor]), all) == "http <192.0.2.7>")
        #expect(origin(proxies([.forwardedProto]), all) == "https <127.0.0.1>")
        #expect(origin(proxies([.forwarded]), all) == "http <192.0.2.8>")
        #expect(origin(proxies([.proxyProtocol]), first: line, all) == "http <192.0.2.9>")
        #expect(origin(proxies([.proxyProtocol]), all) == "http <127.0.0.1>")
        #expect(origin(proxies(Self.both), first: line) == "400")
        // The second header is the client's.
        #expect(origin(proxies([.proxyProtocol]), first: line + line) == "400")
    }

    @Test func nobodyElseIsBelieved() {
        let headers = "X-Forwarded-For: 192.0.2.7\r\nX-Forwarded-Proto: nonsense\r\nForwarded: for=192.0.2.8"
        for sources in [Self.both, [.forwarded], [.proxyProtocol]] {
            let others = TrustedProxies(sources: sources) { $0 != "127.0.0.1" }
            #expect(origin(others, headers) == "http <127.0.0.1>")
            #expect(origin(others, first: Array("PROXY TCP4 192.0.2.9 10.0.0.1 1 2\r\n".utf8)) == "400")
        }
    }

    @Test(arguments: [
        ("TCP4 192.0.2.7 10.0.0.1 4711 443\r\n", "http <192.0.2.7>"),
        ("TCP6 2001:db8::7 ::1 4711 443\r\n", "http <2001:db8::7>"),
        ("TCP6 ::ffff:192.0.2.7 ::1 4711 443\r\n", "http <192.0.2.7>"),
        ("UNKNOWN\r\n", "http <>"), ("UNKNOWN a b\r\n", "http <>"),
        ("TCP4 192.0.2.7 10.0.0.1 4711 443\n", "closed"), ("TCP4 192.0.2.7 10.0.0.1 4711\r\n", "closed"),
        ("TCP4 192.0.2.256 10.0.0.1 4711 443\r\n", "closed"), ("TCP4 192.0.2.7 10.0.0.1 65536 443\r\n", "closed"),
        ("UDP4 192.0.2.7 10.0.0.1 4711 443\r\n", "closed"), ("\r\n", "closed"), ("\n", "closed"),
        ("UNKNOWN " + String(repeating: "a", count: 92) + "\r\n", "closed"),
    ])
    func version1(rest: String, expected: String) {
        #expect(origin(proxies([.proxyProtocol]), first: Array("PROXY \(rest)".utf8)) == expected)
    }

    @Test func version2() {
        func read(_ command: UInt8, _ family: UInt8, _ rest: [UInt8]) -> String {
            origin(proxies([.proxyProtocol]), first: binary(command, family, rest))
        }
        let tls: [UInt8] = [0xEA, 0, 2, 1, 1, 0x20, 0, 9, 1, 0, 0, 0, 1, 0x21, 0, 1, 0x33]
        #expect(read(0x21, 0x11, Self.ipv4) == "http <192.0.2.7>")
        #expect(read(0x21, 0x11, Self.ipv4 + tls) == "https <192.0.2.7>")
        #expect(read(0x21, 0x21, Self.ipv6 + [0x20, 0, 5] + Self.zeros(5)) == "http <2001:db8::7>")
        #expect(read(0x21, 0x31, Self.zeros(216) + tls) == "https <>")
        #expect(read(0x21, 0, []) == "http <>")
        #expect(read(0x20, 0, []) == "http <127.0.0.1>")
        #expect(read(0x20, 0x11, Self.ipv4 + tls + [1]) == "http <127.0.0.1>")
        #expect(read(0x22, 0x11, Self.ipv4) == "closed")
        #expect(read(0x11, 0x11, Self.ipv4) == "closed")
        #expect(read(0x21, 0x41, Self.ipv4) == "closed")
        #expect(read(0x21, 0x21, Self.ipv4) == "closed")
        #expect(read(0x21, 0x11, Self.ipv4 + [4, 0, 2, 0]) == "closed")
        #expect(read(0x21, 0x11, Self.ipv4 + [0x20, 0, 1, 1]) == "closed")
        let long = ByteBuffer(bytes: binary(0x20, 0, Self.zeros(ProxyProtocol.maximumBytes)).prefix(16))
        #expect(ProxyProtocol.read(long.readableBytesView) == .invalid)
    }

    @Test func tlsIsAssumedOnlyForClientsWithoutAScheme() {
        let assuming = proxies([.proxyProtocol], assumesTLS: true)
        #expect(origin(assuming, first: binary(0x21, 0x11, Self.ipv4)) == "https <192.0.2.7>")
        #expect(
            origin(assuming, first: binary(0x21, 0x11, Self.ipv4 + [0x20, 0, 5] + Self.zeros(5))) == "http <192.0.2.7>"
        )
        #expect(origin(assuming) == "http <127.0.0.1>")
        #expect(origin(proxies([.forwardedFor], assumesTLS: true), "X-Forwarded-For: 192.0.2.7") == "https <192.0.2.7>")
    }

    @Test func theTLSAndCertificateOfAProxyAreNotThoseOfItsClient() {
        let identity = CertificateIdentity(uris: [], dnsNames: ["proxy"])
        let own = HTTPConnectionInfo(
            remoteAddress: "10.0.0.2",
            isSecure: true,
            majorVersion: 1,
            clientIdentity: identity
        )
        let client = ProxyReport.Client.address(SocketAddress(addressBytes: [192, 0, 2, 7]))
        let plain = HTTPConnectionInfo(remoteAddress: "192.0.2.7", isSecure: false, majorVersion: 1)
        let (headers, tcp) = (proxies(Self.both), proxies([.proxyProtocol]))
        #expect(headers.describe(own, with: ProxyReport()) == own)
        #expect(headers.describe(own, with: ProxyReport(client: client, isSecure: false)) == plain)
        #expect(headers.describe(own, with: ProxyReport(client: client)).clientIdentity == nil)
        #expect(tcp.describe(own, with: ProxyReport(client: client, isSecure: true)).clientIdentity == nil)
        #expect(tcp.describe(own, with: ProxyReport(client: client)).clientIdentity == identity)
    }
}
