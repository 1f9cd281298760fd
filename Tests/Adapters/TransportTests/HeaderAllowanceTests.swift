import Testing

@testable import Transport

/// The limits of ``HTTP1FuzzCheck`` are 1,024 bytes and 16 fields.
@Suite struct HeaderAllowanceTests {
    private static let head = "GET / HTTP/1.1\r\nHost: h\r\n"
    private static let trailers = "POST / HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n0\r\n"

    /// The status of the last response, which must be the same in one read and in reads of one byte.
    private func status(_ text: String) -> String {
        let bytes = Array(text.utf8)
        let whole = HTTP1FuzzCheck.answers([bytes[...]])
        #expect(whole == HTTP1FuzzCheck.answers(bytes.indices.map { bytes[$0...$0] }))
        return String(whole.split(separator: "HTTP/1.1 ").last?.prefix(3) ?? "")
    }

    @Test(arguments: [(head, 15), (trailers, 14), ("\r\n" + head, 15), (head + "\r\n" + head, 15)])
    func theFirstFaultDecidesAtTheFieldLimit(start: String, allowed: Int) {
        func fields(_ count: Int) -> String { start + String(repeating: "a: b\r\n", count: count) }
        #expect(status(fields(allowed) + "\r\n") == "200")
        #expect(status(fields(allowed - 1) + "ab\0: c\r\n\r\n") == "400")
        #expect(status(fields(allowed) + "\0: c\r\n\r\n") == "400")
        #expect(status(fields(allowed) + "ab\0: c\r\n\r\n") == "431")
    }

    @Test(arguments: [
        ("GET /", "a", 1023), (head, "a", 1018), (head + "a: \t b", " ", 1016), (head + "ab:", "é", 254),
        (trailers, "a", 994), (trailers + "ab:", "é", 496),
    ])
    func theFirstFaultDecidesAtTheByteLimit(start: String, filling: String, allowed: Int) {
        #expect(status(start + String(repeating: filling, count: allowed) + "\0\r\n\r\n") == "400")
        #expect(status(start + String(repeating: filling, count: allowed + 1) + "\0\r\n\r\n") == "431")
    }

    /// 1,088 separators are allowed, and the last line feed does not count.
    @Test(arguments: [
        ("", "\n", head + "\r\n", 1079), ("GET", " ", "/ HTTP/1.1\r\nHost: h\r\n\r\n", 1080),
        ("GET http://h:1/", " ", "HTTP/1.1\r\nHost: h\r\n\r\n", 1080), (head + "a:", " ", "b\r\n\r\n", 1076),
        (head + "a:", "\t", "\r\n\r\n", 1076), (trailers + "a:", " ", "b\r\n\r\n", 1071),
    ])
    func paddingIsLimited(start: String, separator: String, end: String, allowed: Int) {
        func padded(_ count: Int) -> String { start + String(repeating: separator, count: count) }
        #expect(status(padded(allowed) + end + padded(allowed) + end) == "200")
        #expect(status(padded(allowed) + end + padded(allowed + 1) + end) == "431")
        // Without an end, the decoder would buffer all of it.
        #expect(status(padded(2000)) == "431")
    }
}
