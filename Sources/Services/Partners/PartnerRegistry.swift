import EventModel

/// The accounts that the operator has registered as partners.
package struct PartnerRegistry: Equatable, Sendable {
    /// By the partner's name, `aws.partner/DOMAIN`.
    package var owners: [String: AccountID]

    package init(_ owners: [String: AccountID] = [:]) { self.owners = owners }

    /// Whether an account owns the domain in the name of a source.
    package func account(_ account: AccountID, owns source: String) -> Bool {
        owners[SourceName.partner(of: source)] == account
    }
}

/// The names of partner event sources: `aws.partner/DOMAIN/ANYTHING` (spec: control §4.11).
package enum SourceName {
    package static let prefix: String = "aws.partner/"
    package static let maximumLength: Int = 256

    /// Whether a text has the form of a name, whatever its length.
    package static func isWellFormed(_ text: String) -> Bool {
        let segments = text.split(separator: "/", omittingEmptySubsequences: false)
        return text.hasPrefix(prefix) && segments.count > 2 && segments.allSatisfy(isSegment)
    }

    /// Whether a text can stand between two slashes of a name.
    package static func isSegment(_ text: Substring) -> Bool {
        let isAllowed = { (byte: UInt8) -> Bool in
            switch Unicode.Scalar(byte) {
            case "a"..."z", "A"..."Z", "0"..."9", ".", "-", "_": true
            default: false
            }
        }
        return !text.isEmpty && text.utf8.allSatisfy(isAllowed)
    }

    /// The first two segments of a name.
    package static func partner(of name: String) -> String {
        name.split(separator: "/", maxSplits: 2).prefix(2).joined(separator: "/")
    }
}
