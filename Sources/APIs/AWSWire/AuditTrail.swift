import EventModel
import SansIO

/// Keeps the lines of an ``AuditTrail``, such as in a file.
public protocol AuditLog: AnyObject {
    /// Writes a line. The completion runs once on the shard: when the line is written, or when it is given up.
    func write(_ line: [UInt8], completion: (() -> Void)?)
}

/// Records who has changed what, and who was refused what (docs/reference/audit-log.md). It belongs to the shard.
public final class AuditTrail {
    /// Puts the records to the default buses of their accounts; nil to put none.
    package var announcer: ((JSONObject, AuditRecord, AccountID) -> Void)?

    private let log: any AuditLog
    /// The time of the shard.
    public let clock: any ClockPort
    private var generator: SeededGenerator
    /// Callers that have proven who they are have a gate of their own, so that nobody else can push their records out.
    private var known = RefusalGate()
    private var unknown = RefusalGate()

    /// Creates a trail.
    ///
    /// - Parameters:
    ///   - log: keeps the records.
    ///   - clock: the time of the shard.
    ///   - seed: seeds the ids of the records.
    public init(log: any AuditLog, clock: any ClockPort, seed: UInt64) {
        self.log = log
        self.clock = clock
        generator = SeededGenerator(seed: seed)
    }

    /// Keeps a record. The completion runs when it is in the file.
    public func keep(_ record: AuditRecord, completion: (() -> Void)? = nil) {
        var record = record
        record.id = EventID.make(using: &generator)
        var json = record.json
        // The records for two accounts share an id, by which CloudTrail tells that they are about one call.
        // A refused call must not reach the bus of somebody else.
        let affected = record.error == nil ? record.owner : nil
        let isShared = record.hasEvent && affected != nil
        if isShared { json["sharedEventID"] = .string(EventID.make(using: &generator)) }
        log.write(JSONValue.object(json).bytes + [0x0A], completion: completion)
        guard record.hasEvent, let recipient = record.recipient, let announcer else { return }
        announcer(json, record, recipient)
        guard let owner = affected else { return }
        if var identity = json["userIdentity"]?.object {
            identity["accessKeyId"] = nil
            json["userIdentity"] = .object(identity)
        }
        json["eventID"] = .string(EventID.make(using: &generator))
        json["recipientAccountId"] = .string(owner.description)
        announcer(json, record, owner)
    }

    /// Keeps the record of a refusal, or counts it if there were many that are alike.
    ///
    /// - Parameters:
    ///   - kind: tells which refusals are alike.
    ///   - isKnown: whether the caller has proven who it is.
    ///   - record: makes the record.
    func refuse(_ kind: RefusalGate.Kind, isKnown: Bool, _ record: () -> AuditRecord) {
        if known.isEmpty, unknown.isEmpty {
            _ = clock.schedule(after: RefusalGate.period, for: .node) { [weak self] in self?.closeGates() }
        }
        if let record = isKnown ? known.take(kind, record) : unknown.take(kind, record) { keep(record) }
    }

    /// Keeps the record of a request that the admin API has refused, or counts it if its caller has had many.
    public func keepAdminRefusal(_ record: AuditRecord) {
        let caller = record.adminUser ?? record.address
        let kind = RefusalGate.Kind(who: caller, what: record.source, code: record.error?.code ?? "")
        refuse(kind, isKnown: record.adminUser != nil) { record }
    }

    /// Records how many refusals were only counted.
    public func closeGates() {
        for record in known.close() + unknown.close() { keep(record) }
    }
}
