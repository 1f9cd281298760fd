import EventPattern
import SansIO

/// Compares words that may have a typing mistake.
enum Spelling {
    /// Whether the event has a value that is nearly one of those that the pattern asks for.
    static func isMistake(_ failure: PatternExplanation.Failure) -> Bool {
        failure.values.prefix(4).contains { value in
            failure.alternatives.prefix(50).contains { $0.hasPrefix("\"") && isNear($0, value) }
        }
    }

    /// By how many letters the nearest such value differs; nil if there is none.
    static func wrongLetters(in failure: PatternExplanation.Failure) -> Int? {
        failure.values.prefix(4).flatMap { (value: String) -> [Int] in
            failure.alternatives.prefix(50).filter { $0.hasPrefix("\"") && isNear($0, value) }
                .map { distance($0.lowercased(), value.lowercased()) }
        }.min()
    }

    /// The most work of ``wrongLetters(in:)``.
    static func steps(for failure: PatternExplanation.Failure) -> Int {
        let letters: (ArraySlice<String>) -> Int = { texts in texts.reduce(0) { $0 + min($1.utf8.count, 65) } }
        return 4 * letters(failure.values.prefix(4)) * letters(failure.alternatives.prefix(50))
    }

    static func isNear(_ left: String, _ right: String) -> Bool {
        let longer = max(left.utf8.count, right.utf8.count)
        return TextKey(left) != TextKey(right) && longer <= 64
            && (left.lowercased() == right.lowercased() || distance(left, right) * 4 <= longer)
    }

    /// How many letters must be added, removed or replaced to get from one text to the other.
    static func distance(_ left: String, _ right: String) -> Int {
        let (left, right) = (Array(left.utf8.prefix(65)), Array(right.utf8.prefix(65)))
        var row = Array(0...right.count)
        for (index, letter) in left.enumerated() {
            var corner = row[0]
            row[0] = index + 1
            for (place, other) in right.enumerated() {
                let cost = letter == other ? corner : 1 + min(corner, row[place], row[place + 1])
                corner = row[place + 1]
                row[place + 1] = cost
            }
        }
        return row[right.count]
    }
}
