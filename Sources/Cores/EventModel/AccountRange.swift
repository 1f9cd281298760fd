/// The accounts that begin with the same digits, written like `7000xxxxxxxx`.
///
/// Name constraints limit only the end of a DNS name. So a CA for a range is constrained to `7000.account.<trust domain>`, and issues
/// `<account>.7000.account.<trust domain>`, which counts only if the account is in the range. Version 0.2.0 ignores such names.
package struct AccountRange: Hashable, Sendable, CustomStringConvertible {
    /// One to eleven digits.
    package let prefix: String

    package init?(prefix: some StringProtocol) {
        guard (1...11).contains(prefix.utf8.count), prefix.utf8.allSatisfy({ (0x30...0x39).contains($0) }) else {
            return nil
        }
        self.prefix = String(prefix)
    }

    /// Parses the ``description``. It has twelve characters, so that an account with a missing digit is no range.
    package init?(_ text: String) {
        self.init(prefix: text.prefix { $0 != "x" })
        guard description == text else { return nil }
    }

    package var description: String { prefix + String(repeating: "x", count: 12 - prefix.utf8.count) }

    package func contains(_ account: AccountID) -> Bool { account.description.hasPrefix(prefix) }

    /// The first free account from a position on, continuing at the beginning of the range; nil if none is free.
    package func firstAccount(from position: UInt64, where isFree: (AccountID) -> Bool) -> AccountID? {
        let count = (prefix.utf8.count..<12).reduce(UInt64(1)) { count, _ in count * 10 }
        let first = (UInt64(prefix) ?? 0) * count
        for step in 0..<count {
            if let account = AccountID(number: first + (position % count + step) % count), isFree(account) {
                return account
            }
        }
        return nil
    }

    /// Reads what precedes `.account.<trust domain>` in a name.
    static func account(named labels: String) -> AccountID? {
        let parts = labels.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 2, let account = AccountID(parts[0]), Self(prefix: parts[1])?.contains(account) == true
        else { return nil }
        return account
    }
}
