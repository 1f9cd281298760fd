import SansIO
import Testing

@testable import Transport

@Suite struct AnswerReaderTests {
    private static let limits = AnswerReader.Limits(headerBytes: 200, fields: 3, bodyBytes: 12)

    /// What the reader makes of bytes that come in parts of so many, and then the end of the connection.
    private static func read(
        _ text: String,
        isHead: Bool = false,
        needsFields: Bool = true,
        partsOf size: Int
    ) -> String {
        var reader = AnswerReader(isHead: isHead, needsFields: needsFields, limits: limits)
        let bytes = Array(text.utf8)
        var position = 0
        do throws(AnswerReader.Fault) {
            while position < bytes.count, !reader.isComplete {
                let part = Array(bytes[position..<min(bytes.count, position + size)])
                let taken = part.withUnsafeBytes { part in
                    Result { () throws(AnswerReader.Fault) in try reader.take(part) }
                }
                position += try taken.get()
            }
        } catch {
            switch error {
            case .tooLong: return "\(reader.response.status) too long"
            case .invalid(let reason): return reason
            }
        }
        guard reader.isComplete || reader.takeEnd() else { return "incomplete" }
        let fields = reader.response.headers.map { "\($0.name)=\($0.value) " }.joined()
        let body = String(decoding: reader.response.body, as: UTF8.self)
        let rest = bytes.count - position
        return "\(reader.response.status) \(fields)[\(body)]" + (reader.closesAfter ? " last" : "")
            + (rest > 0 ? " and \(rest) more" : "")
    }

    @Test(arguments: [
        ("HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n", "200 content-length=0 []"),
        ("HTTP/1.1 200\r\nContent-Length:3 \r\n\r\nabcHTTP/1.1 2", "200 content-length=3 [abc] and 10 more"),
        ("HTTP/1.0 404 Not Found\r\ncontent-length: 1\r\n\r\nx", "404 content-length=1 [x] last"),
        ("HTTP/1.0 200 OK\r\nconnection: a, Keep-Alive\r\n\r\n", "200 connection=a, Keep-Alive [] last"),
        ("HTTP/1.1 204 No\r\nconnection: close\r\n\r\n", "204 connection=close [] last"),
        ("HTTP/1.1 304 Same\r\ncontent-length: 99\r\n\r\n", "304 content-length=99 []"),
        ("HTTP/1.1 101 Other\r\n\r\n???", "101 [] last and 3 more"),
        ("HTTP/1.1 200 OK\r\nx: a\r\n  b\r\ny:\r\n\r\nto the end", "200 x=a b y= [to the end] last"),
        ("HTTP/1.1 200 OK\nx: y\n\nlines", "200 x=y [lines] last"),
        (
            "HTTP/1.1 100 Go on\r\nx: 1\r\n\r\nHTTP/1.1 103 Soon\r\n\r\nHTTP/1.1 200 OK\r\ncontent-length: 1\r\n\r\nx",
            "200 content-length=1 [x]"
        ),
        (
            "HTTP/1.1 200 OK\r\ntransfer-encoding: Chunked\r\n\r\n3;a=b\r\nabc\r\n0A\r\n12345678\r\n\r\n0\r\nx: y\r\n\r\n",
            "200 too long"
        ),
        (
            "HTTP/1.1 200 OK\r\ntransfer-encoding: gzip, Chunked\r\n\r\n3;a=b\r\nabc\r\n09\r\n123456\r\n\r\r\n0\r\nx: y\r\n\r\n",
            "200 transfer-encoding=gzip, Chunked [abc123456\r\n\r]"
        ),
    ])
    func anAnswerMeansTheSameHoweverItIsSplit(text: String, expected: String) {
        for size in [1, 2, 3, 7, 50, 1000] {
            let found = Self.read(text, partsOf: size)
            // What follows the answer in the same part is not taken; the parts after it have not come.
            #expect(found == expected, "parts of \(size)")
        }
    }

    @Test func aHeadRequestHasNoBody() {
        let found = Self.read("HTTP/1.1 200 OK\r\ncontent-length: 99\r\n\r\n", isHead: true, partsOf: 5)
        #expect(found == "200 content-length=99 []")
    }

