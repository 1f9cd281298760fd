/// Who sends a request, as far as that is known before its body has come. Accounts are numbers here.
public enum HTTPSender: Hashable, Sendable {
    /// The header names the account for which the last valid signature on this connection was.
    case known(account: UInt64)
    /// The header names an account. Nobody has verified it, because the signature covers the body.
    case claimed(account: UInt64)
    /// The header names nobody whom the handler knows.
    case unknown
}

/// A handler whose clients are accounts, not addresses. Many accounts can come from one address, for example through a proxy.
public protocol HTTPSenderDirectory: HTTPRequestHandler {
    /// Finds the sender of a request in its header fields. `claim` is the connection's ``HTTPConnection/claim``.
    func sender(of fields: [HTTPField], claim: AnyObject?) -> HTTPSender

    /// Whether the handler knows senders at all. A server asks once, when it starts.
    var knowsSenders: Bool { get }
}

extension HTTPSenderDirectory {
    /// True.
    public var knowsSenders: Bool { true }
}
