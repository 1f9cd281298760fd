/// A request to another server, for an ``HTTPClientPort``.
public struct HTTPClientRequest: Sendable, Hashable {
    /// How the server is reached.
    public enum Scheme: String, Sendable, CaseIterable {
        /// Without encryption.
        case http
        /// With TLS.
        case https

        /// The port of URLs that name none.
        public var defaultPort: UInt16 { self == .http ? 80 : 443 }
    }

    private struct Head: Hashable {
        let scheme: Scheme
        let host: String
        let port: UInt16
        let authority: String
        let method: String
        let target: String
        var headers: [HTTPField]
        var spellings: [String] = []
    }

    /// Copies of a request share its head, so that they cost little: an endpoint can get thousands of requests a second that differ
    /// only in their bodies.
    private final class SharedHead: Hashable, Sendable {
        let head: Head

        init(_ head: Head) { self.head = head }

        static func == (left: SharedHead, right: SharedHead) -> Bool { left === right || left.head == right.head }

        func hash(into hasher: inout Hasher) { hasher.combine(head) }
    }

    private var shared: SharedHead

    /// How the server is reached.
    public var scheme: Scheme { shared.head.scheme }
    /// The host name in lower case, or the IP address without brackets.
    public var host: String { shared.head.host }
    /// The port.
    public var port: UInt16 { shared.head.port }
    /// The value of the `host` field: the host, and the port unless it is the default one.
    public var authority: String { shared.head.authority }
    /// The method in upper case, e.g. `POST`.
    public var method: String { shared.head.method }
    /// Path and query as they are sent; at least `/`.
    public var target: String { shared.head.target }
    /// The header fields. The client adds `host` and the fields about the connection and the body's length, and ignores them
    /// here.
    public var headers: [HTTPField] {
        get { shared.head.headers }
        set {
            var head = shared.head
            head.headers = newValue
            shared = SharedHead(head)
        }
    }
    /// Names of header fields as people have written them. Over HTTP/1.1 they are sent so, because older servers depend on it.
    package var spellings: [String] {
        get { shared.head.spellings }
        set {
            var head = shared.head
            head.spellings = newValue
            shared = SharedHead(head)
        }
    }
    /// The whole body, which can be a part of other bytes: a stored event is sent without being copied.
    public var content: ArraySlice<UInt8>
    /// For whom the request is; nil for the node itself, which shares nothing.
    public var caller: HTTPCaller?
    /// Whether somebody reads the header fields of a successful answer. Otherwise, the client may leave them out.
    public var needsFields = true

    /// Creates a request; nil when the method is no token or the URL is not valid.
    ///
    /// - Parameters:
    ///   - method: the method in upper case.
    ///   - url: `http://` or `https://`, then `host[:port][/path][?query]` in ASCII. A fragment is left out. A user name is not
    ///     allowed.
    ///   - headers: the header fields.
    ///   - body: the whole body.
    public init?(method: String, url: String, headers: [HTTPField] = [], body: [UInt8] = []) {
        guard !method.isEmpty, method.utf8.allSatisfy(Self.isTokenByte),
            url.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }),
            let scheme = Scheme(rawValue: url.prefix { $0 != ":" }.lowercased())
        else { return nil }
        var rest = url.dropFirst(scheme.rawValue.count)
        guard rest.hasPrefix("://") else { return nil }
        rest = rest.dropFirst(3).prefix { $0 != "#" }
        let authority = rest.prefix { $0 != "/" && $0 != "?" }
        guard let (host, port) = Self.parse(authority) else { return nil }
        let target = rest.dropFirst(authority.count)
        let usedPort = port ?? scheme.defaultPort
        let name = host.utf8.contains(UInt8(ascii: ":")) ? "[\(host)]" : host
        let head = Head(
            scheme: scheme,
            host: host,
            port: usedPort,
            authority: usedPort == scheme.defaultPort ? name : "\(name):\(usedPort)",
            method: method,
            target: target.hasPrefix("/") ? String(target) : "/" + target,
            headers: headers
        )
        shared = SharedHead(head)
        content = body[...]
    }

    /// The whole body, in an array of its own.
    public var body: [UInt8] {
        get { Array(content) }
        set { content = newValue[...] }
    }

    /// Whether both are copies of one request, and differ at most in their bodies. Equal requests need not be copies.
    public func isCopy(of other: HTTPClientRequest) -> Bool {
        shared === other.shared && caller == other.caller && needsFields == other.needsFields
    }

    /// True for a byte of a token (RFC 9110 §5.6.2).
    fileprivate static func isTokenByte(_ byte: UInt8) -> Bool {
        (0x30...0x39).contains(byte) || (0x41...0x5A).contains(byte & 0xDF) || "!#$%&'*+-.^_`|~".utf8.contains(byte)
    }

    /// Splits an authority; nil when it is not valid. The port is nil when there is none.
    private static func parse(_ authority: Substring) -> (host: String, port: UInt16?)? {
        let host: Substring
        let port: Substring
        if authority.hasPrefix("[") {
            let inside = authority.dropFirst().prefix { $0 != "]" }
            guard inside.allSatisfy({ $0.isHexDigit || $0 == ":" || $0 == "." }) else { return nil }
            let behind = authority.dropFirst(1 + inside.count)
            guard behind.hasPrefix("]") else { return nil }
            host = inside
            port = behind.dropFirst()
        } else {
            host = authority.prefix { $0 != ":" }
            port = authority.dropFirst(host.count)
            guard host.allSatisfy({ $0.isLetter || $0.isNumber || $0 == "-" || $0 == "." || $0 == "_" }) else {
                return nil
            }
        }
        guard !host.isEmpty else { return nil }
        if port.isEmpty { return (host.lowercased(), nil) }
        guard port.hasPrefix(":"), port.dropFirst().allSatisfy(\.isNumber), let number = UInt16(port.dropFirst()),
            number > 0
        else { return nil }
        return (host.lowercased(), number)
    }
}

extension HTTPField {
    /// Whether a text can be the name of a field (RFC 9110 §5.1).
    public static func isName(_ text: String) -> Bool {
        !text.isEmpty && text.utf8.allSatisfy(HTTPClientRequest.isTokenByte)
    }

    /// A field from texts that people have written: the name in lower case, and the value without white space around it, which
    /// HTTP/2 does not allow (RFC 9113 §8.2.1).
    public static func written(_ name: String, _ value: String) -> HTTPField {
        // The value may come from a payload, whose characters are too costly to compare.
        let isBlank: (UInt8) -> Bool = { $0 == UInt8(ascii: " ") || $0 == UInt8(ascii: "\t") }
        var rest: Substring.UTF8View = value.utf8.drop(while: isBlank)
        while let last = rest.last, isBlank(last) { rest.removeLast() }
        return HTTPField(name.lowercased(), String(decoding: rest, as: UTF8.self))
    }
}
