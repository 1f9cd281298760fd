import EventModel

/// The accounts that the name constraints of an edge CA permit.
package struct EdgeCoverage: Sendable {
    /// These accounts are reserved for edges.
    package let ranges: [AccountRange]
    /// The permitted DNS subtrees.
    private let subtrees: Set<String>
    private let suffix: String

    package init(subtrees: [String] = [], trustDomain: String = "") {
        let suffix = ".account.\(trustDomain)"
        (self.subtrees, self.suffix) = (Set(subtrees), suffix)
        ranges = subtrees.filter { $0.hasSuffix(suffix) }.compactMap {
            AccountRange(prefix: $0.dropLast(suffix.count).trimmingPrefix("."))
        }
    }

    /// The subtree that permits a range, an account or an organization; nil for any other text.
    package static func subtree(for text: String, trustDomain: String) -> String? {
        if let label = AccountRange(text)?.prefix ?? AccountID(text)?.description {
            return "\(label).account.\(trustDomain)"
        }
        let isOrganization = OrganizationScope.isCertifiable(text)
        return isOrganization ? OrganizationScope.name(of: text, trustDomain: trustDomain) : nil
    }

    package func permits(_ account: AccountID) -> Bool {
        permitsPlainName(of: account) || ranges.contains { $0.contains(account) }
    }

    /// The name of an account below its range; nil if it has none, or can have the plain name, which all releases understand.
    package func rangeName(of account: AccountID) -> String? {
        guard !permitsPlainName(of: account) else { return nil }
        return ranges.first { $0.contains(account) }.map { "\(account).\($0.prefix)\(suffix)" }
    }

    /// Why a core cell must not host an account; nil if it may.
    package func reservation(of account: AccountID) -> String? {
        ranges.first { $0.contains(account) }.map {
            "account \(account) is in the range \($0), which is reserved for edges because the edge CA can speak for it"
        }
    }

    private func permitsPlainName(of account: AccountID) -> Bool {
        !subtrees.isDisjoint(with: ["\(account)\(suffix)", suffix, String(suffix.dropFirst())])
    }
}

extension OrganizationScope {
    /// Whether a CA can be limited to an organization, and a cell be granted it.
    static func isCertifiable(_ id: String) -> Bool {
        id.hasPrefix("o-") && (3...34).contains(id.utf8.count)
            && id.dropFirst(2).allSatisfy { $0.isASCII && ($0.isLowercase || $0.isNumber) }
    }
}
