import EventModel
import SansIO
import StorePorts

/// The messages that one receive has taken from a pull queue, as long as they are neither deleted nor rows. It is stored with the position.
struct StoredReceipt: Equatable {
    /// Messages whose sequences in the log and in the store both rise by one.
    private struct Run: Equatable {
        let sequence: UInt64
        let ref: UInt64
        var count: UInt64
    }

    private static let longestRun: Int = 1 << 16

    let time: Timestamp
    let hiddenUntil: Timestamp
    /// The key of the target's revision, which is the second half of the messages' keys.
    let target: UInt64
    private var runs: [Run] = []
    /// The keys that the messages had in the cell from which their account has moved. They are not stored.
    private(set) var formerKeys: [MessageKey] = []

    init(time: Timestamp, hiddenUntil: Timestamp, target: UInt64) {
        self.time = time
        self.hiddenUntil = hiddenUntil
        self.target = target
    }

    var messages: [(key: MessageKey, sequence: UInt64)] {
        runs.flatMap { run in
            (0..<run.count).map { (MessageKey(major: run.ref &+ $0, minor: target), run.sequence &+ $0) }
        }
    }

    mutating func add(_ sequence: UInt64, ref: UInt64) {
        if let last = runs.last, last.sequence + last.count == sequence, last.ref + last.count == ref {
            runs[runs.count - 1].count += 1
        } else {
            runs.append(Run(sequence: sequence, ref: ref, count: 1))
        }
    }

    /// The receipt in the cell to which its account moves, with keys of that store.
    func moved(later offset: Duration, ref: () -> UInt64) -> StoredReceipt {
        var moved = StoredReceipt(time: time + offset, hiddenUntil: hiddenUntil + offset, target: 0)
        for (key, sequence) in messages {
            moved.add(sequence, ref: ref())
            moved.formerKeys.append(key)
        }
        return moved
    }

    /// The time, the timeout and the target, and then for each run its count and its differences from the run before.
    var stored: JSONValue {
        var numbers: [JSONValue] = [
            time.stored, .integer((hiddenUntil - time).milliseconds), .integer(Int(truncatingIfNeeded: target)),
        ]
        var last = Run(sequence: 0, ref: 0, count: 0)
        for run in runs {
            for number in [run.count, run.sequence &- last.sequence, run.ref &- last.ref] {
                numbers.append(.integer(Int(truncatingIfNeeded: number)))
            }
            last = run
        }
        return .array(numbers)
    }

    init?(stored: JSONValue) {
        guard let values = stored.array, case let numbers = values.compactMap({ $0.integer }),
            numbers.count == values.count,
            numbers.count >= 3, numbers.count.isMultiple(of: 3)
        else { return nil }
        self.init(
            time: Timestamp(milliseconds: Int64(numbers[0])),
            hiddenUntil: Timestamp(milliseconds: Int64(numbers[0] &+ numbers[1])),
            target: UInt64(truncatingIfNeeded: numbers[2])
        )
        var last = Run(sequence: 0, ref: 0, count: 0)
        for index in stride(from: 3, to: numbers.count, by: 3) {
            guard (1...Self.longestRun).contains(numbers[index]) else { return nil }
            last = Run(
                sequence: last.sequence &+ UInt64(truncatingIfNeeded: numbers[index + 1]),
                ref: last.ref &+ UInt64(truncatingIfNeeded: numbers[index + 2]),
                count: UInt64(numbers[index])
            )
            runs.append(last)
        }
    }
}
