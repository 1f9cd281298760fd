import AdminAPI
import ArgumentParser
import ClientCredentials
import EventModel
import Foundation
import Glibc
import NodeSettings
import NodeSupport
import SansIO

/// Sends requests to the admin address of a running node, over HTTP or HTTPS, each on its own connection.
struct AdminClient {
    struct Failure: Error, CustomStringConvertible {
        let description: String
        /// The status of the node's response; nil without one.
        var status: Int?
        /// The cell to which the node refers.
        var otherCell: String?
    }

    /// The request would cause the loss or the outage that this describes, and must be confirmed.
    struct Unconfirmed: Error, CustomStringConvertible {
        let description: String
    }

    /// The node does not accept the credentials, or their role.
    struct Denied: Error, CustomStringConvertible {
        let description: String
    }

    var token: String?
    /// The PEM files of a client certificate.
    var certificate: (chain: String, key: String)?
    /// Follows the node's message if it asks for credentials.
    var advice: String = ""
    /// Follows the message that nothing listens at the address.
    var adviceIfAbsent: String = ""
    /// Announced when a member of a cell first responds with success; nil for no announcement.
    var scope: CommandScope?
    private let url: String
    let isSecure: Bool
    private let authority: String?
    let host: String
    let port: String
    /// `HOST:PORT`, in the same form for all spellings of an address.
    var address: String { "\(host.lowercased()):\(port)" }
    /// The timeout of a request, in seconds.
    var patience: Int = 30

    /// Creates a client for `http://HOST:PORT` or `https://HOST:PORT`.
    ///
    /// - Parameters:
    ///   - url: the admin address.
    ///   - authority: PEM file of the authorities to trust over HTTPS; nil for the system's.
    /// - Throws: a `ValidationError` when the text is not an admin address.
    init(_ url: String, authority: String? = nil) throws {
        guard let parts = URLComponents(string: url), let scheme = parts.scheme?.lowercased(),
            ["http", "https"].contains(scheme),
            let host = parts.host, !host.isEmpty
        else {
            throw ValidationError("'\(url)' is no admin address: it looks like http://127.0.0.1:8080")
        }
        self.url = url
        self.authority = authority
        isSecure = scheme == "https"
        self.host = host.filter { $0 != "[" && $0 != "]" }
        port = String(parts.port ?? (isSecure ? 443 : 80))
    }

    typealias Route<Input: AdminInput, Output: AdminOutput> = KeyPath<AdminRoutes, AdminRoute<Input, Output>>

    /// Sends a request, and returns the response, which has status 200.
    ///
    /// - Throws: ``Failure`` with the node's error text when the node refuses.
    @discardableResult
    func call<Input, Output>(_ key: Route<Input, Output>, _ input: Input) throws -> Output {
        let route = AdminRoutes.shared[keyPath: key]
        let response: HTTPResponse = try ask(route.method, route.stem + input.targetSuffix, input)
        if response.status == 200, let member = response.headers.first(where: { $0.name == MemberHeader.name }) {
            scope?.announce(member: member.value)
        }
        if response.status == 200, let output = try? Output(response: response) { return output }
        if Self.isFromAPI(response), try !servesAdminRoutes() {
            let text: String =
                "\(url) is the API listener of a node, and not its admin address. "
                + "Name the node with --config FILE, or its admin address with --admin or BUSBAR_ADMIN"
            throw Failure(description: text, status: response.status)
        }
        throw failure(response.status, try? JSONObject(response: response))
    }

    private static func isFromAPI(_ response: HTTPResponse) -> Bool {
        response.headers.contains { $0.name == "x-amzn-requestid" }
    }

    /// A development node has one listener for both APIs, and leaves the admin routes that it lacks to the AWS API.
    private func servesAdminRoutes() throws -> Bool {
        let route: AdminRoute<NoInput, AccountsView> = AdminRoutes.shared.accounts
        return !Self.isFromAPI(try ask(route.method, route.stem, NoInput()))
    }

    private func ask(_ method: String, _ path: String, _ input: some AdminInput) throws -> HTTPResponse {
        isSecure ? try askSecurely(method, path, input) : try askPlainly(method, path, input)
    }

    func call<Output>(_ key: Route<NoInput, Output>) throws -> Output { try call(key, NoInput()) }

    /// Nil if the node is not available. Missing credentials do not look like a stopped node.
    func ifAvailable<Input, Output>(_ key: Route<Input, Output>, _ input: Input) throws -> Output? {
        do { return try call(key, input) } catch is Failure { return nil }
    }

    func ifAvailable<Output>(_ key: Route<NoInput, Output>) throws -> Output? { try ifAvailable(key, NoInput()) }

    /// Whether anything accepts connections at the address.
    var isListening: Bool { (try? connect()).map { close($0) } != nil }

    /// The host and the port as a URL has them.
    private var place: String { "\(host.contains(":") ? "[\(host)]" : host):\(port)" }

    private func failure(_ status: Int, _ answer: JSONObject?) -> any Error {
        let text =
            answer?["error"]?.string
            ?? "it responds with status \(status); is it the admin address of a node of this release or the last one?"
        if status == TrustRefusal.unconfirmedStatus { return Unconfirmed(description: text) }
        if status == 401 || status == 403 {
            return Denied(description: "\(url): \(text)\(status == 401 ? advice : "")")
        }
        return Failure(description: "\(url): \(text)", status: status, otherCell: answer?["otherCell"]?.string)
    }

