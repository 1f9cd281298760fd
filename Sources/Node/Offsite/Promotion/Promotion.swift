import EmbeddedStore
import Foundation
import NodeSettings
import Router
import SansIO
import ServiceKit
import StorePorts
import Synchronization
import TLS

/// Makes a restored directory the next incarnation of its cell. Its methods block.
///
/// The marker records the chosen incarnation first and goes last, and every step between can be repeated. So an interrupted promotion
/// runs again with the same incarnation, and never overtakes one that has beaten it.
package struct Promotion {
    package struct Outcome: Sendable {
        package let succession: CellSuccession
        /// The recovery point.
        package let time: Timestamp
    }

    private let store: EmbeddedStoreConfiguration
    private let repository: Repository
    private let sign: (Incarnation) throws -> CellSuccession
    private var data: String { store.directory }

    /// Receipts and the numbers of messages derive from sequences. The former incarnation skips less than 2^40 at each start.
    static let sequenceGap: UInt64 = 1 << 47

    package init(
        _ store: EmbeddedStoreConfiguration,
        repository: Repository,
        sign: @escaping (Incarnation) throws -> CellSuccession
    ) {
        (self.store, self.repository, self.sign) = (store, repository, sign)
    }

    /// The caller has ``PromotionLock/work(in:)``. `id` decides between simultaneous promotions.
    package func run(id: UInt64 = .random(in: 1 ... .max)) throws -> Outcome {
        guard var marker = try Unpromoted(in: data) else {
            throw PromotionFailure("\(data) was not restored from a bucket, or is promoted already")
        }
        guard let point = marker.point else {
            throw PromotionFailure("the restore of \(data) is incomplete: run `busbar restore` again")
        }
        let known = max(marker.newest, point.incarnation)
        let incarnation = marker.promotingTo ?? Incarnation(epoch: known.epoch + 1, id: id)
        let isRecorded = try requireNoRival(of: incarnation, above: known) == incarnation
        let succession = try sign(incarnation)
        marker.promotingTo = incarnation
        try marker.write(in: data)
        // The store comes first, so that the original is not superseded by a copy that cannot be opened.
        try renewStore(succession)
        let time = Timestamp(milliseconds: succession.time)
        let record = IncarnationRecord(
            incarnation: incarnation,
            branch: point,
            time: time,
            succession: succession.bytes
        )
        if !isRecorded { try repository.put(record) }
        try requireNoRival(of: incarnation, above: incarnation)
        try Unpromoted.remove(in: data)
        return Outcome(
            succession: succession,
            time: marker.backupMilliseconds.map { Timestamp(milliseconds: $0) } ?? point.time
        )
    }

    /// Returns the highest incarnation in the bucket.
    @discardableResult
    private func requireNoRival(of own: Incarnation, above known: Incarnation) throws -> Incarnation {
        let newest = try repository.highestIncarnation()
        guard newest > known, newest != own else { return newest }
        throw Self.failure(rival: newest)
    }

    static func failure(rival: Incarnation) -> PromotionFailure {
        PromotionFailure(
            "another copy was promoted meanwhile, to incarnation \(rival), so this one is not. "
                + "To replace that copy too, move the data away, and restore again"
        )
    }

    /// Gives the store its succession, a new origin and higher sequences, in one write.
    private func renewStore(_ succession: CellSuccession) throws {
        let turns = BlockingTurns()
        let gap = Self.sequenceGap + succession.incarnation.id % (1 << 40)
        let opened = try EmbeddedStore.open(configuration: store, leavingOut: gap, executor: turns.add)
        defer { _ = try? turns.wait { done in opened.close { done(.success(())) } } }
        _ = try turns.wait { opened.recover(visit: { _ in }, completion: $0) }
        let rows = try turns.wait { opened.configuration(keys: [StoreOrigins.key], completion: $0) }
        var origins = StoreOrigins(rows[0]?.value)
        origins.add(succession.incarnation.id, from: opened.nextSequence())
        let changes = [
            ConfigurationChange(key: StoreOrigins.key, value: origins.row),
            ConfigurationChange(key: SuccessionRows.ownKey, value: succession.bytes),
            ConfigurationChange(key: SuccessionRows.successorKey, value: nil),
            RestoredBackup.removal,
        ]
        try turns.wait { opened.configure(changes, completion: $0) }
    }
}

/// Lets the calling thread be the shard of a store.
final class BlockingTurns: Sendable {
    private let pending: Mutex<[@Sendable () -> Void]> = Mutex([])
    private let count: DispatchSemaphore = DispatchSemaphore(value: 0)

    func add(_ work: @escaping @Sendable () -> Void) {
        pending.withLock { $0.append(work) }
        count.signal()
    }

    func wait<Value>(_ operation: (@escaping StoreCompletion<Value>) -> Void) throws(StoreError) -> Value {
        var result: Result<Value, StoreError>?
        operation { result = $0 }
        while true {
            if let result { return try result.get() }
            count.wait()
            pending.withLock { $0.removeFirst() }()
        }
    }
}