    /// They are checked all the same, and the length of the body counts.
    @Test(arguments: [
        ("HTTP/1.1 200 OK\r\ndate: x\r\n y\r\nContent-Length: 3\r\nset-cookie: a\r\n\r\nabc", "200 [abc]"),
        ("HTTP/1.1 202 OK\r\nx: y\r\ntransfer-encoding: chunked\r\n\r\n1\r\na\r\n0\r\n\r\n", "202 [a]"),
        ("HTTP/1.1 200 OK\r\nconnection: close\r\nserver: x\r\n\r\n", "200 [] last"),
        ("HTTP/1.1 429 Slow\r\nretry-after: 7\r\ncontent-length: 0\r\n\r\n", "429 retry-after=7 content-length=0 []"),
        ("HTTP/1.1 200 OK\r\na: 1\r\nb: 2\r\nc: 3\r\nd: 4\r\n", "the header has more than 3 fields"),
        ("HTTP/1.1 200 OK\r\nx: 1\r\ncontent-length: 1\r\n 2\r\n", "the field content-length goes on in the next line"),
        ("HTTP/1.1 200 OK\r\na b: x\r\n", "a header field has no valid name"),
        ("HTTP/1.1 200 OK\r\ncontent-length: 1\r\nCONTENT-LENGTH: 2\r\n", "the length of the body is not clear"),
        ("HTTP/1.1 200 OK\r\ncontent-length: 1x\r\n", "the length of the body is not clear"),
        ("HTTP/1.1 200 OK\r\ncontent-lengtx: 9\r\ncontent-length:\t1 \r\n\r\na", "200 [a]"),
    ])
    func theFieldsOfASuccessAreLeftOutIfNobodyNeedsThem(text: String, expected: String) {
        for size in [1, 7, 1000] {
            #expect(Self.read(text, needsFields: false, partsOf: size) == expected, "parts of \(size)")
        }
    }

    @Test(arguments: [
        ("SSH-2.0-x\r\n", "the response does not begin with a status line"),
        ("HTTP/2.0 200 OK\r\n", "the response does not begin with a status line"),
        ("HTTP/1.1 2000 OK\r\n", "the response does not begin with a status line"),
        ("HTTP/1.1 200 OK\r\nno colon\r\n", "a header field has no colon"),
        ("HTTP/1.1 200 OK\r\nname : x\r\n", "a header field has no valid name"),
        ("HTTP/1.1 200 OK\r\nx: a\rb\r\n", "a header field has no valid value"),
        ("HTTP/1.1 200 OK\r\n folded: x\r\n", "the header begins with white space"),
        ("HTTP/1.1 200 OK\r\na: 1\r\nb: 2\r\nc: 3\r\nd: 4\r\n", "the header has more than 3 fields"),
        ("HTTP/1.1 200 OK\r\na: \(String(repeating: "x", count: 200))", "the header has more than 200 bytes"),
        ("HTTP/1.1 200 OK\r\ncontent-length: -1\r\n", "the length of the body is not clear"),
        ("HTTP/1.1 200 OK\r\ncontent-length: 99999999999999999999\r\n", "the length of the body is not clear"),
        ("HTTP/1.1 200 OK\r\ncontent-length: 1\r\ncontent-length: 2\r\n", "the length of the body is not clear"),
        (
            "HTTP/1.1 200 OK\r\ncontent-length: 1\r\ntransfer-encoding: chunked\r\n\r\n",
            "the length of the body is not clear"
        ),
        ("HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\nx\r\n", "a chunk has no valid size"),
        ("HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n1\r\nab\r\n", "a chunk is longer than its size"),
        ("HTTP/1.1 503 Busy\r\ncontent-length: 13\r\n\r\n", "503 too long"),
        ("HTTP/1.1 200 OK\r\n\r\n1234567890123", "200 too long"),
        ("HTTP/1.1 200 OK\r\ncontent-length: 5\r\n\r\n1234", "incomplete"),
        ("HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n1\r\na\r\n", "incomplete"),
        ("HTTP/1.1 20", "incomplete"),
    ])
    func whatIsNoAnswerHasAReason(text: String, expected: String) {
        for size in [1, 1000] { #expect(Self.read(text, partsOf: size) == expected, "parts of \(size)") }
    }
}
