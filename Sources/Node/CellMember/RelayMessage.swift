import EventModel
import Gateway
import SansIO

/// What a standby sends to the active member at ``RelayedRequests/path``.
///
/// The bytes are: the version (1), the kind, the numbers of the relay and of the request (8 bytes each), and for a request its
/// content. Texts and bodies follow their length in 4 bytes. Later versions may add bytes at the end, which are ignored here,
/// so that members of different versions understand each other during an upgrade.
struct RelayMessage: Sendable {
    /// Names a request among those of all members.
    struct ID: Hashable, Sendable {
        /// The random number of a ``CellRelay``.
        var relay: UInt64
        var number: UInt64
    }

    enum Content: Sendable {
        case request(RelayedRequest)
        /// The client of an earlier request is gone.
        case clientGone
        /// The client of an earlier request has ended its side of the connection; see ``HTTPReply/onClientEnd``.
        case clientEnded
        /// Whether the member takes requests now.
        case question
    }

    fileprivate static let version: UInt8 = 1

    var id: ID
    var content: Content

    init(_ id: ID, _ content: Content) {
        self.id = id
        self.content = content
    }

    var encoded: [UInt8] {
        var bytes: [UInt8] = [RelayMessage.version]
        if case .request(let content) = content { bytes.reserveCapacity(content.request.body.count + 2_048) }
        bytes.append(kind)
        bytes.appendInteger(id.relay)
        bytes.appendInteger(id.number)
        if case .request(let content) = content { content.append(to: &bytes) }
        return bytes
    }

    private var kind: UInt8 {
        switch content {
        case .request: 1
        case .clientGone: 2
        case .clientEnded: 3
        case .question: 4
        }
    }

    /// Nil for bytes that are no message.
    init?(decoding bytes: [UInt8]) {
        var reader = ByteReader(bytes)
        guard reader.byte() == RelayMessage.version, let kind = reader.byte(), let relay = reader.integer(UInt64.self),
            let number = reader.integer(UInt64.self)
        else { return nil }
        id = ID(relay: relay, number: number)
        switch kind {
        case 1:
            guard let request = RelayedRequest(&reader) else { return nil }
            content = .request(request)
        case 2: content = .clientGone
        case 3: content = .clientEnded
        case 4: content = .question
        default: return nil
        }
    }
}

/// A client's request with the listener that it came to.
struct RelayedRequest: Sendable {
    var listener: CellFront.Listener
    var request: HTTPRequest
    /// The account for which the last valid signature on the client's connection was.
    var account: AccountID?

    private struct Flags: OptionSet {
        let rawValue: UInt8

        static let isSecure = Flags(rawValue: 1)
        static let hasIdentity = Flags(rawValue: 2)
        static let hasFault = Flags(rawValue: 4)
        static let hasAccount = Flags(rawValue: 8)
    }

    init(_ request: HTTPRequest, listener: CellFront.Listener, account: AccountID?) {
        self.request = request
        self.listener = listener
        self.account = account
    }

    fileprivate func append(to bytes: inout [UInt8]) {
        let connection = request.connection
        var flags: Flags = connection.isSecure ? .isSecure : []
        if connection.clientIdentity != nil { flags.insert(.hasIdentity) }
        if request.fault != nil { flags.insert(.hasFault) }
        if account != nil { flags.insert(.hasAccount) }
        bytes.append(listener.rawValue)
        bytes.append(flags.rawValue)
        bytes.append(UInt8(clamping: connection.majorVersion))
        if let identity = connection.clientIdentity {
            RelayCoding.append(identity.uris, to: &bytes)
            RelayCoding.append(identity.dnsNames, to: &bytes)
        }
        if case .bodyTooLarge(let limit)? = request.fault { bytes.appendInteger(Int64(limit)) }
        if let account { bytes.appendInteger(account.number) }
        for text in [connection.remoteAddress, request.method, request.target] { RelayCoding.append(text, to: &bytes) }
        RelayCoding.append(request.headers, to: &bytes)
        RelayCoding.append(request.body, to: &bytes)
    }

    fileprivate init?(_ reader: inout ByteReader) {
        guard let listener = reader.byte().flatMap(CellFront.Listener.init), let number = reader.byte(),
            let version = reader.byte()
        else { return nil }
        let flags = Flags(rawValue: number)
        var identity: CertificateIdentity?
        if flags.contains(.hasIdentity) {
            guard let uris = RelayCoding.texts(&reader), let names = RelayCoding.texts(&reader) else { return nil }
            identity = CertificateIdentity(uris: uris, dnsNames: names)
        }
        var fault: HTTPRequestFault?
        if flags.contains(.hasFault) {
            guard let limit = reader.integer(Int64.self), limit >= 0 else { return nil }
            fault = .bodyTooLarge(limit: Int(limit))
        }
        if flags.contains(.hasAccount) {
            guard let account = reader.integer(UInt64.self).flatMap(AccountID.init(number:)) else { return nil }
            self.account = account
        }
        guard let address = RelayCoding.text(&reader), let method = RelayCoding.text(&reader),
            let target = RelayCoding.text(&reader), let headers = RelayCoding.fields(&reader),
            let body = RelayCoding.bytes(&reader)
        else { return nil }
        self.listener = listener
        request = HTTPRequest(
            method: method,
            target: target,
            headers: headers,
            body: body,
            connection: HTTPConnectionInfo(
                remoteAddress: address,
                isSecure: flags.contains(.isSecure),
                majorVersion: Int(version),
                clientIdentity: identity
            ),
            fault: fault
        )
    }
}

/// The answer of the active member to a client's request.
struct RelayedResponse: Sendable, Equatable {
    var response: HTTPResponse
    /// Whether the client's connection closes after its requests; see ``HTTPConnection/endSoon()``.
    var endsConnection = false
    /// The account for which the last valid signature on the client's connection was.
    var account: AccountID?

    /// The bytes are: the version (1), flags, the account if there is one, the status in 2 bytes, the fields and the body.
    var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(response.body.count + 512)
        bytes.append(RelayMessage.version)
        bytes.append((endsConnection ? 1 : 0) | (account == nil ? 0 : 2))
        if let account { bytes.appendInteger(account.number) }
        bytes.appendInteger(UInt16(clamping: response.status))
        RelayCoding.append(response.headers, to: &bytes)
        RelayCoding.append(response.body, to: &bytes)
        return bytes
    }

    init(_ response: HTTPResponse, endsConnection: Bool = false, account: AccountID? = nil) {
        self.response = response
        self.endsConnection = endsConnection
        self.account = account
    }

    /// Nil for bytes that are no answer.
    init?(decoding bytes: [UInt8]) {
        var reader = ByteReader(bytes)
        guard reader.byte() == RelayMessage.version, let flags = reader.byte() else { return nil }
        endsConnection = flags & 1 != 0
        if flags & 2 != 0 {
            guard let account = reader.integer(UInt64.self).flatMap(AccountID.init(number:)) else { return nil }
            self.account = account
        }
        guard let status = reader.integer(UInt16.self), (200...599).contains(status),
            let headers = RelayCoding.fields(&reader), let body = RelayCoding.bytes(&reader)
        else { return nil }
        response = HTTPResponse(status: Int(status), headers: headers, body: body)
    }
}
