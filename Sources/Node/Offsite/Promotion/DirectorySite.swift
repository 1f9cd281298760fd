import Backups
import EmbeddedStore
import Foundation
import SansIO
import ServiceKit
import StorePorts
import Synchronization

extension StandbyStore: OfflineStore {}

/// A data directory as the site of a `CellPromotion`. The caller has ``PromotionLock/work(in:)``.
package struct DirectorySite: PromotionSite {
    package var findObstacles: (any OfflineStore) throws -> [String] = { _ in [] }
    package var makeRows: (any OfflineStore) throws -> [ConfigurationChange] = { _ in [] }

    private let store: EmbeddedStoreConfiguration
    private let signer: (Incarnation) throws -> CellSuccession

    package init(_ store: EmbeddedStoreConfiguration, sign: @escaping (Incarnation) throws -> CellSuccession) {
        self.store = store
        signer = sign
    }

    package var name: String { store.directory }

    package func marker() throws -> Unpromoted? { try Unpromoted(in: store.directory) }

    package func setMarker(_ marker: Unpromoted?) throws {
        guard let marker else { return try Unpromoted.remove(in: store.directory) }
        try marker.write(in: store.directory)
    }

    package func withStore<Value>(_ work: (any OfflineStore) throws -> Value) throws -> Value {
        let opened: StandbyStore = try StandbyStore.open(configuration: store)
        defer { opened.close() }
        return try work(opened)
    }

    package func obstacles(with store: any OfflineStore) throws -> [String] { try findObstacles(store) }

    package func recoverStore() throws {
        let turns: BlockingTurns = BlockingTurns()
        let opened: EmbeddedStore = try EmbeddedStore.open(configuration: store, leavingOut: 0, executor: turns.add)
        let recovery: Result<Void, StoreError> = Result { () throws(StoreError) in
            _ = try turns.wait { opened.recover(visit: { _ in }, completion: $0) }
        }
        try turns.wait { done in opened.close { done(.success(())) } }
        try recovery.get()
    }

    package func sign(_ incarnation: Incarnation) throws -> CellSuccession { try signer(incarnation) }

    package func rows(for store: any OfflineStore) throws -> [ConfigurationChange] { try makeRows(store) }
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
