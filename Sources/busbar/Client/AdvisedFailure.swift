/// A cause, followed by its remedies.
struct AdvisedFailure: MultilineError, CustomStringConvertible {
    let lines: [String]

    init(_ lines: String...) { self.lines = lines }

    init(lines: [String]) { self.lines = lines }

    var description: String { lines.joined(separator: " ") }
}
