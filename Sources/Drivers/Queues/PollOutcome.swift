/// What a mapping or a pipe did with a message, for the history.
public struct PollOutcome: Sendable, Equatable {
    package enum Result: String, Sendable {
        case succeeded, failed, filtered
    }

    package let result: Result
    /// The ARN of the mapping or the pipe.
    package let poller: String
    /// The code of the failure, or what the filter demands; may be empty.
    package let detail: String

    package init(_ result: Result, by poller: String, detail: String) {
        (self.result, self.poller, self.detail) = (result, poller, detail)
    }

    /// The form in the history and between cells.
    package var text: String { "\(result.rawValue) \(poller) \(detail)" }

    package init?(text: String) {
        let parts = text.split(separator: " ", maxSplits: 2, omittingEmptySubsequences: false).map(String.init)
        guard parts.count == 3, let result = Result(rawValue: parts[0]), text.utf8.count <= 4_096 else { return nil }
        self.init(result, by: parts[1], detail: parts[2])
    }
}
