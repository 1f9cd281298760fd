/// Writing a scope as the DNS names of a certificate.
///
/// Many accounts are packed into names `LABEL[.LABEL...].packed.account.<trust domain>`, which take a quarter of the space. A label
/// has up to seven accounts, each as eight digits of base 32 (`0-9a-v`). The names are below `account.<trust domain>` and below no
/// single account, so a CA that is constrained to some accounts cannot issue them. Version 0.2.0 ignores them.
extension AccountScope {
    /// Up to this many accounts get a name each, which all releases understand.
    package static let mostUnpackedAccounts: Int = 100
    /// The most bytes that the names of a scope may take. With them, a chain fits into gossip and into a TLS session ticket.
    package static let maximumNameBytes: Int = 56_000

    private static let packedLabel: String = ".packed"
    private static let digits: Int = 8
    private static let accountsPerLabel: Int = 7
    private static let longestName: Int = 253

    /// The DNS names from which ``init(_:trustDomain:)`` reads this scope.
    package func dnsNames(trustDomain: String) -> [String] {
        let suffix = ".account.\(trustDomain)"
        let named =
            accounts.count <= Self.mostUnpackedAccounts
            ? accounts.map { "\($0)\(suffix)" } : Self.pack(accounts, suffix: Self.packedLabel + suffix)
        let places = organizations.paths.map { $0.split(separator: "/").reversed().joined(separator: ".") }
        return (isEverything ? ["*\(suffix)"] : []) + named
            + ((organizations.isEverything ? ["*"] : []) + places).map {
                OrganizationScope.name(of: $0, trustDomain: trustDomain)
            }
    }

    /// Whether ``dnsNames(trustDomain:)`` stay within ``maximumNameBytes``, each with its tag and length in DER.
    package func fitsCertificate(trustDomain: String) -> Bool {
        dnsNames(trustDomain: trustDomain).reduce(0) { $0 + $1.utf8.count + 3 } <= Self.maximumNameBytes
    }

    private static func pack(_ accounts: [AccountID], suffix: String) -> [String] {
        let labelsPerName = max(1, (longestName + 1 - suffix.utf8.count) / (digits * accountsPerLabel + 1))
        let texts = accounts.map { account in
            let text = String(account.number, radix: 32)
            return String(repeating: "0", count: digits - text.utf8.count) + text
        }
        func join(_ parts: [String], by count: Int, separator: String) -> [String] {
            stride(from: 0, to: parts.count, by: count).map {
                parts[$0..<min($0 + count, parts.count)].joined(separator: separator)
            }
        }
        let labels = join(texts, by: accountsPerLabel, separator: "")
        return join(labels, by: labelsPerName, separator: ".").map { $0 + suffix }
    }

    /// Reads what precedes `.account.<trust domain>` in a name in lower case. A malformed name has no accounts.
    static func unpack(_ prefix: String) -> [AccountID] {
        guard prefix.hasSuffix(packedLabel) else { return [] }
        var accounts: [AccountID] = []
        let labels = Array(prefix.utf8.dropLast(packedLabel.utf8.count))
        for label in labels.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false) {
            guard !label.isEmpty, label.count.isMultiple(of: digits) else { return [] }
            for start in stride(from: label.startIndex, to: label.endIndex, by: digits) {
                guard let account = account(label[start..<start + digits]) else { return [] }
                accounts.append(account)
            }
        }
        return accounts
    }

    private static func account(_ text: ArraySlice<UInt8>) -> AccountID? {
        var number: UInt64 = 0
        for byte in text {
            switch byte {
            case UInt8(ascii: "0")...UInt8(ascii: "9"): number = number << 5 | UInt64(byte - UInt8(ascii: "0"))
            case UInt8(ascii: "a")...UInt8(ascii: "v"): number = number << 5 | UInt64(byte - UInt8(ascii: "a") + 10)
            default: return nil
            }
        }
        return AccountID(number: number)
    }
}
