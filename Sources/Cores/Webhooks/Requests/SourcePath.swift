import EventModel

/// The path of a source's URL: `/sources/ACCOUNT/REGION/NAME`. It names no cell, so it survives a move of the account.
package struct SourcePath: Equatable, CustomStringConvertible {
    package let account: AccountID
    package let region: String
    package let name: String

    private static let prefix: String = "/sources/"

    package init(account: AccountID, region: String, name: String) {
        self.account = account
        self.region = region
        self.name = name
    }

    /// Parses a request target, ignoring its query and a trailing slash.
    package init?(_ target: String) {
        guard Self.covers(target) else { return nil }
        let path = target.utf8.dropFirst(Self.prefix.utf8.count).prefix { $0 != UInt8(ascii: "?") }
        let parts = path.split(separator: UInt8(ascii: "/"), maxSplits: 3)
        guard parts.count == 3, let account = AccountID(Substring(parts[0])) else { return nil }
        self.init(account: account, region: String(Substring(parts[1])), name: String(Substring(parts[2])))
    }

    /// Whether a request target is meant for a source, even if it is malformed.
    package static func covers(_ target: String) -> Bool { target.utf8.starts(with: prefix.utf8) }

    package var description: String { "\(Self.prefix)\(account)/\(region)/\(name)" }
}
