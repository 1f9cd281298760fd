import EventModel
import SansIO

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
        // Indices of bytes are much cheaper than those of a string.
        let path = Array(target.utf8).dropFirst(Self.prefix.utf8.count).prefix { $0 != UInt8(ascii: "?") }
        let parts = path.split(separator: UInt8(ascii: "/"), maxSplits: 3)
        func text(_ index: Int) -> String { String(decoding: parts[index], as: UTF8.self) }
        guard parts.count == 3, let account = AccountID(text(0)) else { return nil }
        self.init(account: account, region: text(1), name: text(2))
    }

    /// Whether a request target is meant for a source, even if it is malformed.
    package static func covers(_ target: String) -> Bool { target.hasBytePrefix(prefix) }

    package var description: String { "\(Self.prefix)\(account)/\(region)/\(name)" }
}
