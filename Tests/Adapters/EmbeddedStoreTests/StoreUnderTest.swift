import MemoryPorts
import SansIO

@testable import EmbeddedStore
@testable import StorePorts

/// The stores that the shared tests run on.
enum StoreKind: String, CaseIterable, Sendable {
    case embedded
    case memory
}

/// One store with its shard, opened again at will, with every operation as a plain call.
final class StoreUnderTest {
    let kind: StoreKind
    let directory: TestDirectory
    let shard = TestShard()
    private(set) var store: any StorePort
    private let files: FileOperations
    private let changes: (any ChangeLog)?
    private let change: (inout EmbeddedStoreConfiguration) -> Void

    init(
        _ kind: StoreKind = .embedded,
        directory: TestDirectory = TestDirectory(),
        files: FileOperations = .system,
        changes: (any ChangeLog)? = nil,
        change: @escaping (inout EmbeddedStoreConfiguration) -> Void = { _ in }
    ) throws {
        self.kind = kind
        self.directory = directory
        self.files = files
        self.changes = changes
        self.change = change
        store = try Self.make(kind, directory, files, changes, shard, change)
    }

    /// The store ends before its directory goes, or it would write there meanwhile.
    deinit {
        store = MemoryStore { _ in }
    }

    private static func make(
        _ kind: StoreKind,
        _ directory: TestDirectory,
        _ files: FileOperations,
        _ changes: (any ChangeLog)?,
        _ shard: TestShard,
        _ change: (inout EmbeddedStoreConfiguration) -> Void
    ) throws -> any StorePort {
        switch kind {
        case .embedded:
            var configuration = EmbeddedStoreConfiguration.small(directory.path)
            change(&configuration)
            return try EmbeddedStore.open(
                configuration: configuration,
                changes: changes,
                files: files,
                executor: shard.executor
            )
        case .memory:
            return MemoryStore { action in
                let turn = Turn(action)
                shard.executor { turn.action() }
            }
        }
    }

    var embedded: EmbeddedStore? { store as? EmbeddedStore }

    /// Closes in an orderly way and opens again.
    func reopen() throws {
        close()
        if let memory = store as? MemoryStore {
            memory.reopen()
        } else {
            store = try Self.make(kind, directory, files, changes, shard, change)
        }
    }

    /// Lets go of the store without closing it.
    func crash(reopeningWith other: FileOperations? = nil) throws -> StoreUnderTest {
        let left = try directory.copy()
        return try StoreUnderTest(kind, directory: left, files: other ?? files, change: change)
    }

    /// Lets go of the store without closing it, and keeps the directory.
    func abandon() {
        store = MemoryStore { _ in }
    }

    func close() {
        var isClosed = false
        store.close { isClosed = true }
        shard.run { isClosed }
    }

    /// Whether the store ceases to be full while nothing is appended.
    func becomesRoomy() -> Bool {
        let deadline = hangDeadline()
        while store.statistics.isFull, monotonicNanoseconds() < deadline { _ = try? due(1, now: 0) }
        return !store.statistics.isFull
    }

    /// Whether the store comes to take appends while nothing is appended. A store that says that it is full has no
    /// turn of its own before it is asked something.
    func comesToTakeAppends() -> Bool {
        guard let embedded else { return true }
        let deadline = hangDeadline()
        while !embedded.takesAppends, monotonicNanoseconds() < deadline { _ = try? backlogs() }
        return embedded.takesAppends
    }

    func append(_ records: [IntakeRecord], settling: [DeliveryRef] = []) throws -> [UInt64] {
        try shard.wait { store.append(records, settling: settling, completion: $0) }
    }

    func recover() throws -> (records: [RecoveredRecord], reports: [String]) {
        var records: [RecoveredRecord] = []
        let reports = try shard.wait { store.recover(visit: { records += $0 }, completion: $0) }
        return (records, reports)
    }

    func park(_ deliveries: [ParkedDelivery]) throws {
        try shard.wait { store.park(deliveries, completion: $0) }
    }

    func due(
        _ target: UInt64,
        from: Int64? = nil,
        now: Int64,
        limit: Int = 100,
        bytes: UInt64 = .max
    ) throws -> [ParkedDelivery] {
        try shard.wait {
            let from = from.map { Timestamp.at($0) }
            store.due(
                target: target,
                from: from,
                now: .at(now),
                limit: limit,
                within: .node(bytes: Int(clamping: bytes)),
                completion: $0
            )
        }
    }

