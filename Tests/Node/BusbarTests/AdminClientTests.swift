import EventModel
import NIOPosix
import SansIO
import TLS
import Testing
import Transport

@testable import AdminAPI
@testable import NodeSupport
@testable import busbar

/// Commands against an admin address with TLS.
@Suite struct AdminClientTests {
    /// Answers with the request's method, path and body.
    private final class Echo: HTTPRequestHandler {
        func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
            let body = String(decoding: request.body, as: UTF8.self)
            let answer: JSONObject = [
                "said": .string("\(request.method) \(request.target) \(request.header("content-type") ?? "-") \(body)")
            ]
            reply.send(AdminResponse.json(answer, status: request.target == "/explain/none" ? 404 : 200))
        }
    }

    @Test func plainHTTPLeavesTheMachineOnlyOnRequest() {
        for (own, peer) in [("127.0.0.1", "127.0.0.2"), ("::1", "::1"), ("192.0.2.1", "192.0.2.1")] {
            #expect(AdminClient.allowsPlainHTTP(from: own, to: peer, environment: [:]))
        }
        for value in [nil, "", "false", "true"] {
            let environment = value.map { ["BUSBAR_ADMIN_PLAIN_HTTP": $0] } ?? [:]
            let isAllowed = AdminClient.allowsPlainHTTP(from: "192.0.2.1", to: "192.0.2.2", environment: environment)
            #expect(isAllowed == (value == "true"))
        }
    }

    @Test func anAddressWithTLSIsAskedAndVerified() async throws {
        let files = TestNodeFiles.shared
        let tls = try TLSContext(
            role: .server,
            configuration: TLSConfiguration(
                certificateChainFile: files.path("node.pem"),
                privateKeyFile: files.path("node.key")
            )
        )
        let group = MultiThreadedEventLoopGroup.singleton
        let server = try await HTTPServer.start(group: group, host: "127.0.0.1", port: 0, tls: tls) { _ in Echo() }
        for host in ["localhost", "127.0.0.1"] {
            let client = try AdminClient("https://\(host):\(server.port)", authority: files.path("ca.pem"))
            #expect(try client.call(\.explain, "1")["said"]?.string == "GET /explain/1 - ")
            let posted = try client.call(\.overview, .with { $0.account = "1" })
            #expect(posted["said"]?.string == #"POST /overview application/json {"account":"1"}"#)
            #expect(throws: AdminClient.Failure.self) { try client.call(\.explain, "none") }
        }
        let stranger = try AdminClient("https://localhost:\(server.port)", authority: files.path("other/ca.pem"))
        #expect(throws: AdminClient.Failure.self) { try stranger.call(\.cluster) }
        let plain = try AdminClient("http://127.0.0.1:\(server.port)")
        #expect {
            try plain.call(\.cluster)
        } throws: {
            "\($0)".contains("https://")
        }
        await server.shutdown(within: .zero)
    }
}
