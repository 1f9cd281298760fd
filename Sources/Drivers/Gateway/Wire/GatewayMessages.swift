import EventModel
import SansIO

/// A client's request, with what the gateway knows about its connection. It has no field for a client certificate: a gateway that
/// could state one could act as any user.
struct GatewayRequest {
    let account: AccountID
    /// Whether the client's connection has carried a valid signature of the account. This only affects scheduling.
    let isKnownClient: Bool
    var request: HTTPRequest

    var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(request.body.count + 1_024)
        bytes.appendInteger(account.number)
        bytes.append((request.connection.isSecure ? 1 : 0) | (isKnownClient ? 2 : 0))
        bytes.append(UInt8(clamping: request.connection.majorVersion))
        RelayCoding.append(request.connection.remoteAddress, to: &bytes)
        RelayCoding.append(request.method, to: &bytes)
        RelayCoding.append(request.target, to: &bytes)
        RelayCoding.append(request.headers, to: &bytes)
        RelayCoding.append(request.body, to: &bytes)
        return bytes
    }
}

extension GatewayRequest {
    init?(decoding bytes: [UInt8]) {
        var reader = ByteReader(bytes)
        guard let account = reader.account(), let flags = reader.byte(), let version = reader.byte(),
            let address = RelayCoding.text(&reader), let method = RelayCoding.text(&reader),
            let target = RelayCoding.text(&reader), let headers = RelayCoding.fields(&reader, maximumCount: 4_096),
            let body = RelayCoding.bytes(&reader)
        else { return nil }
        let connection = HTTPConnectionInfo(
            remoteAddress: address,
            isSecure: flags & 1 != 0,
            majorVersion: Int(version)
        )
        let request = HTTPRequest(method: method, target: target, headers: headers, body: body, connection: connection)
        self.init(account: account, isKnownClient: flags & 2 != 0, request: request)
    }
}

/// The response of a hosting cell.
struct GatewayResponse: Equatable {
    var response: HTTPResponse
    /// Whether the client's connection counts for the account from now on.
    let isKnownClient: Bool
    /// See ``HTTPConnection/endSoon()``.
    let endsConnection: Bool

    private static let maximumHeaderBytes: Int = 32 << 10

    var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(response.body.count + 256)
        bytes.append((endsConnection ? 1 : 0) | (isKnownClient ? 2 : 0))
        bytes.appendInteger(UInt16(clamping: response.status))
        RelayCoding.append(response.headers, to: &bytes)
        RelayCoding.append(response.body, to: &bytes)
        return bytes
    }
}

extension GatewayResponse {
    init?(decoding bytes: [UInt8]) {
        var reader = ByteReader(bytes)
        guard let flags = reader.byte(), let status = reader.integer(UInt16.self), (200...599).contains(status),
            let headers = RelayCoding.fields(&reader, maximumCount: 64), reader.position <= Self.maximumHeaderBytes,
            let body = RelayCoding.bytes(&reader)
        else { return nil }
        let response = HTTPResponse(status: Int(status), headers: headers, body: body)
        self.init(response: response, isKnownClient: flags & 2 != 0, endsConnection: flags & 1 != 0)
    }
}

/// Asks a cell to prove that it has the secret of a legacy key.
package struct KeyChallenge: Equatable {
    package let account: AccountID
    package let keyID: String
    /// What the proof is computed from; opaque here.
    package let text: String

    var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.appendInteger(account.number)
        RelayCoding.append(keyID, to: &bytes)
        RelayCoding.append(text, to: &bytes)
        return bytes
    }
}

extension KeyChallenge {
    init?(decoding bytes: [UInt8]) {
        var reader = ByteReader(bytes)
        guard let account = reader.account(), let keyID = RelayCoding.text(&reader),
            let text = RelayCoding.text(&reader)
        else { return nil }
        self.init(account: account, keyID: keyID, text: text)
    }
}

extension ByteReader {
    mutating func account() -> AccountID? { integer(UInt64.self).flatMap(AccountID.init(number:)) }
}
