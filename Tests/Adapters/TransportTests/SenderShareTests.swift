import NIOCore
import NIOPosix
import SansIO
import Testing

@testable import Transport

/// Takes the field `authorization` for the number of an account, and every answered request for a valid signature.
private final class SigningHandler: HTTPSenderDirectory {
    private final class Claim {
        let account: UInt64
        init(_ account: UInt64) { self.account = account }
    }

    func sender(of fields: [HTTPField], claim: AnyObject?) -> HTTPSender {
        guard let account = Self.account(fields) else { return .unknown }
        return (claim as? Claim)?.account == account ? .known(account: account) : .claimed(account: account)
    }

    func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
        if let account = Self.account(request.headers) { reply.carrier?.claim = Claim(account) }
        reply.send(HTTPResponse(status: 200))
    }

    private static func account(_ fields: [HTTPField]) -> UInt64? {
        fields.first { $0.name == "authorization" }.flatMap { UInt64($0.value) }
    }
}

/// One sender cannot take what the others behind the same address need.
@Suite(.timeLimit(.minutes(10))) struct SenderShareTests {
    private static let part = String(repeating: "a", count: 700_000)

    /// With `loops`, the connections are spread over I/O loops, and must still share the limits.
    private func withServer(
        loops: Int,
        _ adjust: (inout HTTPServerConfiguration) -> Void,
        _ body: (HTTPServer) async throws -> Void
    ) async throws {
        var configuration = HTTPServerConfiguration.patient
        adjust(&configuration)
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let server =
            if loops == 0 {
                try await HTTPServer.start(
                    group: group,
                    host: "127.0.0.1",
                    port: 0,
                    tls: nil,
                    configuration: configuration
                ) { _ in SigningHandler() }
            } else {
                try await HTTPServer.start(
                    shard: group.next(),
                    loops: MultiThreadedEventLoopGroup(numberOfThreads: loops),
                    host: "127.0.0.1",
                    port: 0,
                    tls: nil,
                    configuration: configuration,
                    prepare: { _ in nil },
                    makeHandler: { _ in SigningHandler() }
                )
            }
        try await server.use { try await body($0) }
    }

    private func head(_ account: Int?, length: Int) -> String {
        let field = account.map { "Authorization: \($0)\r\n" } ?? ""
        return "POST / HTTP/1.1\r\nHost: h\r\n\(field)Content-Length: \(length)\r\n\r\n"
    }

    /// Without an account in the header, a client has even less.
    @Test(arguments: [1, nil], [0, 3]) func unfinishedBodiesOfOneSenderLeaveRoomForTheOthers(flooder: Int?, loops: Int)
        async throws
    {
        try await withServer(loops: loops) {
            $0.maximumBodyBytes = 1 << 20
            $0.maximumClientBufferedBytes = 4 << 20
        } _: { server in
            let known = try await RawClient.connect(to: server.port)
            try await known.send(head(3, length: 0))
            #expect(await known.receiveResponse().status == 200)
            var flood: [RawClient] = []
            for _ in 0..<8 {
                let client = try await RawClient.connect(to: server.port)
                try? await client.send(head(flooder, length: 1_000_000) + Self.part)
                flood.append(client)
            }
            try await server.wait { $0[.sharedBufferedBytes] >= 6 }
            let other = try await RawClient.connect(to: server.port)
            for (client, account) in [(other, 2), (known, 3)] {
                try await client.send(head(account, length: 700_000) + Self.part)
                #expect(await client.receiveResponse().status == 200)
            }
            for client in flood + [other, known] { await client.close() }
        }
    }

    @Test(arguments: [0, 3]) func connectionsOnWhichNobodySignsMakeRoomForThoseWhoDo(loops: Int) async throws {
        try await withServer(loops: loops) {
            $0.maximumConnections = 80
        } _: { server in
            let known = try await RawClient.connect(to: server.port)
            try await known.send(head(3, length: 0))
            #expect(await known.receiveResponse().status == 200)
            var flood: [RawClient] = []
            for _ in 0..<100 {
                // A request without an end, so that the connection is not idle.
                let client = try await RawClient.connect(to: server.port)
                try? await client.send(head(nil, length: 1_000))
                flood.append(client)
                // A quarter of the connections, the signed one, and those that are about to close.
                if loops == 0 {
                    #expect(server.counters.connectionsOpen <= 40)
                } else {
                    try await server.wait { $0.connectionsAccepted > flood.count && $0.connectionsOpen <= 21 }
                }
            }
            try await server.wait { $0[.clientConnections] >= 80 }
            #expect(server.counters.connectionsRefused == 0)
            let other = try await RawClient.connect(to: server.port)
            for (client, account) in [(other, 2), (known, 3)] {
                try await client.send(head(account, length: 0))
                #expect(await client.receiveResponse().status == 200)
            }
            for client in flood + [other, known] { await client.close() }
        }
    }

    @Test(arguments: [0, 3]) func unsignedRequestsDoNotKeepAConnectionInThePlaceOfASignedOne(loops: Int) async throws {
        try await withServer(loops: loops) {
            $0.maximumConnections = 2
        } _: { server in
            let unsigned = try await RawClient.connect(to: server.port)
            try await server.wait { $0.connectionsOpen == 1 }
            let signed = try await RawClient.connect(to: server.port, sending: Array(head(1, length: 0).utf8))
            #expect(await signed.receiveResponse().status == 200)
            try await unsigned.send(head(nil, length: 0))
            #expect(await unsigned.receiveResponse().status == 200)
            let new = try await RawClient.connect(
                to: server.port,
                sending: Array(head(2, length: 0).utf8)
            )
            #expect(await new.receiveResponse().status == 200)
            try await signed.send(head(1, length: 0))
            try #require(await signed.receiveResponse().status == 200)
            #expect(await unsigned.receiveToEnd().isEmpty)
            for client in [signed, new] { await client.close() }
        }
    }

    @Test(arguments: [
        ("10.0.0.1", "10.0.0.1"), ("::1", "::1"), ("2001:db8:1:2:3:4:5:6", "20:1:d:b8:0:1:0:2"),
        ("2001:db8:1:2::7", "20:1:d:b8:0:1:0:2"), ("::ffff:10.0.0.1", "::ffff:10.0.0.1"),
    ])
    func aClientIsNamedByItsNetwork(address: String, name: String) throws {
        #expect(try SocketAddress(ipAddress: address, port: 1).clientName == name)
    }
}
