import NIOCore
import SansIO
import Testing

@testable import Transport

/// Link-local addresses name the interface that leads to them.
@Suite struct ZoneTests {
    private func endpoint(_ host: String) -> NodeEndpoint { NodeEndpoint(host: host, port: 7_000) }

    @Test func aZoneIsKeptAndCompared() throws {
        let local = try SocketAddress(ipAddress: "::1", port: 1)
        let address = try #require(SocketAddress(endpoint("fe80::7%lo"), from: local))
        #expect(address.endpoint == endpoint("fe80::7%lo"))
        #expect(address.endpoint != endpoint("fe80::7"))
        #expect(address == SocketAddress(endpoint("fe80::7%1"), from: local))
    }

    @Test(arguments: ["fe80::7", "fe80::7%unknown-here"])
    func anUnknownZoneIsThatOfTheSocket(host: String) throws {
        let local = try SocketAddress(ipAddress: "fe80::1%lo", port: 1)
        #expect(SocketAddress(endpoint(host), from: local)?.endpoint == endpoint("fe80::7%lo"))
        #expect(SocketAddress(endpoint(host), from: try SocketAddress(ipAddress: "::", port: 1)) == nil)
    }

    @Test(arguments: ["192.0.2.7", "2001:db8::7", "::1"])
    func otherAddressesHaveNoZone(host: String) throws {
        let local = try SocketAddress(ipAddress: "fe80::1%lo", port: 1)
        #expect(SocketAddress(endpoint(host), from: local)?.endpoint == endpoint(host))
    }

    @Test func aNameIsNoAddress() throws {
        let local = try SocketAddress(ipAddress: "fe80::1%lo", port: 1)
        for host in ["node.example", "node%lo", "", "%"] { #expect(SocketAddress(endpoint(host), from: local) == nil) }
    }
}
