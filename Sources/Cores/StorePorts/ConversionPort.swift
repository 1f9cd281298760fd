import SansIO

/// What a store offers so that its existing data can be encrypted while it is in use. It belongs to the shard of the store.
package protocol ConversionPort: AnyObject {
    /// Moves waiting deliveries out of the present journal files, and deletes these files. Poll it until it returns true.
    func retireJournal() -> Bool
    /// Reads some of the values that are not encrypted. A scan to the end finds all that were written before it began.
    func plaintext(from cursor: ConversionCursor, completion: @escaping StoreCompletion<PlaintextPage>)
    /// Replaces the values that have not changed since they were read. Revisions, order and all sizes but those of archives stay.
    func replace(_ values: [PlaintextValue], with ciphertexts: [[UInt8]], completion: @escaping StoreCompletion<Void>)
    /// What a stored purge request is waiting for; nil once all members of the cell have carried it out.
    func obstacle(to purge: PurgeRequest) -> String?
}

/// A position in the scan for plaintext. Only the store interprets it.
package struct ConversionCursor: Sendable {
    package static let sections: Int = 6

    package var section: Int = 0
    /// The next row; empty at the start of a section.
    package var key: [UInt8] = []
    /// How many plaintext messages had been redriven when the section began.
    package var redriven: UInt64 = 0

    package init() {}
}

package struct PlaintextPage: Sendable {
    package var values: [PlaintextValue] = []
    /// Nil at the end.
    package var next: ConversionCursor?

    package init() {}
}

package struct PlaintextValue: Sendable {
    package var location: ValueLocation
    package var bytes: [UInt8]
    /// The row that contains it.
    package var row: ConversionCursor

    package init(_ bytes: [UInt8], at location: ValueLocation, row: ConversionCursor) {
        self.location = location
        self.bytes = bytes
        self.row = row
    }
}

/// Where a value is stored.
package enum ValueLocation: Equatable, Sendable {
    /// An event in the journal, with one of its targets.
    case intake(target: UInt64, acceptedAt: Timestamp)
    /// An event in a retry queue.
    case parked(DeliveryRef)
    /// The state of a parked delivery, which may quote the target's response.
    case retryState(DeliveryRef)
    case message(queue: UInt64, MessageKey)
    case configuration(String)
    /// Compressed events.
    case block(archive: UInt64, ArchiveCursor)

    package var place: StorePlace {
        switch self {
        case .intake(let target, _): .target(target)
        case .parked(let ref), .retryState(let ref): .target(ref.target)
        case .message(let queue, _): .queue(queue)
        case .configuration: .configuration
        case .block(let archive, _): .archive(archive)
        }
    }
}

/// Asks every member of a cell to rewrite or delete the files that may contain overwritten and deleted rows.
///
/// It is a configuration row, so it is replicated and survives a crash. The leader deletes it when all members have finished.
package struct PurgeRequest: Equatable, Sendable {
    package static let key: String = "encryption/purge"

    /// A store sequence, which distinguishes requests.
    package var number: UInt64
    /// False if only configuration rows, such as keys, must go.
    package var includesPayloads: Bool

    package init(number: UInt64, includesPayloads: Bool) {
        self.number = number
        self.includesPayloads = includesPayloads
    }

    package init?(_ bytes: [UInt8]) {
        var reader = ByteReader(bytes)
        guard let scope = reader.byte(), let number = reader.integer(UInt64.self) else { return nil }
        self.init(number: number, includesPayloads: scope != 0)
    }

    package var change: ConfigurationChange {
        var bytes: [UInt8] = [includesPayloads ? 1 : 0]
        bytes.appendInteger(number)
        return ConfigurationChange(key: Self.key, value: bytes)
    }
}
