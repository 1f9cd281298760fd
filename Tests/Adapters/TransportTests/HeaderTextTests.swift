import HTTP2
import SansIO
import Testing

@testable import Transport

/// Header values are read without loss, and long runs of combining marks are refused.
@Suite struct HeaderTextTests {
    private static let latin1: [UInt8] = [0x4D, 0xFC, 0x6C, 0x6C, 0x65, 0x72]
    private static let marks: [UInt8] = Array(String(repeating: "\u{301}", count: 129).utf8)

    private func http1(key: [UInt8], rest: String = "\r\n") -> [UInt8] {
        Array("POST / HTTP/1.1\r\nHost: h\r\nIdempotency-Key: ".utf8) + key + Array("\r\n\(rest)".utf8)
    }

    /// The value that a handler gets; nil if the request is refused.
    private func http2(key: [UInt8]) throws -> HTTPField? {
        let info: HTTPConnectionInfo = HTTPConnectionInfo(remoteAddress: "", isSecure: false, majorVersion: 2)
        let session: HTTP2Session = try HTTP2Session(role: .server, settings: HTTP2Settings(), connection: info)
        // GET http://h/ with the field `k`, in HPACK.
        var block: [UInt8] = [0x82, 0x86, 0x84, 0x01, 1, 0x68, 0x00, 1, 0x6B]
        let excess: Int = key.count - 127
        block += excess < 0 ? [UInt8(key.count)] : [127, UInt8(excess % 128 + 128), UInt8(excess / 128)]
        block += key
        var bytes: [UInt8] = Array("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".utf8)
        bytes += [0, 0, 0, 4, 0, 0, 0, 0, 0]
        bytes += [0, UInt8(block.count / 256), UInt8(block.count % 256), 1, 5, 0, 0, 0, 1]
        bytes += block
        if let error = bytes.withUnsafeBytes({ session.receive($0, now: 0) }) { throw error }
        while let event = session.nextEvent() {
            if case .request(_, let request) = event { return request.headers.first { $0.name == "k" } }
        }
        return nil
    }

    @Test(arguments: [
        "Content-Length: 8\r\n\r\né\r\n\r\né",
        "Transfer-Encoding: chunked\r\n\r\n06;a=b\r\né\r\n\r\n\r\n2\r\né\r\n0\r\n\r\n",
        "Transfer-Encoding: chunked\r\n\r\n8\r\né\r\n\r\né\r\n0\r\nA: b\r\n\r\n\r\n",
    ])
    func http1KeepsHeadersAndBodiesWhereverTheInputIsCut(rest: String) {
        let keys: [[UInt8]] = [Self.latin1, Array("Möller日".utf8), Self.latin1]
        let bytes: [UInt8] = keys.flatMap { http1(key: $0, rest: rest) }
        let whole: String = HTTP1FuzzCheck.answers([bytes[...]])
        #expect(whole.ranges(of: "key=Müller;").count == 2 && whole.contains("key=Möller日;"))
        #expect(whole.ranges(of: " é\r\n\r\né").count == 3)
        for cut in 1..<bytes.count { #expect(HTTP1FuzzCheck.answers([bytes[..<cut], bytes[cut...]]) == whole) }
    }

    @Test func http2KeepsHeaders() throws {
        #expect(try http2(key: Self.latin1)?.value == "Müller")
        #expect(try http2(key: Array("Möller日".utf8))?.value == "Möller日")
    }

    @Test(arguments: [true, false]) func aValueKeepsItsBytes(isLatin1: Bool) throws {
        let key: [UInt8] = isLatin1 ? Self.latin1 : Array("Müller".utf8)
        #expect(DecoderInput.restored("k", String(decoding: key.map { UInt16($0) }, as: UTF16.self)).bytes == key)
        #expect(try http2(key: key)?.bytes == key)
    }

    @Test func longRunsOfMarksAreRefused() throws {
        let longest: [UInt8] = Self.marks.dropLast(2)
        #expect(HTTP1FuzzCheck.answers([http1(key: Self.marks)[...]]).hasPrefix("HTTP/1.1 400"))
        #expect(HTTP1FuzzCheck.answers([http1(key: longest)[...]]).hasPrefix("HTTP/1.1 200"))
        #expect(try http2(key: Self.marks) == nil)
        #expect(try http2(key: longest) != nil)
    }
}
