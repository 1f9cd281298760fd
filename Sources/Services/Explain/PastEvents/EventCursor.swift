import Router
import SansIO
import StorePorts

/// Where a list of past events goes on.
package struct EventCursor: Equatable {
    /// How far the blocks of one node are read.
    struct Position: Equatable {
        /// The blocks before this place are left.
        var end: UInt64
        /// Unless it is 0, the last of them has only its facts before this one left.
        var ordinal: Int = 0
    }

    /// How far the letters are read, which follow the history.
    struct LetterPosition: Equatable {
        /// The fingerprint of the queue's ARN. Queues are read in that order.
        var queue: UInt64 = 0
        var after: MessageKey = MessageKey(major: 0, minor: 0)
    }

    var positions: [UInt32: Position] = [:]
    var letters: LetterPosition?

    package init() {}

    /// The checksum only detects mistakes. A token grants nothing, because each call is authorized by itself.
    package func token(for search: UInt64) -> String {
        let start: [UInt64] = letters.map { [1, $0.queue, $0.after.major, $0.after.minor] } ?? [0]
        let nodes: [UInt64] = positions.sorted { $0.key < $1.key }
            .flatMap { [UInt64($0.key), $0.value.end, UInt64($0.value.ordinal)] }
        let text: String = (start + nodes).map { String($0, radix: 36) }.joined(separator: "_")
        return "\(text)_\(String(Fingerprint.of(text.utf8, after: search), radix: 36))"
    }

    /// Nil unless ``token(for:)`` returns this text for the same search.
    package init?(token: String, for search: UInt64) {
        let numbers: [UInt64] = token.split(separator: "_").dropLast().compactMap { UInt64($0, radix: 36) }
        let hasLetters: Bool = numbers.first == 1 && numbers.count >= 4
        if hasLetters {
            letters = LetterPosition(queue: numbers[1], after: MessageKey(major: numbers[2], minor: numbers[3]))
        }
        for index in stride(from: hasLetters ? 4 : 1, to: numbers.count - 2, by: 3) {
            let position = Position(end: numbers[index + 1], ordinal: Int(clamping: numbers[index + 2]))
            positions[UInt32(clamping: numbers[index])] = position
        }
        guard self.token(for: search) == token else { return nil }
    }
}
