/// Why a recovery cannot go on, in several lines.
package struct RecoveryObstacles: Error, CustomStringConvertible {
    package let entries: [String]

    package init(_ title: String, _ reasons: [String], advice: [String] = []) {
        entries = [title] + reasons.map { "  - \($0)" } + advice
    }

    package var description: String { entries.joined(separator: "\n") }
}
