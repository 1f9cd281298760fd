import Compression
import EventModel
import PeerProtocol
import SansIO
import Testing

@Suite struct CompactFormatTests {
    private let zstd = ZstdPrefixCompressor()

    private func entry(_ number: UInt64, of account: UInt64 = 1, _ content: [UInt8]) throws -> ForwardEntry {
        var entry = try FrameSamples.entry(number)
        entry.sourceAccount = try #require(AccountID(number: account))
        entry.envelope = content
        return entry
    }

    private func question(_ entries: [ForwardEntry], number: UInt64 = 1) -> ChannelMessage {
        ChannelMessage(.question, number: number, body: ForwardFrame.encode(entries, origin: 7))
    }

    private func noise(_ count: Int, _ generator: inout SeededGenerator) -> [UInt8] {
        (0..<count).map { _ in .random(in: .min ... .max, using: &generator) }
    }

    /// Frames of up to 12 accounts, with ids that have a short form and ids that nearly have one, and verdicts.
    private func message(_ generator: inout SeededGenerator) throws -> ChannelMessage {
        if Int.random(in: 0..<5, using: &generator) == 0 {
            var answer = FrameSamples.answer()
            answer.verdicts = answer.verdicts.flatMap {
                repeatElement($0, count: .random(in: 0...3, using: &generator))
            }
            if Bool.random(using: &generator) { answer.message = "" }
            return ChannelMessage(.answer, number: generator.next(), body: answer.encoded())
        }
        let accounts = UInt64.random(in: 1...12, using: &generator)
        var entries: [ForwardEntry] = []
        for index in 0..<UInt64.random(in: 1...6, using: &generator) {
            let id = EventID.make(using: &generator)
            let ids = [id, id, id.uppercased(), String(id.dropLast()), String(id.reversed()), ""]
            var content = Array(#"{"version":"0","id":"\#(ids[Int.random(in: 0..<6, using: &generator)])"#.utf8)
            content += noise(.random(in: 0...2, using: &generator) * 20, &generator)
            let number = Bool.random(using: &generator) ? generator.next() : index
            var next = try entry(number, of: .random(in: 1...accounts, using: &generator), content)
            if Bool.random(using: &generator) { (next.id.target, next.traceHeader) = (generator.next(), "") }
            entries.append(next)
        }
        return question(entries, number: generator.next())
    }

    @Test(arguments: 1...4 as ClosedRange<UInt64>) func messagesArriveByteForByte(seed: UInt64) throws {
        var generator = SeededGenerator(seed: seed)
        var (encoder, decoder) = (CompactEncoder(zstd), CompactDecoder(zstd))
        for round in 0..<400 {
            var sent = try message(&generator)
            // A frame that this release cannot read must arrive as it is, too.
            if round % 4 == 0 { sent.body[Int.random(in: sent.body.indices, using: &generator)] ^= 0x11 }
            #expect(try decoder.decode(encoder.encode(sent)) == sent)
            for release in round % 3 == 0 ? encoder.releaseIdle() : [] { #expect(try decoder.decode(release) == nil) }
            #expect(decoder.contextBytes == encoder.contextBytes)
        }
    }

    @Test func contextsAreBounded() throws {
        var generator = SeededGenerator(seed: 1)
        var (encoder, decoder) = (CompactEncoder(zstd), CompactDecoder(zstd))
        for account in [UInt64](1...20) {
            let sent = question([try entry(1, of: account, noise(10_000, &generator))])
            #expect(try decoder.decode(encoder.encode(sent)) == sent)
        }
        #expect(encoder.contextBytes == 64 << 10 && decoder.contextBytes == 64 << 10)
    }

    /// Whether an account guesses the secret of another one, in the same frame or a later one, changes no size.
    @Test(arguments: [1, 8, 9]) func sizesRevealNothingOfAnotherAccount(others: UInt64) throws {
        var generator = SeededGenerator(seed: 1)
        let (secret, wrong) = (noise(200, &generator), noise(200, &generator))
        func sizes(of known: [UInt8], guessedBy account: UInt64) throws -> [Int] {
            var encoder = CompactEncoder(zstd)
            for other in 1...others { _ = encoder.encode(question([try entry(1, of: other, known)])) }
            let guess = try entry(2, of: account, secret)
            let later = encoder.encode(question([guess])).count
            let mixed = encoder.encode(question([try entry(3, of: 50, known), try entry(4, of: 51, secret)])).count
            return [later, mixed]
        }
        let (right, missed) = (try sizes(of: secret, guessedBy: 99), try sizes(of: wrong, guessedBy: 99))
        #expect(right[0] == missed[0] && abs(right[1] - missed[1]) < 10)
        #expect(try sizes(of: secret, guessedBy: others)[0] < 60, "its own context helps")
    }

    @Test(arguments: [[0, 2], [1], [0, 0]]) func aLostOrRepeatedMessageIsRefused(order: [Int]) throws {
        var (encoder, decoder) = (CompactEncoder(zstd), CompactDecoder(zstd))
        let messages = try [UInt64](1...3).map { encoder.encode(question([try FrameSamples.entry($0)])) }
        for index in order.dropLast() { _ = try decoder.decode(messages[index]) }
        for message in [messages[order[order.count - 1]]] + messages {
            #expect(throws: FrameError.self) { try decoder.decode(message) }
        }
    }

    @Test func expansionIsLimited() throws {
        var (encoder, decoder) = (CompactEncoder(zstd), CompactDecoder(zstd))
        let sent = question([try entry(1, [UInt8](repeating: 32, count: 120_000))])
        let padded = encoder.encode(sent)
        var other = decoder
        #expect(try other.decode(padded) == sent)
        #expect(throws: FrameError.self) { try decoder.decode(Array(padded.prefix(padded.count / 2))) }
        let large = question([try entry(1, [UInt8](repeating: 32, count: CompactFormat.maximumFrameBytes))])
        #expect(encoder.encode(large) == large.encoded)
    }

    @Test func equalVerdictsAreSentOnce() {
        let verdicts = [PeerVerdict](repeating: .accepted, count: 64)
        var encoder = CompactEncoder(zstd)
        let bytes = encoder.encode(ChannelMessage(.answer, number: 5, body: VerdictFrame(verdicts: verdicts).encoded()))
        #expect(bytes == [0x81, 5, 1, 0, 1, 1, 0, 2, 64, 1, 0, 0, 0, 0, 0, 0])
    }

    @Test func termsSkipWhatALaterReleaseAdds() throws {
        let terms = UplinkTerms(isMetered: true, bytesPerSecond: 258)
        #expect(terms.encoded == [1, 0, 0, 1, 2])
        #expect(try UplinkTerms(decoding: [0xFF, 0, 0, 1, 2, 9]) == terms)
        #expect(throws: FrameError.self) { try UplinkTerms(decoding: [1, 0]) }
    }

    /// Stores every text, so that mutations reach the parser behind zstd.
    private final class Storing: PrefixCompressionPort {
        func compress(_ bytes: [UInt8], after prefix: [UInt8]) -> [UInt8]? { nil }

        func expand(_ bytes: ArraySlice<UInt8>, count: Int, after prefix: [UInt8]) -> [UInt8]? { nil }
    }

    @Test(arguments: [true, false]) func mutatedMessagesStayWithinTheLimits(isCompressed: Bool) throws {
        var generator = SeededGenerator(seed: 5)
        let port: any PrefixCompressionPort = isCompressed ? zstd : Storing()
        var (encoder, decoder) = (CompactEncoder(port), CompactDecoder(zstd))
        var outcomes = (read: 0, refused: 0)
        for _ in 0..<200 {
            let valid = encoder.encode(try message(&generator))
            for _ in 0..<100 {
                var (bytes, copy) = (valid, decoder)
                let place = Int.random(in: bytes.indices, using: &generator)
                switch Int.random(in: 0..<4, using: &generator) {
                case 0: bytes.removeSubrange(place...)
                case 1:
                    bytes.insert(
                        contentsOf: repeatElement(0xFF, count: .random(in: 1...11, using: &generator)),
                        at: place
                    )
                case 2: bytes.replaceSubrange(place..., with: noise(40, &generator))
                default: bytes[place] = .random(in: .min ... .max, using: &generator)
                }
                guard let read = try? copy.decode(bytes) else {
                    outcomes.refused += 1
                    continue
                }
                outcomes.read += 1
                #expect(read.kind != .question || read.body.count <= bytes.count * ForwardFrame.maximumRatio)
                #expect(copy.contextBytes <= 64 << 10)
            }
            _ = try decoder.decode(valid)
        }
        #expect(outcomes.read > 1_000 && outcomes.refused > 1_000)
    }
}
