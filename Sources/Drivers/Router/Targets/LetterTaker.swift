import Delivery

/// A target kind whose targets can have places of their own for the deliveries that are given up.
package protocol LetterTaker: TargetKind {
    /// Takes a letter in place of the target's dead-letter queue, and completes later or at once. A letter that is refused for good
    /// goes the usual way.
    ///
    /// - Returns: where the letter goes, as the history records it; nil if it is not taken, and `completion` is not called.
    func take(_ letter: DeadLetter, completion: @escaping (LetterRefusal?) -> Void) -> String?
}
