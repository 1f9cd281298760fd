import SansIO
import Testing

@Suite struct HTTPClientRequestTests {
    @Test(arguments: [
        ("https://example.com", "example.com", 443, "/"),
        ("https://Example.COM/a/b?c=d#e", "example.com", 443, "/a/b?c=d"),
        ("HTTPS://example.com:8443?x=1", "example.com", 8443, "/?x=1"),
        ("https://127.0.0.1:1/", "127.0.0.1", 1, "/"),
        ("https://[2001:db8::7]:443/x", "2001:db8::7", 443, "/x"),
    ])
    func urlsAreTakenApart(url: String, host: String, port: Int, target: String) throws {
        let request = try #require(HTTPClientRequest(method: "GET", url: url))
        #expect(request.scheme == .https)
        #expect(request.host == host)
        #expect(Int(request.port) == port)
        #expect(request.target == target)
    }

    @Test(arguments: [
        "https://", "https:///path", "https://user@example.com/", "https://example.com:0/",
        "https://example.com:65536/", "https://example.com:+1/", "https://example.com:x/", "https://[2001:db8::7/",
        "https://[::1]x/", "https://exa mple.com/", "https://example.com/a\r\nb", "https://example.com/é",
        "example.com", "ftp://example.com/", "http:/example.com/", "http:example.com", "://example.com/",
    ])
    func otherURLsAreNot(url: String) {
        #expect(HTTPClientRequest(method: "GET", url: url) == nil)
    }

    @Test func aMethodIsAToken() {
        #expect(HTTPClientRequest(method: "GE T", url: "https://example.com/") == nil)
        #expect(HTTPClientRequest(method: "", url: "https://example.com/") == nil)
        #expect(HTTPClientRequest(method: "GET\r\n", url: "https://example.com/") == nil)
        #expect(HTTPClientRequest(method: "REPORT", url: "https://example.com/") != nil)
        #expect(HTTPClientRequest(method: "M-SEARCH", url: "https://example.com/") != nil)
    }

    @Test(arguments: [
        ("http://example.com/", 80, "example.com"), ("http://example.com:443/", 443, "example.com:443"),
        ("https://example.com:80/", 80, "example.com:80"), ("https://example.com:443/", 443, "example.com"),
        ("http://[::1]:4566/x", 4566, "[::1]:4566"),
    ])
    func theHostFieldNamesThePortUnlessItIsTheDefault(url: String, port: UInt16, authority: String) throws {
        let request = try #require(HTTPClientRequest(method: "GET", url: url))
        #expect(request.port == port)
        #expect(request.authority == authority)
    }
}
