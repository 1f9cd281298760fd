import EventModel
import Foundation
import TypedInput

/// Cuts a text into batches of whole lines.
struct LineBatches {
    struct Batch: Equatable {
        /// The number of the first line in the text, from 1 on.
        var firstLine: Int
        var bytes: [UInt8]
    }

    private var rest: [UInt8] = []
    private var line = 1
    private var converter: UTF8Converter = UTF8Converter()
    /// How much of a text to read at a time.
    static let bytes = 256 << 10

    /// No data means that the text has ended.
    mutating func add(_ data: Data) throws {
        do { rest += try converter.convert([UInt8](data), isLast: data.isEmpty) } catch {
            throw AdminClient.Failure(description: "The input cannot be read from line \(line) on: \(error).")
        }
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
