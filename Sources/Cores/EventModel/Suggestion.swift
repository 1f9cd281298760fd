/// Finds the word that was probably meant by a mistyped one.
public enum Suggestion {
    /// The candidate with the fewest edits, if they are at most a third of the word's length.
    public static func closest(to word: String, among candidates: [String]) -> String? {
        let lowercased: String = word.lowercased()
        let length: Int = lowercased.count
        let mostEdits: Int = max(1, word.count / 3)
        // An edit changes the length by at most one, so a long word is compared with no short candidate.
        let near: [String] = candidates.filter { abs($0.lowercased().count - length) <= mostEdits }
        let scored: [(Int, String)] = near.map { (distance(lowercased, $0.lowercased()), $0) }
        guard let best = scored.min(by: { ($0.0, $0.1) < ($1.0, $1.1) }) else { return nil }
        return best.0 <= mostEdits ? best.1 : nil
    }

    /// The number of edits that turn one text into the other: insertions, removals, replacements, and exchanges of neighbours
    /// (Damerau and Levenshtein).
    public static func distance(_ left: String, _ right: String) -> Int {
        let (source, target) = (Array(left), Array(right))
        var former: [Int] = []
        var last = Array(0...target.count)
        for (i, character) in source.enumerated() {
            var row = [i + 1]
            for (j, other) in target.enumerated() {
                var least = min(last[j] + (character == other ? 0 : 1), last[j + 1] + 1, row[j] + 1)
                if i > 0, j > 0, character == target[j - 1], source[i - 1] == other {
                    least = min(least, former[j - 1] + 1)
                }
                row.append(least)
            }
            (former, last) = (last, row)
        }
        return last[target.count]
    }
}
