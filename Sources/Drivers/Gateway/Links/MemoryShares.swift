import EventModel

/// Whose share of a gateway a request uses.
enum Payer: Hashable {
    /// The connection has carried a valid signature of the account.
    case account(AccountID)
    /// Anyone can name an account, so an unverified request counts for its address.
    case unverified(address: String, claimed: AccountID?)
    /// The gateway's own calls, which are limited by number.
    case gateway
}

/// Divides a gateway's memory. The shares are nested, and each may use half of what its siblings leave of their parent:
///
///     everything ─┬─ an account
///                 └─ unverified requests ── an address ── a claimed account
struct MemoryShares {
    private(set) var usedBytes: Int = 0
    var capacity: Int
    private var unverifiedBytes: Int = 0
    private var byAddress: [String: Int] = [:]
    private var byPayer: [Payer: Int] = [:]

    init(capacity: Int) { self.capacity = capacity }

    /// Returns false, and reserves nothing, if the payer's share is too small.
    mutating func reserve(_ bytes: Int, for payer: Payer) -> Bool {
        var free = capacity - usedBytes
        if case .unverified(let address, _) = payer {
            free = (free - unverifiedBytes) / 2
            free = (free - byAddress[address, default: 0]) / 2
        }
        guard bytes <= (free - byPayer[payer, default: 0]) / 2 else { return false }
        add(bytes, payer)
        return true
    }

    mutating func release(_ bytes: Int, of payer: Payer) { add(-bytes, payer) }

    private mutating func add(_ bytes: Int, _ payer: Payer) {
        usedBytes += bytes
        Self.add(bytes, to: &byPayer[payer])
        guard case .unverified(let address, _) = payer else { return }
        unverifiedBytes += bytes
        Self.add(bytes, to: &byAddress[address])
    }

    private static func add(_ bytes: Int, to entry: inout Int?) {
        let sum = (entry ?? 0) + bytes
        entry = sum == 0 ? nil : sum
    }
}
