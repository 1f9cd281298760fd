import PeerProtocol
import SansIO
import Testing

@Suite struct CellRosterTests {
    private let roster = CellRoster(
        members: [.init(name: "a", endpoint: NodeEndpoint(host: "h", port: 258), apiURLs: ["u"])],
        leader: "a",
        term: 7
    )

    @Test func theBytesAreFixedAndLaterFieldsAreSkipped() throws {
        let bytes: [UInt8] = [67, 82, 0, 0, 0, 0, 0, 0, 0, 7, 0, 1, 97, 1, 0, 1, 97, 0, 1, 104, 1, 2, 1, 0, 1, 117]
        #expect(roster.encoded == bytes)
        #expect(try CellRoster(decoding: bytes + [1, 2, 3]) == roster)
        for count in bytes.indices {
            #expect(throws: FrameError.self) { try CellRoster(decoding: Array(bytes.prefix(count))) }
        }
    }

    @Test(arguments: ["", "a b", "a\nb", "a/b", "ä"]) func anInvalidHostIsRefused(host: String) {
        var roster = roster
        roster.members[0].endpoint.host = host
        #expect(throws: FrameError.self) { try CellRoster(decoding: roster.encoded) }
    }

    @Test func mutatedBytesAreRefusedOrReadFaithfully() {
        var generator = SeededGenerator(seed: 1)
        for _ in 0..<5_000 {
            var bytes = roster.encoded + roster.encoded
            for _ in 0..<3 {
                bytes[.random(in: bytes.indices, using: &generator)] = .random(in: 0...255, using: &generator)
            }
            if let decoded = try? CellRoster(decoding: bytes) { #expect(bytes.starts(with: decoded.encoded)) }
        }
    }
}
