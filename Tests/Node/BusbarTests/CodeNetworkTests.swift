import NIOCore
import Testing

@testable import FunctionHost

/// Which parts of the host's network a worker gives to deployed code.
@Suite struct CodeNetworkTests {
    private func places(_ service: LoopbackService?) -> [String] {
        (service?.addresses ?? []).map { "\($0.ipAddress ?? "") \($0.port ?? 0)" }
    }

    @Test func anAllowedPortIsOnLoopback() {
        #expect(places(LoopbackService("5432")) == ["127.0.0.1 5432", "::1 5432"])
        #expect(LoopbackService("localhost:5432") == LoopbackService("5432"))
        #expect(places(LoopbackService("127.0.0.2:1")) == ["127.0.0.2 1"])
        #expect(places(LoopbackService("[::1]:65535")) == ["::1 65535"])
        for text in ["", "0", "65536", "-1", "db", ":80", "80:", "::1", "10.0.0.1:80", "0.0.0.0:80", "127.example:80"] {
            #expect(LoopbackService(text) == nil, "\(text)")
        }
    }

    @Test func onlyANodeOnLoopbackIsRelayedAndIPv4ComesFirst() {
        let node = LoopbackService.node(at: ["::1", "192.0.2.1", "127.0.1.1"], port: 443)
        #expect(places(node) == ["127.0.1.1 443", "::1 443"])
        #expect(node?.source != nil && node?.hasDatagrams == false)
        #expect(places(.node(at: ["0.0.0.0", "::ffff:127.0.0.1"], port: 80)) == ["127.0.0.1 80"])
        #expect(LoopbackService.node(at: ["192.0.2.1", "2001:db8::1"], port: 80) == nil)
    }

    @Test func onlyResolversOnLoopbackAreRelayed() {
        let text = "# nameserver 127.0.0.9\nnameserver 192.0.2.1\nnameserver\t127.0.0.53 # stub\nnameserver ::1\n"
        #expect(LoopbackService.resolvers(in: text).flatMap { places($0) } == ["127.0.0.53 53", "::1 53"])
        #expect(LoopbackService.resolvers(in: "search example\n").flatMap { places($0) } == ["127.0.0.1 53"])
        #expect(LoopbackService.resolvers(in: "nameserver 192.0.2.1\n").isEmpty)
    }

    @Test func theCodeGetsTheIPVersionsOfItsHost() {
        let local =
            "00000000000000000000000000000001 01 80 10 80       lo\nfe800000000000000000000000000002 02 40 20 80 eth1\n"
        let global = local + "20010db8000000000000000000000002 02 40 00 80 eth1\n"
        let cases: [(String, String, [String], String)] = [
            ("", "Iface\n", ["-4"], "lo"), (local, "Iface\n", ["-4"], "lo"), (global, "Iface\neth1\n", [], "eth1"),
            (global, "Iface\n", ["-6"], "eth1"),
        ]
        for (addresses, routes, limits, interface) in cases {
            let options = Pasta.Versions(addresses: addresses, routes: routes).options
            #expect(options.filter { $0 == "-4" || $0 == "-6" } == limits && options.starts(with: ["-i", interface]))
        }
    }
}
