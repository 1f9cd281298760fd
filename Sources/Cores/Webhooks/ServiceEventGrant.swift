import EventModel

/// The operator's permission for webhook sources to deliver events with `aws.*` sources.
package struct ServiceEventGrant: Equatable, Sendable {
    private let account: AccountID?
    private let name: String?
    private let sources: [String]

    /// Without an account, the grant is for all accounts; without a name, for all their webhook sources.
    package init(account: AccountID?, name: String?, sources: [String]) {
        self.account = account
        self.name = name
        self.sources = sources
    }

    package static func isNeeded(for source: String) -> Bool { source.utf8.starts(with: "aws.".utf8) }

    /// Whether a source is that of a service. Wildcards, the sources of partners and that of Busbar's own notices are not.
    package static func canGrant(_ source: String) -> Bool {
        isNeeded(for: source) && source != "aws." && source != "aws.busbar"
            && source.utf8.allSatisfy { $0.isLowercaseNameByte || $0 == UInt8(ascii: ".") }
    }

    package func allows(_ source: String, account: AccountID, name: String) -> Bool {
        (self.account ?? account) == account && (self.name ?? name) == name && sources.contains(source)
    }
}
