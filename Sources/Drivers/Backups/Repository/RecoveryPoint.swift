import EventModel
import SansIO

/// A state of a store: a place in a stream of changes.
package struct RecoveryPoint: Equatable, Sendable {
    package var incarnation: Incarnation
    package var stream: UInt64
    /// The state has all changes up to this one.
    package var index: UInt64
    /// When the state was current.
    package var time: Timestamp

    package init(incarnation: Incarnation, stream: UInt64, index: UInt64, time: Timestamp) {
        (self.incarnation, self.stream, self.index, self.time) = (incarnation, stream, index, time)
    }
}

extension RecoveryPoint {
    /// One word, for files that have to remember the point.
    package var text: String { ObjectName.text([incarnation.epoch, incarnation.id, stream, index, time.field]) }

    package init?(text: String) {
        guard let fields = ObjectName.fields(of: text, in: "", count: 5), let time = Timestamp(field: fields[4])
        else { return nil }
        let incarnation = Incarnation(epoch: fields[0], id: fields[1])
        self.init(incarnation: incarnation, stream: fields[2], index: fields[3], time: time)
    }
}

/// An entry of a stream, in the format of a cell's log.
package struct StoredChange: Equatable, Sendable {
    package var index: UInt64
    package var bytes: [UInt8]

    package init(index: UInt64, bytes: [UInt8]) { (self.index, self.bytes) = (index, bytes) }
}

/// An object that a restore needs and cannot use.
package struct RepositoryDamage: Error, Equatable, CustomStringConvertible {
    package enum Fault: Equatable, Sendable {
        case missing
        case truncated
        case altered
        case unknownFormat(UInt8)
        /// It is sealed with a generation of the backup key that the reader lacks.
        case unknownKey
        /// It has moved to a storage class from which it must be retrieved first.
        case archived
        /// No object has these changes, although a later object proves that they were made.
        case missingChanges(ClosedRange<UInt64>)
        /// The changes in the object belong to a stream without a checkpoint.
        case missingCheckpoint
        /// The checkpoint is intact, and its changes reach a later time than those of a newer one.
        case displaced(by: String, reaching: Timestamp)
    }

    /// The name in the bucket. For missing changes, it is the prefix of their stream.
    package var object: String
    package var fault: Fault
    /// The last time that can be restored without the object; nil if there is none, or if the call did not look for one.
    package var lastRestorable: Timestamp?

    package init(_ object: String, _ fault: Fault, lastRestorable: Timestamp? = nil) {
        (self.object, self.fault, self.lastRestorable) = (object, fault, lastRestorable)
    }

    package var description: String {
        let finding: String =
            switch fault {
            case .missing: "\(object) is missing"
            case .truncated: "\(object) is truncated"
            case .altered: "\(object) is altered"
            case .unknownFormat(let format): "\(object) is altered, or has format \(format) and needs a later version"
            case .unknownKey:
                "\(object) is altered, or was written after the recovery kit was replaced and needs the new one"
            case .archived:
                "\(object) is archived: retrieve the backup's objects, as with `aws s3api restore-object`, and try again"
            case .missingChanges(let range):
                "\(object)\(Hexadecimal.text(range.upperBound))-* is missing: no object has the changes "
                    + "\(range.lowerBound) to \(range.upperBound)"
            case .missingCheckpoint: "the checkpoint for \(object) is missing, or its upload has not finished"
            case .displaced(let newer, let time):
                "a second copy of the store has written to this URL, or a clock was set back: \(object) leads to "
                    + "\(CivilTime(time).iso8601), but \(newer), which ends earlier, has displaced it"
            }
        guard let lastRestorable else { return finding }
        return "\(finding); the last time that can be restored without it is \(CivilTime(lastRestorable).iso8601)"
    }
}

/// Why a repository cannot be used as asked, although no object is damaged.
package struct RepositoryFailure: Error, Equatable, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }
}

extension RecoveryPoint {
    /// Takes the time of an object. Later changes with a much earlier time show that a clock was ahead, and its time would claim too much.
    mutating func advance(to next: Timestamp, isAfterChanges: Bool) {
        if next > time || isAfterChanges && time - next > .seconds(2) { time = next }
    }
}
