import NIOCore
import SansIO
import Testing

@testable import Transport

/// Two readers of one protocol must never disagree about a request or about where it ends.
@Suite struct CommonHeadTests {
    private static let request =
        "POST /a?b=c HTTP/1.1\r\nHost: h:80\r\nX-Amz-Target: A.B\r\nConnection: Keep-Alive\r\nContent-Length: 12\r\n\r\n"
        + "POST / HTTP/"

    private func head(_ text: String, bytes: Int = 1_024, fields: Int = 16) -> CommonHead? {
        let input = Array(text.utf8)
        return CommonHead(input.span, maximumBytes: bytes, maximumFields: fields)
    }

    /// The decoder reads a connection whose first piece is no complete header.
    private func compare(_ bytes: [UInt8]) {
        let decoded = HTTP1FuzzCheck.answers([bytes.prefix(1), bytes.dropFirst()], ends: true)
        #expect(
            HTTP1FuzzCheck.answers([bytes[...]], ends: true) == decoded,
            "\(String(decoding: bytes, as: UTF8.self))"
        )
    }

    @Test func aUsualHeaderIsRead() throws {
        let found = try #require(head(Self.request))
        #expect(found.target == "/a?b=c" && found.length == Self.request.utf8.count - 12)
        #expect(found.fields.map(\.name) == ["host", "x-amz-target", "connection", "content-length"])
        #expect(found.fields.map(\.value) == ["h:80", "A.B", "Keep-Alive", "12"])
    }

    @Test func limitsAreLeftToTheDecoder() {
        let length = Self.request.utf8.count - 12
        #expect(head(Self.request, bytes: length, fields: 4) != nil)
        #expect(head(Self.request, bytes: length - 1) == nil && head(Self.request, fields: 3) == nil)
    }

    @Test(arguments: [
        "Transfer-Encoding: chunked", "Content-Length: 12", "Content-Length: 1", "Connection: close", "Upgrade: h2c",
        "Proxy-Connection: close", "Connection: keep-alive, upgrade", "Expect: 100-continue", "Host: other", " folded",
        "Empty:", "Spaced:  x ", "Name : x", "Keep-Alive: 5",
    ])
    func bothReadersAgreeOnAFurtherField(field: String) {
        let changed = Self.request.replacing("\r\n\r\n", with: "\r\n\(field)\r\n\r\n")
        compare(Array((Self.request + changed + Self.request).utf8))
    }

    @Test(arguments: ["0", "012", "+12", "-1", "1 2", "0x0c", "2001", "9223372036854775808", "99999999999999999999"])
    func bothReadersAgreeOnALength(length: String) {
        compare(Array((Self.request.replacing("Length: 12", with: "Length: \(length)") + Self.request).utf8))
    }

    @Test func bothReadersAgreeOnEveryChangedByteAndEveryEnd() {
        let original = Array((Self.request + Self.request).utf8)
        for index in 0..<Self.request.utf8.count {
            compare(Array(original.prefix(index + 2)))
            for byte in Array("\0\t\n\r :#\"\\{%?5\u{7F}".utf8) + [0xC3] {
                var changed = original
                changed[index] = byte
                compare(changed)
            }
        }
    }
}