    private func askSecurely(_ method: String, _ path: String, _ input: some AdminInput) throws -> HTTPResponse {
        let payload = input.payload
        var headers = payload.map { [HTTPField("content-type", $0.type)] } ?? []
        if let token { headers.append(HTTPField("authorization", "Bearer \(token)")) }
        guard
            let request = HTTPClientRequest(
                method: method,
                url: "https://\(place)\(path)",
                headers: headers,
                body: payload?.bytes ?? []
            )
        else { throw Failure(description: "\(url) is no address for a request") }
        do {
            return try SecureRequest.send(
                request,
                authority: authority,
                certificate: certificate,
                timeout: .seconds(patience)
            )
        } catch {
            throw Failure(description: "\(url): \(error)")
        }
    }

    private func askPlainly(_ method: String, _ path: String, _ input: some AdminInput) throws -> HTTPResponse {
        let payload = input.payload
        var head = "\(method) \(path) HTTP/1.1\r\nhost: \(place)\r\nconnection: close\r\n"
        if let token { head += "authorization: Bearer \(token)\r\n" }
        if let payload { head += "content-type: \(payload.type)\r\ncontent-length: \(payload.bytes.count)\r\n" }
        let answer = try exchange(Data((head + "\r\n").utf8) + Data(payload?.bytes ?? []))
        guard let end = answer.range(of: Data("\r\n\r\n".utf8)),
            let status = String(decoding: answer[..<end.lowerBound], as: UTF8.self).split(separator: " ").dropFirst()
                .first.flatMap({ Int($0) })
        else {
            throw Failure(description: "\(url) gives no HTTP response; if the node serves it with TLS, write https://")
        }
        let lines = String(decoding: answer[..<end.lowerBound], as: UTF8.self).components(separatedBy: "\r\n")
        let headers = lines.dropFirst().compactMap { line -> HTTPField? in
            let parts = line.split(separator: ":", maxSplits: 1)
            guard parts.count == 2 else { return nil }
            return HTTPField(parts[0].lowercased(), parts[1].trimmingCharacters(in: .whitespaces))
        }
        return HTTPResponse(status: status, headers: headers, body: [UInt8](answer[end.upperBound...]))
    }

    private static let plainVariable: String = "BUSBAR_ADMIN_PLAIN_HTTP"

    /// Whether a connection between two IP addresses stays on this machine, or the user does without TLS.
    static func allowsPlainHTTP(from own: String?, to peer: String, environment: [String: String]) -> Bool {
        peer == own || HostCheck.isLoopback(peer) || environment[plainVariable] == "true"
    }

    /// The IP address of one end of a connection.
    private static func address(
        of descriptor: Int32,
        _ read: (Int32, UnsafeMutablePointer<sockaddr>?, UnsafeMutablePointer<socklen_t>?) -> Int32
    ) -> String? {
        var storage: sockaddr_storage = sockaddr_storage()
        var size: socklen_t = socklen_t(MemoryLayout<sockaddr_storage>.size)
        var text: [CChar] = [CChar](repeating: 0, count: 128)
        let isKnown: Bool = withUnsafeMutablePointer(to: &storage) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                read(descriptor, $0, &size) == 0 && getnameinfo($0, size, &text, 128, nil, 0, NI_NUMERICHOST) == 0
            }
        }
        let bytes: [UInt8] = text.prefix { $0 != 0 }.map { UInt8(truncatingIfNeeded: $0) }
        return isKnown ? String(decoding: bytes, as: UTF8.self) : nil
    }

    private func exchange(_ request: Data) throws -> Data {
        let descriptor = try connect()
        defer { close(descriptor) }
        let (own, peer) = (Self.address(of: descriptor, getsockname), Self.address(of: descriptor, getpeername))
        // A connection that has lost its peer fails below.
        if let peer, !Self.allowsPlainHTTP(from: own, to: peer, environment: ProcessInfo.processInfo.environment) {
            throw Denied(
                description:
                    "\(url): tokens and keys are not sent over plain HTTP to another machine. Use https or an SSH "
                    + "tunnel, or set \(Self.plainVariable)=true if the network is protected otherwise"
            )
        }
        let handle = FileHandle(fileDescriptor: descriptor, closeOnDealloc: false)
        do {
            try handle.write(contentsOf: request)
            return try handle.readToEnd() ?? Data()
        } catch {
            // The system's text for a broken connection says nothing.
            let text = "the node has ended the connection, or has not responded for \(patience) s"
            throw Failure(description: "\(url): \(text)")
        }
    }

    private func connect() throws -> Int32 {
        var hints = addrinfo()
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        var found: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(host, port, &hints, &found) == 0, let first = found else {
            throw Failure(description: "\(url): the host is not known")
        }
        defer { freeaddrinfo(first) }
        var next: UnsafeMutablePointer<addrinfo>? = first
        while let address = next?.pointee {
            next = address.ai_next
            let descriptor = socket(address.ai_family, address.ai_socktype, address.ai_protocol)
            guard descriptor >= 0 else { continue }
            var limit = timeval(tv_sec: patience, tv_usec: 0)
            let size = socklen_t(MemoryLayout<timeval>.size)
            setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &limit, size)
            setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &limit, size)
            if Glibc.connect(descriptor, address.ai_addr, address.ai_addrlen) == 0 { return descriptor }
            close(descriptor)
        }
        throw Failure(description: "\(url): nothing listens there; is the node running?\(adviceIfAbsent)")
    }
}