    func nextDue(_ target: UInt64) throws -> Timestamp? {
        try shard.wait { store.nextDue(target: target, completion: $0) }
    }

    func backlogs() throws -> [TargetBacklog] {
        try shard.wait { store.backlogTargets(completion: $0) }
    }

    func reschedule(_ changes: [Reschedule]) throws {
        try shard.wait { store.reschedule(changes, completion: $0) }
    }

    func oldest(
        _ target: UInt64,
        after: UInt64? = nil,
        before: Int64,
        limit: Int = 100,
        bytes: UInt64 = .max
    ) throws -> [ParkedDelivery] {
        try shard.wait {
            store.oldest(
                target: target,
                after: after,
                acceptedBefore: .at(before),
                limit: limit,
                within: .node(bytes: Int(clamping: bytes)),
                completion: $0
            )
        }
    }

    func expire(_ target: UInt64, before: Int64) throws -> BacklogSize {
        try shard.wait { store.expire(target: target, acceptedBefore: .at(before), completion: $0) }
    }

    func drop(_ target: UInt64) throws -> UInt64 {
        try shard.wait { store.dropTarget(target, completion: $0) }
    }

    @discardableResult
    func send(_ send: QueueSend) throws -> [RepeatedMessage] {
        try shard.wait { store.send(send, completion: $0) }
    }

    func receive(
        _ queue: UInt64,
        now: Int64,
        limit: Int = 10,
        hiddenUntil: Int64,
        redrive: QueueRedrive? = nil
    ) throws -> QueueReceipt {
        try shard.wait {
            store.receive(
                queue: queue,
                now: .at(now),
                limit: limit,
                hiddenUntil: .at(hiddenUntil),
                redrive: redrive,
                within: .nodeWithoutLimit,
                completion: $0
            )
        }
    }

    func messages(
        _ queue: UInt64,
        after: MessageKey? = nil,
        limit: Int = 100,
        bytes: UInt64 = .max
    ) throws -> [QueueMessage] {
        try shard.wait {
            store.messages(
                queue: queue,
                after: after,
                limit: limit,
                within: .node(bytes: Int(clamping: bytes)),
                completion: $0
            )
        }
    }

    func remembered(
        _ queue: UInt64,
        since: Int64,
        after: RememberedMessage? = nil,
        limit: Int = 100
    ) throws -> [RememberedMessage] {
        try shard.wait {
            store.remembered(
                queue: queue,
                since: .at(since),
                after: after,
                limit: limit,
                within: .nodeWithoutLimit,
                completion: $0
            )
        }
    }

    func remember(_ messages: [RememberedMessage], in queue: UInt64) throws {
        try shard.wait { store.remember(messages, queue: queue, completion: $0) }
    }

    func delete(_ queue: UInt64, _ keys: [MessageKey]) throws -> [Bool] {
        try shard.wait { store.delete(queue: queue, keys: keys, completion: $0) }
    }

    func delete(
        _ queue: UInt64,
        _ messages: [MessageDeletion],
        now: Int64
    ) throws -> [MessageDeletion.Outcome] {
        try shard.wait { store.delete(queue: queue, messages, now: .at(now), completion: $0) }
    }

    func changeVisibility(
        _ queue: UInt64,
        _ key: MessageKey,
        receipt: UInt32? = nil,
        now: Int64,
        visibleAt: Int64
    ) throws -> Bool {
        try shard.wait {
            store.changeVisibility(
                queue: queue,
                key: key,
                receipt: receipt,
                now: .at(now),
                visibleAt: .at(visibleAt),
                completion: $0
            )
        }
    }

    func purge(_ queue: UInt64) throws {
        try shard.wait { store.purge(queue: queue, completion: $0) }
    }

    func expireMessages(_ queue: UInt64, before: Int64, now: Int64 = 0) throws -> UInt64 {
        try shard.wait { store.expireMessages(queue: queue, sentBefore: .at(before), now: .at(now), completion: $0) }
    }

    func moveMessages(_ queue: UInt64, before: Int64, to destination: UInt64, now: Int64) throws -> MovedMessages {
        try shard.wait {
            store.moveMessages(queue: queue, sentBefore: .at(before), to: destination, now: .at(now), completion: $0)
        }
    }

    func counts(_ queue: UInt64, now: Int64) throws -> QueueCounts {
        try shard.wait { store.counts(queue: queue, now: .at(now), completion: $0) }
    }

