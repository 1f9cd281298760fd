import AdminAPI
import EmbeddedStore
import Logging
import NIOCore
import NodeSettings
import NodeSupport
import Offsite
import Replication
import RootKeys
import Router
import SansIO
import StorePorts
import TLS

/// How far a node has stopped for a planned switch.
struct SwitchPause {
    /// Completes when the store has closed.
    var closed: EventLoopFuture<Void>?
    /// Set while the node stops everything but its uploader.
    var keepsUploader: Bool = false
}

/// The continuous backup, which runs wherever the store serves.
extension NodeCore {
    /// How long a single node waits for its last changes to reach the bucket. In a cell, the next leader uploads them.
    private static let lastUploadTimeout: Duration = .seconds(3)

    func startOffsite(
        _ settings: OffsiteSettings,
        as incarnation: Incarnation,
        keys: StoreKeyCache,
        clearRestored: (@Sendable () throws -> Void)?,
        log: Logger
    ) {
        precondition(uploader == nil, "the former uploader has ended")
        let source = StoreSource(
            StoreFeed(of: store),
            origin: BackupManifest.Origin(cell: configuration.cell, node: configuration.node, version: Release.version),
            others: { [configuration] in BackupEndpoint.others(configuration) }
        )
        var ports = UploadPorts(
            source: StoreUploads(source),
            isOfCell: configuration.cellMembers != nil,
            tools: .system,
            open: { try settings.bucket.open(attempts: 6) },
            key: { StoreKeyForms(keys.status) },
            backupKeys: backupKeys.shared,
            wrap: { [shard] secret in try shard.makeFutureWithTask { try await Self.wrap(secret, keys) }.wait() },
            clock: { .system },
            onSuperseded: { [cell = configuration.cell, data = configuration.dataDirectory] record in
                Superseded(record, of: cell).enter(in: data, log: log)
            }
        )
        ports.clearRestored = clearRestored
        ports.switching = switchPorts(log: log)
        let policy = UploadPolicy(interval: settings.interval, retention: settings.retention)
        let uploader: UploadThreads = UploadThreads(
            Uploader(incarnation, policy: policy, ports: ports, writer: .random(in: .min ... .max), log: TrustLog(log))
        )
        self.uploader = uploader
        admin.offsite = { [board] in OffsiteReport(uploader.status, settings, cell: board?.status, now: .system) }
        uploader.start()
    }

    /// Gives backups in directories the keys that a replaced kit needs them to have.
    func sealDirectories(with keys: StoreKeyCache, log: Logger) {
        admin.backup.sealer = DirectorySealer(keys: backupKeys.shared) { [shard] secret in
            do { return try shard.makeFutureWithTask { try await Self.wrap(secret, keys) }.wait() } catch {
                // A backup is needed most when the key's file is lost, and the escrow may still have that key.
                log.warning("only the recovery kits will open this backup", metadata: ["reason": "\(error)"])
                return nil
            }
        }
    }

    /// A file that names another root key than the store's may name one that a replaced kit has.
    private static func wrap(_ secret: [UInt8], _ keys: StoreKeyCache) async throws -> [UInt8] {
        let wrapped: WrappedStoreKey = try await keys.wrap(StoreKey(bytes: secret))
        guard wrapped.fileFingerprint == keys.status.wrapped?.fileFingerprint else {
            throw RootKeyFailure(
                "the configured root key \(wrapped.rootKey) is not that of the store: finish its rotation"
            )
        }
        return wrapped.encoded
    }

    /// Ends the uploader while the store stays open. Another one may start in the completion.
    func endOffsite(completion: @escaping () -> Void) {
        guard let ending: UploadThreads = uploader else { return completion() }
        uploader = nil
        admin.offsite = nil
        let ended: EventLoopPromise<Void> = shard.makePromise()
        ending.stop(within: Self.lastUploadTimeout) { ended.succeed(()) }
        let feed: StoreFeed = StoreFeed(of: store)
        ended.futureResult.assumeIsolated().whenComplete { _ in
            feed.stopRecording()
            completion()
        }
    }

    /// Call it after the store has closed.
    func stopOffsite(_ promise: EventLoopPromise<Void>) {
        let keepsUploader: Bool = switchPause.keepsUploader
        switchPause.keepsUploader = false
        guard let uploader, !keepsUploader else { return promise.succeed(()) }
        uploader.stop(within: configuration.cellMembers == nil ? Self.lastUploadTimeout : .zero) { promise.succeed(()) }
    }

    private func switchPorts(log: Logger) -> SwitchPorts {
        let core: NIOLoopBound<NodeCore> = NIOLoopBound(self, eventLoop: shard)
        return SwitchPorts { row in
            try core.eventLoop.flatSubmit { core.value.pause(for: row) }.wait()
        } restart: { reason in
            ServiceManager.own.beginningAnew()
            CellRestart.now(.changed(reason), log: log)
        }
    }

    /// Closes the store, so that no path can acknowledge anything. Only a new start serves again.
    private func pause(for row: PlannedSwitch) -> EventLoopFuture<Void> {
        let closed: EventLoopPromise<Void> = shard.makePromise()
        store.configure([row.change]) { [self] result in
            if case .failure(let error) = result { return closed.fail(error) }
            guard admin.isReady else { return closed.fail(StoreError(.closed, "the node is stopping")) }
            ServiceManager.own.show("stopped for a planned switch")
            switchPause.keepsUploader = true
            stop(closed)
            switchPause.closed = closed.futureResult
        }
        return closed.futureResult
    }
}
