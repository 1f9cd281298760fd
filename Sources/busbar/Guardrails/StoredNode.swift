import AccessPolicy
import AdminAPI
import Assembly
import Authorization
import CellMember
import ClientSettings
import Compression
import Encryption
import EventModel
import Foundation
import MemoryNode
import MemoryPorts
import NodeRuntime
import NodeSettings
import RetainedBuses
import RootKeys
import Router
import SansIO
import ServiceKit
import StorePorts
import Subscribers
import TLS
import Trust

/// A node in memory with a copy of the resources in a data directory. It has no events and no network, and changes no file.
final class StoredNode: AccountPlaces {
    let node: AssembledNode
    /// Whether the store has a retained bus or a subscriber.
    let usesRetainedBuses: Bool
    private let shard = VirtualShard(now: .system)
    private let book: GuardrailBook
    private let hasPeers: Bool

    /// The guardrails and organizations of a store. They are not encrypted.
    static func guardrails(in data: String) throws -> GuardrailBook {
        try GuardrailBook(rows: CellHistory.configuration(prefix: GuardrailBook.prefix, in: data))
    }

    init(_ configuration: NodeConfiguration, in file: String, under book: GuardrailBook) throws {
        let rows: [ConfigurationEntry] = try CellHistory.configuration(prefix: "", in: configuration.dataDirectory)
        let tables = AccountTables(try Self.accounts(in: file, rows: rows), quotas: [:])
        let store = MemoryStore { [shard] in shard.post($0) }
        var environment = MemoryEnvironment(clock: shard, store: store, seed: 0)
        environment.cipher = OpenSSLCipher()
        environment.compressor = ZstdCompressor()
        environment.zones = SystemTimeZones()
        node = AssembledNode(hosting: tables.accounts, AssemblySettings(), in: environment)
        let kinds: [ResourceKey.Kind] = [RetainedBusRecord.kind, SubscriberRecord.kind]
        usesRetainedBuses = rows.contains { row in kinds.contains { row.key.hasPrefix($0.rawValue + "/") } }
        self.book = book
        hasPeers = configuration.cluster != nil
        if let row = rows.first(where: { $0.key == WrappedStoreKey.row }) {
            let key: StoreKey = try RootKeyCheck.open(WrappedStoreKey(decoding: row.value), with: file)
            node.router.encryption.unlock(storeKey: key.bytes)
        }
        node.router.decider.directory = tables.directory
        node.router.decider.enforce(book.guardrails, places: self)
        try wait { store.configure(rows.map { ConfigurationChange(key: $0.key, value: $0.value) }, completion: $0) }
        _ = try wait { node.router.start(completion: $0) }
    }

    func place(of account: AccountID) -> AccountPlace {
        if let stated = book.places[account], stated != .unknown { return stated }
        return book.declared[account] ?? (hasPeers ? .unknown : .outside)
    }

    /// Runs the node until an operation has completed. No time passes, so no schedule comes due.
    func wait<Value>(for operation: (@escaping StoreCompletion<Value>) -> Void) throws -> Value {
        var outcome: Result<Value, StoreError>?
        operation { outcome = $0 }
        while outcome == nil, shard.step() {}
        guard let outcome else { throw StoreError(.failed, "the copy of the store does not load") }
        return try outcome.get()
    }

    /// The accounts with which the node would start.
    private static func accounts(in file: String, rows: [ConfigurationEntry]) throws -> [NodeConfiguration.Account] {
        let environment: [String: String] = TenantFiles.environment(ProcessInfo.processInfo.environment, beside: file)
        let loaded = try LoadedConfiguration(file, environment: environment)
        guard loaded.configuration.cellMembers == nil else {
            return try StoredSettings(rows: rows).configuration(for: loaded).node.accounts
        }
        return try SingleNodeIdentities(loaded, at: .system).accounts
    }
}
