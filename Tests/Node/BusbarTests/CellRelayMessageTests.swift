import EventModel
import SansIO
import Testing

@testable import CellMember

@Suite struct CellRelayMessageTests {
    private func text(_ generator: inout SeededGenerator) -> String {
        let letters = ["a", "/", "é", "\u{1F600}", "%20", "\0"]
        return (0..<generator.next() % 12).map { _ in letters[Int(generator.next() % 6)] }.joined()
    }

    private func message(_ generator: inout SeededGenerator) -> RelayMessage {
        let id = RelayMessage.ID(relay: generator.next(), number: generator.next())
        switch generator.next() % 8 {
        case 0: return RelayMessage(id, .clientGone)
        case 1: return RelayMessage(id, .clientEnded)
        default: break
        }
        var identity: CertificateIdentity?
        if generator.next() % 2 == 0 {
            identity = CertificateIdentity(uris: [text(&generator), text(&generator)], dnsNames: [text(&generator)])
        }
        let request = HTTPRequest(
            method: text(&generator),
            target: text(&generator),
            headers: (0..<generator.next() % 9).map { _ in HTTPField(text(&generator), text(&generator)) },
            body: (0..<generator.next() % 300).map { _ in UInt8(truncatingIfNeeded: generator.next()) },
            connection: HTTPConnectionInfo(
                remoteAddress: text(&generator),
                isSecure: generator.next() % 2 == 0,
                majorVersion: Int(1 + generator.next() % 2),
                clientIdentity: identity
            ),
            fault: generator.next() % 4 == 0 ? .bodyTooLarge(limit: Int(generator.next() >> 8)) : nil
        )
        let account = generator.next() % 2 == 0 ? AccountID(number: generator.next() % 1_000_000_000_000) : nil
        let listener: CellFront.Listener = generator.next() % 2 == 0 ? .api : .admin
        return RelayMessage(id, .request(RelayedRequest(request, listener: listener, account: account)))
    }

    @Test func messagesComeBackAsTheyWere() throws {
        var generator = SeededGenerator(seed: 7)
        for _ in 0..<300 {
            let sent = message(&generator)
            // A later version may add something.
            let read = try #require(RelayMessage(decoding: sent.encoded + [1, 2, 3]))
            #expect(read.id == sent.id && read.encoded == sent.encoded)
            guard case .request(let before) = sent.content, case .request(let after) = read.content else { continue }
            #expect(after.request.method == before.request.method && after.request.target == before.request.target)
            #expect(after.request.headers == before.request.headers && after.request.body == before.request.body)
            #expect(
                after.request.connection == before.request.connection && after.request.fault == before.request.fault
            )
            #expect(after.listener == before.listener && after.account == before.account)
        }
    }

    @Test func damagedMessagesAreRefusedOrRead() {
        var generator = SeededGenerator(seed: 8)
        for _ in 0..<1_000 {
            var bytes = message(&generator).encoded
            #expect(RelayMessage(decoding: Array(bytes.dropLast())) == nil)
            for _ in 0..<1 + generator.next() % 4 {
                bytes[Int(generator.next() % UInt64(bytes.count))] = UInt8(truncatingIfNeeded: generator.next())
            }
            if let read = RelayMessage(decoding: bytes) { #expect(read.encoded.count <= bytes.count) }
            _ = RelayedResponse(decoding: bytes)
        }
        #expect(RelayMessage(decoding: []) == nil && RelayedResponse(decoding: []) == nil)
    }

    @Test func answersComeBackAsTheyWere() {
        var generator = SeededGenerator(seed: 9)
        for _ in 0..<300 {
            let fields = (0..<generator.next() % 5).map { _ in HTTPField(text(&generator), text(&generator)) }
            let body = Array(text(&generator).utf8)
            let response = HTTPResponse(status: Int(200 + generator.next() % 400), headers: fields, body: body)
            let account = generator.next() % 2 == 0 ? AccountID(number: generator.next() % 1_000_000) : nil
            let sent = RelayedResponse(response, endsConnection: generator.next() % 2 == 0, account: account)
            #expect(RelayedResponse(decoding: sent.encoded) == sent)
            #expect(RelayedResponse(decoding: Array(sent.encoded.dropLast())) == nil)
        }
    }
}
