import EventModel
import Foundation
import InputFiles

/// Cuts a text into batches of whole lines.
struct LineBatches {
    struct Batch: Equatable {
        /// The number of the first line in the text, from 1 on.
        var firstLine: Int
        var bytes: [UInt8]
    }

    private var rest: [UInt8] = []
    private var line = 1
    /// What is not decoded yet. In UTF-16, it always begins with the byte-order mark.
    private var undecoded: [UInt8] = []
    private var isPlain: Bool = false
    /// How much of a text to read at a time.
    static let bytes = 256 << 10

    /// No data means that the text has ended.
    mutating func add(_ data: Data) throws {
        guard !isPlain else { return rest += data }
        undecoded += data
        guard undecoded.count > 2 || data.isEmpty else { return }
        isPlain = !InputText.isUTF16(undecoded)
        let end: Int = isPlain || data.isEmpty ? undecoded.count : endOfWholeCharacters
        do { rest += try InputText.utf8(Array(undecoded[..<end])) } catch {
            throw AdminClient.Failure(description: "The input cannot be read from line \(line) on: \(error).")
        }
        undecoded.removeSubrange((isPlain ? 0 : 2)..<end)
    }

    /// A piece of UTF-16 may end within a code unit, or behind the first half of a surrogate pair.
    private var endOfWholeCharacters: Int {
        let end: Int = undecoded.count & ~1
        let highByte: UInt8 = undecoded[undecoded[0] == 0xFE ? end - 2 : end - 1]
        return (0xD8...0xDB).contains(highByte) ? end - 2 : end
    }

    /// The lines that are complete; nil when there is none. The last line of a text may have no end.
    ///
    /// - Throws: an error that names a line longer than any event.
    mutating func next(isLast: Bool) throws -> Batch? {
        guard let end = isLast ? rest.indices.last : rest.lastIndex(of: 0x0A) else {
            guard rest.count <= 2 * Quotas.maximumEventBytes else {
                throw AdminClient.Failure(description: "Line \(line) is longer than any event.")
            }
            return nil
        }
        let batch = Batch(firstLine: line, bytes: Array(rest[...end]))
        line += batch.bytes.count { $0 == 0x0A }
        rest.removeFirst(end + 1)
        return batch
    }
}
