import EventModel
import SansIO

/// Why and since when an operator has suspended an account.
package struct Suspension: Equatable, Sendable {
    package static let maximumReasonBytes: Int = 256

    /// Only the account itself and operators see it.
    package let reason: String
    /// By the wall clock.
    package let since: Timestamp

    package init(reason: String, since: Timestamp) {
        self.reason = reason
        self.since = since
    }

    /// A reason is one line of text that every wire protocol can carry.
    package static func isValid(reason: String) -> Bool {
        reason.utf8.count <= maximumReasonBytes && reason.utf8.contains { $0 != UInt8(ascii: " ") }
            && !reason.unicodeScalars.contains { scalar in
                scalar.properties.generalCategory == .control || scalar.properties.isNoncharacterCodePoint
            }
    }
}

/// Why an account cannot be suspended or resumed.
package enum SuspensionFault: Error, Equatable, CustomStringConvertible {
    case invalidReason
    case notHosted(AccountID)
    case moving(AccountID)
    case store(String)

    package var description: String {
        switch self {
        case .invalidReason: "a reason is one line of text with 1 to \(Suspension.maximumReasonBytes) bytes"
        case .notHosted(let account): "this cell does not host account \(account)"
        case .moving(let account): "account \(account) is moving between cells; try again when it has moved"
        case .store(let text): text
        }
    }
}
