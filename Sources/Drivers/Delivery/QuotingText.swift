import SansIO

/// Text that may quote a payload, such as the error of a target (decision 70).
///
/// It becomes a `String` through a `PayloadViewer`, as ``withoutQuotes``, or at an ``Exit``.
public struct QuotingText: Sendable, Equatable {
    /// Why code takes the whole text without a viewer. A repository test lists every use.
    package enum Exit {
        /// A viewer has decided that its reader may see the payload.
        case viewer
        /// It is stored with the payload, and under the same key.
        case besidePayload
        /// It goes to the history or a tenant's log, and was sealed if the payload has a tenant's key. Not for the node's log.
        case record
        /// It returns to whoever supplied the payload.
        case sender
        /// It comes from a request that had no payload.
        case noPayload
        /// It is compared, and not passed on.
        case comparison
    }

    /// What keeps a reader from the payload.
    package enum Protection: String {
        case key = "data under a KMS key"
        case policy = "a field that a policy hides"
        case unknown = "an event"
    }

    private var text: String
    /// The error code, or another name, that stands for the text while it is hidden; nil if it quotes nothing.
    private var code: String?

    package init(_ text: String, code: String) {
        self.text = CombiningMarks.limited(text)
        self.code = code
    }

    /// Text that is known to quote nothing. Everybody may read it.
    package init(plain text: String) {
        self.text = CombiningMarks.limited(text)
        code = nil
    }

    package var mayQuote: Bool { code != nil }

    /// What everybody may read.
    package var withoutQuotes: String { hidden(by: .unknown) }

    /// The text for places that a tenant's key does not cover. No viewer gets the quotes back.
    package var sealed: QuotingText { QuotingText(plain: hidden(by: .key)) }

    /// What remains for a reader who may not see the payload: the code or an HTTP status.
    package func hidden(by protection: Protection) -> String {
        guard let code else { return text }
        let subject: String = status.map { "The response with status \($0)" } ?? "The text of \(code)"
        return "\(subject) is hidden, because it may quote \(protection.rawValue)."
    }

    /// The HTTP status that a webhook, the URL of a function or an external service has responded with.
    private var status: Int? {
        let words: [String] = text.utf8.prefix(512).split(separator: UInt8(ascii: " "), maxSplits: 5).map {
            String(decoding: $0.prefix(16), as: UTF8.self)
        }
        let rest: [String] = Array(words.dropFirst(words.first?.hasPrefix("HTTP.") == true ? 2 : 1))
        if rest.count > 3, rest.starts(with: ["responded", "with", "status"]) { return Int(rest[3].prefix(3)) }
        // The error of a service ends with `(Service: NAME; Status Code: 400; Error Code: CODE)`.
        let (ending, label) = (Array(text.utf8.suffix(512)), Array("; Status Code: ".utf8))
        guard ending.last == UInt8(ascii: ")"), let place: Range<Int> = ending.ranges(of: label).last else {
            return nil
        }
        return Int(String(decoding: ending[place.upperBound...].prefix(3), as: UTF8.self))
    }

    package func exposed(for exit: Exit) -> String { text }

    /// The same text under another error code.
    func named(_ code: String) -> QuotingText { mayQuote ? QuotingText(text, code: code) : self }

    package func prefixed(by opening: String) -> QuotingText {
        var result: QuotingText = self
        result.text = opening + text
        return result
    }

    /// The text, or its beginning and `...` if it is longer.
    package func truncated(toBytes limit: Int) -> QuotingText {
        precondition(limit >= 8, "a cut character and the dots must fit")
        guard text.utf8.count > limit else { return self }
        var result: QuotingText = self
        result.text = String(decoding: text.utf8.prefix(limit - 8), as: UTF8.self) + "..."
        return result
    }
}

extension QuotingText: CustomStringConvertible, CustomReflectable {
    /// The text without quotes, for the description of a value that contains it.
    public var description: String { withoutQuotes }

    /// A mirror without the text.
    public var customMirror: Mirror { Mirror(self, children: []) }
}

extension DefaultStringInterpolation {
    /// Warnings are errors, so this stops the build. The compiler would skip an unavailable overload.
    @available(*, deprecated, message: "The text may quote a payload. Use a PayloadViewer, or withoutQuotes.")
    package mutating func appendInterpolation(_ text: QuotingText) { appendLiteral(text.withoutQuotes) }
}
