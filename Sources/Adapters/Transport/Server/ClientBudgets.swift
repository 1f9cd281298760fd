import HTTP2
import SansIO

/// The budgets of the clients of one listener. A budget exists while its client has a connection, or while handlers hold
/// bodies of its requests.
struct ClientBudgets {
    var uploads: ByteBudget = ByteBudget(limit: 2 * Upload.bufferBytes)
    private let limit: Int
    private let assured: Int
    private let total: ByteBudget
    /// The part of the total for all addresses together.
    private let addresses: ByteBudget
    private var clients: [String: Entry] = [:]
    /// Clients without a connection of whose requests handlers held bodies when the last connection closed.
    private var lingering: [String] = []
    private var nextLook = 0

    private struct Entry {
        let budget: ByteBudget
        var connections = 0
        /// True while the client is in `lingering`.
        var lingers = false
    }

    /// - Parameters:
    ///   - limit: the most bytes of one client.
    ///   - total: the most bytes of all clients.
    ///   - assured: what each client may take, however much the others have, as long as the total allows it.
    ///   - knowsAccounts: whether accounts have budgets besides those of addresses. Half of the total is then theirs.
    init(limit: Int, total: Int, assured: Int = .max, knowsAccounts: Bool = false) {
        self.limit = limit
        self.assured = assured
        self.total = ByteBudget(limit: total)
        addresses = knowsAccounts ? ByteBudget(limit: max(limit, total / 2), parent: self.total) : self.total
    }

    /// The budget of an account whose signature on a connection was valid.
    func account(_ number: UInt64) -> ByteBudget { total.part(number, limit: limit, assured: assured) }

    /// The budget of those who come from one address and name the same account without proof; nil for those who name none. They
    /// share the budget of the address, so that nobody can take what an account needs by naming it.
    func claimed(_ account: UInt64?, at address: ByteBudget) -> ByteBudget {
        guard let account else { return address.part(.max, limit: max(assured, limit / 8), assured: assured) }
        return address.part(account, limit: limit, assured: assured)
    }

    /// The budget of the headers from an address whose senders are not proven. It leaves room for the bodies from there.
    func headers(at address: ByteBudget) -> ByteBudget { address.part(.max - 1, limit: limit / 2, assured: 0) }

    /// The budget of a sender at an address; that of the address where clients are not accounts.
    func budget(of sender: HTTPSender?, at address: ByteBudget) -> ByteBudget {
        switch sender {
        case .known(let number)?: account(number)
        case .claimed(let number)?: claimed(number, at: address)
        case .unknown?: claimed(nil, at: address)
        case nil: address
        }
    }

    /// The budget of an address that a proxy names in its requests. It has no connection, and exists while its bodies do.
    func forwarded(_ client: String) -> ByteBudget {
        addresses.part(UInt64(truncatingIfNeeded: client.hashValue), limit: limit, assured: assured)
    }

    /// How many bytes all clients hold.
    var held: Int { total.held }
    /// How many clients have a budget.
    var count: Int { clients.count }

    /// The budget of a client that opens a connection.
    mutating func join(_ client: String) -> ByteBudget {
        forgetSome()
        var entry = clients[client] ?? Entry(budget: ByteBudget(limit: limit, assured: assured, parent: addresses))
        entry.connections += 1
        clients[client] = entry
        return entry.budget
    }

    /// Notes that one of the client's connections is gone.
    mutating func leave(_ client: String) {
        forgetSome()
        guard var entry = clients[client] else { return }
        entry.connections -= 1
        // A client must not get a new budget by closing its connections while handlers still hold its bodies.
        if entry.connections == 0, entry.budget.held > 0, !entry.lingers {
            entry.lingers = true
            lingering.append(client)
        }
        clients[client] = entry.connections > 0 || entry.lingers ? entry : nil
    }

    /// Checks two lingering clients. Each call adds one at most, so the list shrinks.
    private mutating func forgetSome() {
        for _ in 0..<min(2, lingering.count) {
            nextLook = (nextLook + 1) % lingering.count
            let client = lingering[nextLook]
            guard var entry = clients[client], entry.connections > 0 || entry.budget.held == 0 else { continue }
            lingering.swapAt(nextLook, lingering.count - 1)
            lingering.removeLast()
            entry.lingers = false
            clients[client] = entry.connections > 0 ? entry : nil
        }
    }
}
