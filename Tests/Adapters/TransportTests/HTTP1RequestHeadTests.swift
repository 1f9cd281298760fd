import HTTP2
import SansIO
import Testing

@testable import Transport

@Suite struct HTTP1RequestHeadTests {
    private struct Parts {
        var method = "POST"
        var target: String
        var authority: String
        var headers: [HTTPField]
        var body: ArraySlice<UInt8>

        var request: ClientRequest {
            ClientRequest(method: method, target: target, authority: authority, headers: headers, body: body)
        }
    }

    /// Copies share their head.
    @Test func aCopyOfARequestHasTheLengthOfItsOwnBody() {
        var request = ClientRequest(target: "/a", authority: "h", body: [1, 2, 3])
        var head = HTTP1RequestHead()
        head.write(request)
        request.body = [1]
        head.write(request)
        #expect(head.bytes == Array("POST /a HTTP/1.1\r\nhost: h\r\ncontent-length: 1\r\n\r\n".utf8))
    }

    /// A server must not see anything of the request before.
    @Test func eachRequestHasItsOwnHeader() {
        let first = Parts(
            target: "/a",
            authority: "h",
            headers: [HTTPField("x-key", "e\u{301}"), HTTPField("x-b", "1")],
            body: [1, 2, 3]
        )
        var requests = [first]
        // Swift takes these names for equal, and only one of them can be sent.
        for name in ["x`", "x\u{1FEF}"] {
            var request = first
            request.headers[1].name = name
            requests.append(request)
        }
        func add(_ change: (inout Parts) -> Void) {
            var request = first
            change(&request)
            requests += [request, first]
        }
        add { $0.body = [] }
        add { $0.body = [UInt8](repeating: 1, count: 1_000)[...] }
        add { $0.method = "PUT" }
        add { $0.target = "/b" }
        add { $0.authority = "i" }
        add { $0.headers[0].name = "x-kez" }
        add { $0.headers[0].value = "\u{E9}" }
        add { $0.headers.removeLast() }
        add { $0.headers.swapAt(0, 1) }
        var head = HTTP1RequestHead()
        for request in requests.map(\.request) {
            var other = HTTP1RequestHead()
            other.write(request)
            head.write(request)
            #expect(head.bytes == other.bytes)
        }
        let text = "POST /a HTTP/1.1\r\nhost: h\r\nx-key: e\u{301}\r\nx-b: 1\r\ncontent-length: 3\r\n\r\n"
        #expect(head.bytes == Array(text.utf8))
    }
}
