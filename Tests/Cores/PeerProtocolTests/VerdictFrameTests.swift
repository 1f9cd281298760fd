import EventModel
import PeerProtocol
import Testing

@Suite struct VerdictFrameTests {
    @Test func anAnswerIsReadAsItWasWritten() throws {
        let answer = FrameSamples.answer()
        #expect(try VerdictFrame(decoding: answer.encoded()) == answer)
    }

    @Test func everyCutIsRefusedAndMoreAtTheEndIsSkipped() throws {
        let bytes = FrameSamples.answer().encoded()
        for length in 0..<bytes.count {
            #expect(throws: FrameError.self) { try VerdictFrame(decoding: Array(bytes[..<length])) }
        }
        #expect(try VerdictFrame(decoding: bytes + [1, 2, 3]) == FrameSamples.answer(), "a later release may add")
    }

    @Test func aVerdictOfALaterReleaseIsAFailureThatMayPass() throws {
        var bytes = VerdictFrame(verdicts: [.denied("why")]).encoded()
        bytes[10] = 99
        guard case .failed(let text)? = try VerdictFrame(decoding: bytes).verdicts.first else {
            return #expect(Bool(false), "an unknown verdict must not settle anything")
        }
        #expect(text.contains("99") && text.contains("why"))
    }

    /// Earlier releases send no text with this verdict, and skip one. Callers are shown the text, so it must look like one.
    @Test func aQuotaIsNamedWhereEarlierReleasesSendNothing() throws {
        let text = "Account 111122223333 has reached its quota: queues is 1."
        let plain = VerdictFrame(verdicts: [.throttled(retryAfter: .seconds(5)), .accepted])
        let named = VerdictFrame(verdicts: [.throttled(retryAfter: .seconds(5), reason: text), .accepted])
        let (old, new) = (plain.encoded(), named.encoded())
        // The length and the text come after the first 15 bytes.
        #expect(new.prefix(15) == old.prefix(15), "code and delay stay the same")
        #expect(new.dropFirst(17 + text.utf8.count).elementsEqual(old.dropFirst(17)))
        #expect(try VerdictFrame(decoding: plain.encoded()) == plain)
        #expect(try VerdictFrame(decoding: named.encoded()) == named)
        for odd in [String(repeating: "x", count: 257), "two\nlines", "\u{1B}[2J", "é"] {
            let frame = VerdictFrame(verdicts: [.throttled(retryAfter: .seconds(5), reason: odd), .accepted])
            #expect(try VerdictFrame(decoding: frame.encoded()) == plain, "the verdict counts without the text")
        }
    }

    @Test func reasonsAreCutAtTheLimit() throws {
        var limits = FrameLimits()
        limits.reasonBytes = 10
        let long = String(repeating: "é", count: 20)
        let answer = try VerdictFrame(decoding: VerdictFrame(verdicts: [.denied(long)]).encoded(limits: limits))
        #expect(answer.verdicts == [.denied("ééééé")])
    }

    /// Reasons become part of dead letters, whose attributes have limits.
    @Test func reasonsAndMessagesOfAnySenderAreCutAtTheLimit() throws {
        var generous = FrameLimits()
        generous.reasonBytes = 0xFFFF
        let long = "x" + String(repeating: "é", count: 30_000)
        let cut = "x" + String(repeating: "é", count: 511)
        let bytes = VerdictFrame(verdicts: [.denied(long), .accepted], message: long).encoded(limits: generous)
        let answer = try VerdictFrame(decoding: bytes)
        #expect(answer.verdicts == [.denied(cut), .accepted])
        #expect(answer.message.utf8.count == 16_383, "what became of an event does not get there")
        let refused = VerdictFrame(status: .notServing, message: long).encoded(limits: generous)
        #expect(try VerdictFrame(decoding: refused).message == cut)
    }

    @Test func aRefusedFrameNamesStatusAndVersions() throws {
        let refused = VerdictFrame(refusing: FrameError(.unsupportedVersion, "version 9"))
        let read = try VerdictFrame(decoding: refused.encoded())
        #expect(read.status == .unsupportedVersion)
        #expect(read.versions == .spoken)
        #expect(read.message == "version 9")
    }

    @Test func channelMessagesKeepNumberAndBody() throws {
        let message = ChannelMessage(.question, number: .max, body: [1, 2])
        #expect(try ChannelMessage.decode(message.encoded) == message)
        #expect(try ChannelMessage.decode([99] + message.encoded.dropFirst()) == nil)
        #expect(throws: FrameError.self) { try ChannelMessage.decode([2, 0, 0]) }
        let greeting = UplinkGreeting(accounts: [try FrameSamples.account()])
        #expect(try UplinkGreeting(decoding: greeting.encoded) == greeting)
        #expect(throws: FrameError.self) { try UplinkGreeting(decoding: [1, 0xFF, 0xFF, 0xFF, 0xFF]) }
        let many = (1...UInt64(UplinkGreeting.maximumAccounts + 5)).compactMap { AccountID(number: $0) }
        let cut = try UplinkGreeting(decoding: UplinkGreeting(accounts: many.reversed()).encoded)
        #expect(cut.accounts == Array(many.prefix(UplinkGreeting.maximumAccounts)), "or the other side would refuse it")
    }

    @Test func aGreetingMaySayWhatGossipIsToSay() throws {
        var greeting = UplinkGreeting(accounts: [try FrameSamples.account()])
        let plain = greeting.encoded
        greeting.presence = EdgePresence(claim: [1, 2, 3], chain: [4])
        #expect(Array(greeting.encoded.prefix(plain.count)) == plain, "an earlier release reads no further")
        #expect(try UplinkGreeting(decoding: greeting.encoded) == greeting)
        #expect(try UplinkGreeting(decoding: greeting.encoded + [9]) == greeting, "what a later one adds is skipped")
        for length in (plain.count + 1)..<greeting.encoded.count {
            #expect(throws: FrameError.self) { try UplinkGreeting(decoding: Array(greeting.encoded.prefix(length))) }
        }
        let large = UInt16(EdgePresence.maximumClaimBytes + 1)
        let oversized = plain + [UInt8(large >> 8), UInt8(large & 0xFF)] + [UInt8](repeating: 0, count: Int(large) + 2)
        #expect(throws: FrameError.self) { try UplinkGreeting(decoding: oversized) }
        greeting.presence?.claim = [UInt8](repeating: 0, count: EdgePresence.maximumClaimBytes + 1)
        #expect(greeting.encoded == plain, "what nobody would take is not sent")
    }
}
