/// A warning about something that is valid, but probably does not do what its author wants. It never refuses anything.
package struct Advice: Equatable, Sendable, CustomStringConvertible {
    /// The most warnings about one document or one change.
    package static let maximumCount: Int = 20
    /// Documents that are nested more deeply get no advice.
    static let maximumDepth: Int = 64
    private static let maximumShownBytes: Int = 100

    /// The line in the author's text.
    package let line: Int
    package var text: String

    package init(line: Int, _ text: String) {
        self.line = line
        self.text = text
    }

    package var description: String { "line \(line): \(text)" }

    /// The beginning of a long text.
    package static func shown(_ text: String) -> String {
        guard text.utf8.count > maximumShownBytes else { return text }
        return String(decoding: text.utf8.prefix(maximumShownBytes), as: UTF8.self) + "..."
    }
}

extension [Advice] {
    /// Adds a warning unless it is there already, or there are enough.
    package mutating func add(_ advice: Advice) {
        if count < Advice.maximumCount, !contains(advice) { append(advice) }
    }
}
