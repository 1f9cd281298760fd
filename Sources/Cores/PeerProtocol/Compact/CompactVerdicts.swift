import SansIO

/// The short form of a ``VerdictFrame`` without a message: its six bytes after the mark, then each run of equal verdicts as their number
/// and the bytes of one.
enum CompactVerdicts {
    private static let mark: [UInt8] = [UInt8(ascii: "V"), UInt8(ascii: "D")]
    private static let headBytes: Int = 6
    private static let maximumReasonBytes: Int = 1_024

    /// Throws for bytes that have no short form.
    static func shorten(_ frame: [UInt8]) throws(FrameError) -> [UInt8] {
        var reader = FrameReader(frame)
        _ = try reader.skip(mark.count)
        var short = Array(frame[try reader.skip(headBytes)])
        let count = Int(try reader.integer(UInt16.self))
        guard frame.starts(with: mark), count <= CompactFormat.maximumEntries else {
            throw FrameError(.notAFrame, "the bytes have no short form")
        }
        var runs: [(count: Int, verdict: Range<Int>)] = []
        for _ in 0..<count {
            let next = try verdict(&reader)
            if let last = runs.last, frame[last.verdict] == frame[next] {
                runs[runs.count - 1].count += 1
            } else {
                runs.append((1, next))
            }
        }
        guard frame[reader.position...] == [0, 0] else { throw FrameError(.malformed, "the verdicts have a message") }
        for run in runs {
            short.appendVarint(run.count)
            short.append(contentsOf: frame[run.verdict])
        }
        return short
    }

    /// The frame whose short form is the rest of a message.
    static func restore(_ reader: inout FrameReader, of message: [UInt8]) throws(FrameError) -> [UInt8] {
        var frame = mark
        frame.append(contentsOf: message[try reader.skip(headBytes)])
        var (count, verdicts): (Int, [UInt8]) = (0, [])
        while reader.remaining > 0 {
            let run = try reader.varint(upTo: CompactFormat.maximumEntries - count)
            let next = message[try verdict(&reader)]
            for _ in 0..<run { verdicts.append(contentsOf: next) }
            count += run
        }
        frame.appendInteger(UInt16(count))
        return frame + verdicts + [0, 0]
    }

    private static func verdict(_ reader: inout FrameReader) throws(FrameError) -> Range<Int> {
        let start = try reader.skip(5).lowerBound
        let count = Int(try reader.integer(UInt16.self))
        guard count <= maximumReasonBytes else { throw FrameError(.tooLarge, "a reason of \(count) bytes") }
        return start..<(try reader.skip(count)).upperBound
    }
}
