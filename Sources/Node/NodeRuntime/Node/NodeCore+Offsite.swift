import AdminAPI
import EmbeddedStore
import Logging
import NIOCore
import NodeSettings
import NodeSupport
import Offsite
import RootKeys
import Router
import SansIO
import TLS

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
        let source = StoreSource(
            StoreFeed(of: store),
            origin: BackupManifest.Origin(cell: configuration.cell, node: configuration.node, version: Release.version),
            others: { [configuration] in BackupEndpoint.others(configuration) }
        )
        var ports = UploadPorts(
            source: source,
            isOfCell: configuration.cellMembers != nil,
            open: { try settings.bucket.open(attempts: 6) },
            key: {
                let status = keys.status
                return status.key.flatMap { key in status.wrapped.map { (key, $0) } }
            },
            clock: { .system },
            onSuperseded: { [cell = configuration.cell, data = configuration.dataDirectory] record in
                // The record is sealed with the store key, so it counts even if its succession cannot be read.
                let successor =
                    CellSuccession(bytes: record.succession)
                    ?? CellSuccession(cell: cell, incarnation: record.incarnation, time: record.time)
                Superseded(by: successor).enter(in: data, log: log)
            }
        )
        ports.clearRestored = clearRestored
        // A cell has its identities in the store.
        if !ports.isOfCell, let file = configuration.identities?.file {
            identityMirror = IdentityMirror(of: file, store: store, side: side, clock: router.clock)
            identityMirror?.start()
        }
        let policy = UploadPolicy(interval: settings.interval, retention: settings.retention)
        let uploader = Uploader(incarnation, policy: policy, ports: ports, writer: .random(in: .min ... .max), log: log)
        self.uploader = uploader
        admin.offsite = { OffsiteReport(uploader.status, settings, now: .system) }
        uploader.start()
    }

    /// Call it after the store has closed.
    func stopOffsite(_ promise: EventLoopPromise<Void>) {
        guard let uploader else { return promise.succeed(()) }
        uploader.stop(within: configuration.cellMembers == nil ? Self.lastUploadTimeout : .zero) { promise.succeed(()) }
    }
}
