import AWSWire
import AccountMigration
import Assembly
import Authorization
import Cluster
import EmbeddedStore
import Encryption
import EventModel
import ExampleService
import Foundation
import Functions
import MemoryNode
import MemoryPorts
import NodeSettings
import Partners
import PeerProtocol
import Router
import SansIO
import ServiceHosting
import ServiceKit
import StorePorts
import TLS
import Testing

/// One run of a node with the registered services.
final class TestNode: ServiceHost {
    static let trustDomain = "example.com"
    unowned let cluster: TestCluster
    let cell: String
    let clock: VirtualShard
    let store: EmbeddedStore
    private var assembled: AssembledNode!
    var parts: AssembledNode { assembled }
    var decider: PolicyDecider { router.decider }
    let log: ReplicatedLog?
    private let directory: String
    private(set) var isRunning = true
    var accounts: Set<AccountID> { didSet { router.host(accounts) } }

    /// Each cell has its own key.
    final class Sealer: SecretSealer {
        let key: String
        init(key: String) { self.key = key }
        func seal(_ secret: String, of owner: String) -> String? { key + owner + String(secret.reversed()) }
        func open(_ sealed: String, of owner: String) -> String? {
            sealed.hasPrefix(key + owner) ? String(sealed.dropFirst((key + owner).count).reversed()) : nil
        }
    }

    init(
        _ cell: String,
        hosting accounts: Set<AccountID>,
        in cluster: TestCluster,
        directory: String? = nil,
        log: ReplicatedLog? = nil,
        hasNotes: Bool = true,
        isFull: Bool = false
    ) throws {
        (self.cell, self.cluster, self.log) = (cell, cluster, log)
        self.accounts = accounts
        self.directory = directory ?? cluster.newPath()
        let seed = UInt64(cluster.nodes.count + 1)
        clock = VirtualShard(now: cluster.now)
        store = try .open(
            configuration: Self.configuration(self.directory, isFull: isFull),
            leavingOut: seed << 32,
            changes: log?.makeQueue(),
            executor: cluster.inbox.post
        )
        var settings = AssemblySettings()
        settings.router.peers = PeerSettings(trustDomain: Self.trustDomain)
        settings.isReplicated = log != nil
        var environment = MemoryEnvironment(clock: clock, store: store, seed: seed)
        (environment.cipher, environment.digest) = (OpenSSLCipher(), OpenSSLDigest())
        environment.codeInspector = CodeInspector(side: InlineWork(), digest: OpenSSLDigest()) { _ in nil }
        connectPeers(&environment)
        assembled = AssembledNode(hosting: accounts, settings, in: environment)
        if hasNotes { front.serve([NoteService(router)], of: router) }
        for account in cluster.accounts { parts.partners.registry.owners["aws.partner/\(account)"] = account }
        router.sealer = Sealer(key: cell)
        if cluster.isEncrypted {
            router.encryption.unlock(storeKey: Array((Array(cell.utf8) + [UInt8](0..<32)).prefix(32)))
        }
        cluster.nodes.append(self)
        _ = try cluster.wait { parts.start(completion: $0) }.get()
        if cluster.isEncrypted, !isFull { try cluster.wait { router.encryption.enable(completion: $0) }.get() }
    }

    private static func configuration(_ directory: String, isFull: Bool = false) throws -> EmbeddedStoreConfiguration {
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        return EmbeddedStoreConfiguration(
            directory: directory,
            journalSegmentBytes: 1 << 18,
            journalLimitBytes: 16 << 18,
            rocksMemtableBytes: 1 << 20,
            rocksCacheBytes: 1 << 20,
            minimumFreeBytes: isFull ? 1 << 60 : 0,
            lazySynchronisationMilliseconds: 5
        )
    }

    func wait<Value>(_ operation: (@escaping (Value) -> Void) -> Void) throws -> Value { try cluster.wait(operation) }

    func advance(by duration: Duration) throws { try cluster.advance(by: duration) }

    func stop() throws {
        guard isRunning else { return }
        router.stop()
        isRunning = false
        try cluster.wait { done in store.close { done(()) } }
    }

    func restarted(isFull: Bool = false) throws -> TestNode {
        try stop()
        return try TestNode(cell, hosting: accounts, in: cluster, directory: directory, isFull: isFull)
    }

    /// The standby that takes over with the first `count` entries of the log. It gets nothing that the leader writes as it stops.
    func failedOver(after count: Int = .max) throws -> TestNode {
        let entries = try #require(log).entries.prefix(count)
        try stop()
        let directory = cluster.newPath()
        let standby = try StandbyStore.open(configuration: Self.configuration(directory))
        for entry in entries { try standby.apply(entry) }
        try standby.persist()
        standby.close()
        return try TestNode(cell, hosting: accounts, in: cluster, directory: directory)
    }

    func restoredFromBackup() throws -> TestNode {
        let (backup, directory) = (cluster.newPath(), cluster.newPath())
        _ = try cluster.wait {
            store.backUp(to: backup, as: .init(cell: cell, node: "n", version: "0"), completion: $0)
        }.get()
        try stop()
        try Backup(at: backup).restore(to: directory)
        return try TestNode(cell, hosting: accounts, in: cluster, directory: directory)
    }

    func beginPurge(_ account: AccountID) throws {
        try cluster.wait { parts.moves.purges.begin(account, completion: $0) }.get()
    }

    func purge(_ account: AccountID) throws {
        accounts.remove(account)
        try beginPurge(account)
        try cluster.advance { !parts.moves.purges.isPending(account) }
    }

    func write(_ value: String?, at key: String) throws {
        let change = ConfigurationChange(key: key, value: value.map { Array($0.utf8) })
        try cluster.wait { store.configure([change], completion: $0) }.get()
    }

    /// Whether any number in these rows names a queue, an archive or a retry queue with contents.
    func hasContents(namedIn rows: [String]) throws -> Bool {
        let numbers = Set(rows.flatMap { $0.split { !$0.isNumber } }.compactMap { UInt64($0) }).filter { $0 >= 1 << 32 }
        let backlogs = try cluster.wait { store.backlogTargets(completion: $0) }.get().map(\.target)
        return try numbers.contains { number in
            let messages = try cluster.wait {
                store.messages(queue: number, after: nil, limit: 1, within: .node(bytes: 1 << 20), completion: $0)
            }.get()
            let days = try cluster.wait { store.archiveDays(number, completion: $0) }.get()
            return backlogs.contains(number) || !messages.isEmpty || !days.isEmpty
        }
    }
}
