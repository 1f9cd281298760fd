import PeerProtocol
import Testing

/// What nodes of earlier releases read and write, to the byte.
@Suite struct FixedBytesTests {
    private func digits(_ bytes: [UInt8]) -> String {
        bytes.map { String($0 >> 4, radix: 16) + String($0 & 15, radix: 16) }.joined()
    }

    @Test func batch() throws {
        var entry = try FrameSamples.entry(0x0102_0304_0506_0708)
        entry.principal = "p"
        entry.session = "s"
        entry.rule = "r"
        entry.bus = "b"
        entry.hops = ["h", "i"]
        entry.traceHeader = "t"
        #expect(
            digits(ForwardFrame.encode([entry], origin: 0x1112_1314_1516_1718))
                == "465701001112131415161718000100000000005e01000000100102030405060708000000000000000902000000080000"
                + "0019df6690e5030000000170040000000173070000000172050000000162060000000168060000000169810000000174"
                + "080000000d7b2264657461696c223a7b7d7d"
        )
    }

    @Test func answer() {
        let answer = VerdictFrame(
            pressure: 17,
            verdicts: [.accepted, .throttled(retryAfter: .milliseconds(0x0102)), .denied("no")],
            message: "m"
        )
        #expect(digits(answer.encoded()) == "564401000101110200030100000000000007000001020000030000000000026e6f00016d")
    }

    @Test func uplink() throws {
        #expect(digits(ChannelMessage(.question, number: 0x0102, body: [3]).encoded) == "02000000000000010203")
        let presence = EdgePresence(claim: [1, 2, 3], chain: [4])
        let greeting = UplinkGreeting(accounts: [try FrameSamples.account()], presence: presence)
        #expect(digits(greeting.encoded) == "010000000100000019df6690e50003010203000104")
    }

    @Test func knownIds() {
        var record = WindowRecord()
        let sender = DuplicateWindow.Sender(cell: "a/c", origin: 0x0102)
        record.add(DeliveryID(event: 0x0304, target: 5), from: sender, on: "b")
        #expect(
            digits(record.encoded)
                == "020001620003612f630000000000000102000000000000000500000001000000000000000c0000000000000010"
        )
    }
}
