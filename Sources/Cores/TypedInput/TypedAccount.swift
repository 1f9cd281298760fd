import EventModel

/// An account as people type it.
package enum TypedAccount {
    private static let longestShown: Int = 64

    /// Reads twelve digits. A failure proposes the right spelling.
    package static func parse(_ text: String) throws(InputFailure) -> AccountID {
        if let account = AccountID(text) { return account }
        let shown: String = String(decoding: text.utf8.prefix(longestShown), as: UTF8.self)
        let fix: String = meant(by: text).map { ": write \($0)" } ?? ""
        throw InputFailure(description: "An account is twelve digits, not '\(shown)'\(fix).")
    }

    /// The account in a text with separators or white space, such as `4444-5555-6666` from AWS's console; nil for other texts.
    package static func meant(by text: String) -> AccountID? {
        guard text.utf8.count <= longestShown, AccountID(text) == nil else { return nil }
        let isSeparator: (Unicode.Scalar) -> Bool = { $0.properties.isWhitespace || "-_.,".unicodeScalars.contains($0) }
        return AccountID(String(text.unicodeScalars.filter { !isSeparator($0) }))
    }
}
