import EventModel
import SansIO
import StorePorts
import Testing

@testable import Queues
@testable import QueuesAPI

/// What stores hold and clients keep, to the byte.
@Suite struct QueueFixedBytesTests {
    private let content = QueueMessageContent(
        id: MessageID(high: 0x0123_4567_89AB_4DEF, low: 0x8123_4567_89AB_CDEF),
        home: "h",
        sender: "s",
        traceHeader: "t",
        groupID: "g",
        attributes: [
            MessageAttribute(name: "a", dataType: "String", value: .text(String(repeating: "x", count: 130))),
            MessageAttribute(name: "b", dataType: "Binary", value: .binary([0, 255])),
        ],
        body: Array("body".utf8)
    )

    private func digits(_ bytes: [UInt8]) -> String {
        bytes.map { String($0 >> 4, radix: 16) + String($0 & 15, radix: 16) }.joined()
    }

    @Test func message() {
        #expect(
            digits(content.encoded).replacing(String(repeating: "78", count: 130), with: "…")
                == "01030123456789ab4def8123456789abcdef016801730174016702016106537472696e67018201…01620642696e61727"
                + "9020200ff626f6479"
        )
    }

    @Test func receiptHandle() {
        let handle = QueueReceiptHandle(
            ReceivedQueueMessage(
                key: MessageKey(major: 0x0102, minor: 0x0304),
                queue: 0x0506,
                sentAt: .zero,
                receiveCount: 7,
                firstReceivedAt: .zero,
                receivedAt: Timestamp(milliseconds: 1_700_000_000_000),
                deadLetterSource: nil,
                content: content
            )
        )
        #expect(handle.text == "AQAAAAAAAAUGAAAAAAAAAQIAAAAAAAADBAAAAYvP5WgAAAAAAAAAAAcACrbgun3S6g==")
    }

    @Test func queue() throws {
        let account = try #require(AccountID("111122223333"))
        var queue = Queue(
            key: QueueKey(region: "eu-west-1", account: account, name: "q"),
            number: 9,
            createdAt: Timestamp(milliseconds: 1),
            modifiedAt: Timestamp(milliseconds: 2),
            attributes: QueueAttributes([QueueAttribute("DelaySeconds", "5")]),
            tags: []
        )
        queue.changeTags([("b", "1"), ("a", "2"), ("b", "3"), ("c", "")].map { Tag(key: $0.0, value: $0.1) })
        queue.changeTags([], removing: ["c"])
        #expect(
            String(decoding: queue.configuration, as: UTF8.self)
                == #"{"number":9,"created":1,"modified":2,"attributes":{"DelaySeconds":"5"},"tags":{"a":"2","b":"3"}}"#
        )
    }
}
