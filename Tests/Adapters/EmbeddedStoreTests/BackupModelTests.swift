import Glibc
import StorePorts
import TestSupport
import Testing

@testable import EmbeddedStore

/// Backups of a store that goes on working meanwhile.
@Suite("BackupModelTests")
struct BackupModelTests {
    /// What RocksDB holds and what waits in the journal, as seen through the port.
    private struct Picture: Equatable {
        var configuration: [ConfigurationEntry]
        var parked: [[ParkedDelivery]]
        var counts: [QueueCounts]

        init(_ test: StoreUnderTest) throws {
            configuration = try test.configuration("")
            parked = try (1...3).map { try test.due($0, now: .max, limit: 100_000) }
            counts = try (1...2).map { try test.counts($0, now: 500) }
        }
    }

    /// The state after one operation, and the deliveries that later operations end.
    private struct Step {
        var picture: Picture
        var intake: Set<DeliveryRef>
        var ended: [DeliveryRef]
    }

    /// Random operations with a twin in memory, which tells the state after each of them.
    private final class Load {
        let embedded: StoreUnderTest
        private let memory: StoreUnderTest
        private var operations: RandomOperations
        private(set) var steps: [Step] = []

        init(seed: UInt64) throws {
            operations = RandomOperations(seed: seed)
            embedded = try StoreUnderTest(.embedded)
            memory = try StoreUnderTest(.memory)
        }

        func step() throws {
            let operation = operations.next()
            guard operation != .reopen else { return }
            let answer = try operation.apply(to: embedded)
            #expect(try answer == operation.apply(to: memory), "\(operation)")
            operations.note(answer)
            steps.append(try state(after: operation))
        }

        private func state(after operation: RandomOperation) throws -> Step {
            let intake = try memory.recover().records.flatMap { record in
                record.targets.map { DeliveryRef(event: record.sequence, target: $0) }
            }
            return Step(picture: try Picture(memory), intake: Set(intake), ended: operation.ended)
        }
    }

    @Test(arguments: 0..<TestScale.count(1, long: 4)) func aBackupIsTheStoreAfterOneOperation(run: Int) throws {
        let given = getenv("STORE_TEST_SEED").flatMap { UInt64(String(cString: $0)) }
        let seed = given ?? UInt64.random(in: 0...UInt64.max)
        print("BackupModelTests seed \(seed)")
        let load = try Load(seed: seed)
        for _ in 0..<200 { try load.step() }
        let first = load.steps.count - 1
        let place = TestDirectory()
        var outcome: Result<BackupManifest, StoreError>?
        load.embedded.embedded?.backUp(to: place.path + "/b", as: .sample) { outcome = $0 }
        for _ in 0..<2000 where outcome == nil { try load.step() }
        load.embedded.shard.run { outcome != nil }
        _ = try #require(outcome).get()
        for _ in 0..<100 { try load.step() }

        let copy = TestDirectory()
        try Backup(at: place.path + "/b").restore(to: copy.path)
        let restored = try StoreUnderTest(directory: copy)
        let recovered = try restored.recover()
        #expect(recovered.reports == [], "seed \(seed)")
        let picture = try Picture(restored)
        let moment = load.steps.indices.dropFirst(first).first { load.steps[$0].picture == picture }
        let index = try #require(moment, "seed \(seed): the rows are of no moment since the backup began")
        print("BackupModelTests seed \(seed): as after operation \(index - first) of \(load.steps.count - first)")

        let waiting = recovered.records.flatMap { record in
            record.targets.map { DeliveryRef(event: record.sequence, target: $0) }
        }
        let parked = Set(picture.parked.joined().map(\.ref))
        #expect(parked.isDisjoint(with: waiting), "seed \(seed): a delivery is in two places")
        // The journal is read while the shard goes on, so it may know of deliveries that ended a little later.
        let ended = Set(load.steps[(index + 1)...].flatMap(\.ended))
        let lost = load.steps[index].intake.subtracting(waiting).subtracting(ended)
        #expect(lost.isEmpty, "seed \(seed): lost \(lost.sorted().prefix(5))")
        // The store itself took no harm.
        try load.embedded.reopen()
        #expect(try Picture(load.embedded) == load.steps.last?.picture, "seed \(seed)")
    }

    /// While the copy is slow, the journal releases the segments that are being copied and writes many others.
    @Test func segmentsAreCopiedAsTheyWere() throws {
        let gate = Monitor(false)
        var files = FileOperations.system
        files.write = { file, bytes, offset in
            if TestFile.path(of: file).contains(".partial/") {
                gate.lock()
                while !gate.guarded.pointee { gate.wait(until: nil) }
                gate.unlock()
            }
            return FileOperations.system.write(file, bytes, offset)
        }
        let test = try StoreUnderTest(files: files)
        defer {
            gate.withLock { $0 = true }
            gate.signal()
        }
        let journal = try #require(test.embedded?.journal)
        let records = (0..<600).map { IntakeRecord.sample($0, targets: [1], byteCount: 1000) }
        let events =
            try test.append(Array(records[..<200])) + test.append(Array(records[200..<400]))
            + test.append(Array(records[400...]))
        let place = TestDirectory()
        var outcome: Result<BackupManifest, StoreError>?
        test.embedded?.backUp(to: place.path + "/b", as: .sample) { outcome = $0 }
        let deadline = hangDeadline()
        while !journal.shared.withLock({ $0.isCopied }), monotonicNanoseconds() < deadline { sched_yield() }
        test.store.resolve(events.map { DeliveryRef(event: $0, target: 1) })
        let oldest = { journal.shared.withLock { $0.live.first?.number ?? 0 } }
        let start = oldest()
        while oldest() < start + 12, monotonicNanoseconds() < deadline {
            let more = try test.append((0..<200).map { .sample($0, targets: [1], byteCount: 1000) })
            test.store.resolve(more.map { DeliveryRef(event: $0, target: 1) })
            // The journal has sixteen segments, and RocksDB's thread releases them.
            while journal.shared.withLock({ $0.live.count }) > 8, monotonicNanoseconds() < deadline {
                _ = try test.backlogs()
            }
        }
        #expect(oldest() >= start + 12)
        #expect(outcome == nil)
        gate.withLock { $0 = true }
        gate.signal()
        test.shard.run { outcome != nil }
        _ = try #require(outcome).get()

        let copy = TestDirectory()
        try Backup(at: place.path + "/b").restore(to: copy.path)
        let recovered = try StoreUnderTest(directory: copy).recover()
        #expect(recovered.reports == [])
        #expect(recovered.records.map(\.sequence) == events)
        #expect(recovered.records.map(\.event) == records.map(\.event))
    }
}

extension RandomOperation {
    /// The deliveries that the operation ends or moves.
    fileprivate var ended: [DeliveryRef] {
        switch self {
        case .append(_, let settling): settling
        case .resolve(let refs): refs
        case .park(let deliveries): deliveries.map(\.ref)
        case .send(let send): send.settling
        case .archive(let write): write.settling
        default: []
        }
    }
}

extension BackupManifest.Origin {
    static let sample = BackupManifest.Origin(cell: "main", node: "node-1", version: "1.2.3")
}
