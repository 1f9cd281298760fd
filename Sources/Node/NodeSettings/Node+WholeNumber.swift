import Yams

extension Node {
    /// The number of a scalar, also in YAML 1.1's base 60; nil if it is none, or too large. Yams's own `int` traps on such an overflow.
    var wholeNumber: Int? {
        guard let text = scalar?.string, text.contains(":") else { return int }
        let digits: [Substring] = text.split(separator: ":", omittingEmptySubsequences: false)
        // With these bounds, no product exceeds 2^62.
        return digits.count <= 5 && digits.allSatisfy { $0.utf8.count <= 9 } ? int : nil
    }
}
