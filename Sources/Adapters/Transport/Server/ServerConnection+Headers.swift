import HTTP2
import SansIO
import Synchronization

extension ServerConnection {
    /// The memory for headers that comes with a connection. An ordinary request therefore never depends on a shared budget for its header.
    static let ownHeaderBytes: Int = 8 << 10
    /// What a request takes beside its header and its body.
    static let bytesPerRequest: Int = 512

    /// Reserves memory for a header in the budget of its sender; nil if there is no room. `fields` is nil for an unfinished header.
    ///
    /// Unlike a body, a header gets no credit while an I/O loop asks for its sender: with HTTP/2, one read can bring megabytes of them.
    func holdHeader(_ bytes: Int, _ fields: [HTTPField]?) -> HeldBytes? {
        let held: HeldBytes = HeldBytes(headerBudget(fields))
        return held.add(bytes) ? held : nil
    }

    /// Counts the headers of an HTTP/2 session, in the connection's own memory as far as they fit.
    func countHeaders(of session: HTTP2Session) {
        let own: ByteBudget = ByteBudget(limit: Self.ownHeaderBytes)
        session.countHeaders { [unowned self] (length: Int, fields: [HTTPField]?) -> HeldBytes? in
            let bytes: Int = length + Self.bytesPerRequest
            let held: HeldBytes = HeldBytes(own)
            return held.add(bytes) ? held : holdHeader(bytes, fields)
        }
    }

    private func headerBudget(_ fields: [HTTPField]?) -> ByteBudget {
        let name: String? = fields.flatMap { headerProxies?.clientName(in: $0) }
        guard shard.limits.knowsSenders else { return budget(of: nil, from: name) }
        if let fields, let account = provenAccount(of: fields, from: name) {
            return budget(of: .known(account: account), from: name)
        }
        let address: ByteBudget = budget(of: nil, from: name)
        return shard.limits.budgets.withLock { $0.headers(at: address) }
    }

    /// The account that a header names, if the last valid signature on the connection is known to be of it.
    func provenAccount(of fields: [HTTPField], from name: String?) -> UInt64? {
        let sender: HTTPSender? =
            link?.lastSender(of: fields, from: name) ?? shard.senders?.sender(of: fields, claim: claim)
        guard case .known(let account)? = sender else { return nil }
        return account
    }
}
