import SansIO

/// A fragment of a message between a gateway and a hosting cell.
///
/// Layout: the kind, 1 if this is the last fragment and otherwise 0, the number of the call in 8 bytes, the payload. Only the gateway
/// makes calls. Receivers skip unknown kinds, and bytes after the known fields of a message.
struct GatewayFrame {
    enum Kind: UInt8 {
        case heartbeat = 0
        /// A call with a ``GatewayRequest``, whose result is a ``GatewayResponse``.
        case request = 1
        /// A call with an account. Its result is empty, and means that the cell serves the account.
        case probe = 2
        /// A call with a ``KeyChallenge``. Its result is the proof, or empty if the account has no such key.
        case challenge = 3
        /// A call with the version of the ``KeyList`` that the gateway has. Its result is the list, or empty if that is unchanged.
        case keys = 4
        /// The gateway no longer waits for the call.
        case cancel = 5
        /// A long poll should respond now; see ``HTTPReply/onClientEnd``.
        case endWait = 6
        case result = 7
        /// Ends a call with a ``Decline``.
        case declined = 8
    }

    let kind: Kind
    let number: UInt64
    var isLast: Bool = true
    var payload: ArraySlice<UInt8> = []

    var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(10 + payload.count)
        bytes.append(kind.rawValue)
        bytes.append(isLast ? 1 : 0)
        bytes.appendInteger(number)
        bytes.append(contentsOf: payload)
        return bytes
    }
}

extension GatewayFrame {
    /// Nil for an unknown kind or too few bytes.
    init?(decoding bytes: [UInt8]) {
        var reader = ByteReader(bytes)
        guard let kind = reader.byte().flatMap(Kind.init), let flags = reader.byte(),
            let number = reader.integer(UInt64.self)
        else { return nil }
        self.init(kind: kind, number: number, isLast: flags & 1 != 0, payload: bytes[reader.position...])
    }
}