    func archive(_ write: ArchiveWrite) throws {
        try shard.wait { store.archive(write, completion: $0) }
    }

    func archived(_ reading: ArchiveReading) throws -> ArchivePage {
        try shard.wait { store.archived(reading, within: .nodeWithoutLimit, completion: $0) }
    }

    func archiveDays(_ archive: UInt64) throws -> [ArchiveDay] {
        try shard.wait { store.archiveDays(archive, completion: $0) }
    }

    func expireArchive(_ archive: UInt64, before: Int64?) throws -> ArchiveSize {
        try shard.wait { store.expireArchive(archive, before: before, completion: $0) }
    }

    func configuration(_ prefix: String) throws -> [ConfigurationEntry] {
        try shard.wait { store.configuration(prefix: prefix, within: .nodeWithoutLimit, completion: $0) }
    }

    func configure(_ changes: [ConfigurationChange]) throws {
        try shard.wait { store.configure(changes, completion: $0) }
    }
}

extension EmbeddedStoreConfiguration {
    /// A store of little size, so that tests soon reach its limits.
    static func small(_ directory: String) -> EmbeddedStoreConfiguration {
        EmbeddedStoreConfiguration(
            directory: directory,
            journalSegmentBytes: 1 << 18,
            journalLimitBytes: 16 << 18,
            rocksMemtableBytes: 1 << 20,
            rocksCacheBytes: 1 << 20,
            minimumFreeBytes: 0,
            lazySynchronisationMilliseconds: 5
        )
    }
}

extension Timestamp {
    static func at(_ milliseconds: Int64) -> Timestamp { Timestamp(milliseconds: milliseconds) }
}

extension IntakeRecord {
    /// A record with recognisable bytes.
    static func sample(_ number: Int, targets: [UInt64], byteCount: Int = 40) -> IntakeRecord {
        IntakeRecord(
            acceptedAt: .at(Int64(number)),
            event: sampleBytes(number, byteCount),
            targets: targets
        )
    }
}

extension ParkedDelivery {
    static func sample(_ event: UInt64, _ target: UInt64, due: Int64, acceptedAt: Int64 = 1) -> ParkedDelivery {
        ParkedDelivery(
            ref: DeliveryRef(event: event, target: target),
            due: .at(due),
            attempts: 1,
            acceptedAt: .at(acceptedAt),
            event: sampleBytes(Int(event), 30 + Int(event % 5)),
            state: [7, UInt8(truncatingIfNeeded: event)]
        )
    }

    var pointer: ParkedRef { ParkedRef(ref: ref, due: due) }
}

extension ArchivedEvent {
    /// An event with recognisable bytes in the middle of a minute.
    static func sample(_ number: Int, minute: Int64, byteCount: Int = 200) -> ArchivedEvent {
        ArchivedEvent(time: .at(minute * 60_000 + 30_000), envelope: sampleBytes(number, byteCount))
    }
}

extension ArchiveReading {
    /// Everything in an archive, on one page unless it has a limit.
    static func all(_ archive: UInt64, after: ArchiveCursor? = nil, bytes: Int = .max) -> ArchiveReading {
        ArchiveReading(archive: archive, from: .at(.min), before: .distantFuture, after: after, bytes: bytes)
    }
}

extension Sequence<ParkedDelivery> {
    var size: BacklogSize {
        reduce(into: .zero) { $0 += BacklogSize(count: 1, bytes: UInt64($1.event.count)) }
    }
}

extension QueueMessage {
    static func sample(
        _ major: UInt64,
        sentAt: Int64 = 1,
        visibleAt: Int64 = 1,
        group: MessageGroup? = nil
    ) -> QueueMessage {
        QueueMessage(
            key: MessageKey(major: major, minor: 0),
            sentAt: .at(sentAt),
            visibleAt: .at(visibleAt),
            group: group,
            content: sampleBytes(Int(major), 25)
        )
    }
}

func sampleBytes(_ number: Int, _ count: Int) -> [UInt8] {
    var bytes = (0..<min(count, 256)).map { UInt8(truncatingIfNeeded: number &* 31 &+ $0) }
    while bytes.count < count { bytes += bytes.prefix(count - bytes.count) }
    return bytes
}

/// The code of the store's error that `body` throws, or nil. Another error is rethrown.
func errorCode(_ body: () throws -> Void) throws -> StoreError.Code? {
    do {
        try body()
        return nil
    } catch let error as StoreError {
        return error.code
    }
}
