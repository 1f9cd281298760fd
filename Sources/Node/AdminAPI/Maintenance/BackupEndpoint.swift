import EmbeddedStore
import Foundation
import Logging
import NodeSettings
import Offsite
import SansIO
import StorePorts

/// `/backup`: POST with `{"directory": PATH}` begins a backup and answers at once, and GET tells how the latest one goes.
package final class BackupEndpoint {
    private struct Job {
        /// Distinguishes the backups of this node, also after a restart.
        let id: Int64
        let directory: String
        let rootKey: String?
        var outcome: Result<BackupManifest, StoreError>?
    }

    private let store: EmbeddedStore
    private let configuration: NodeConfiguration
    private let clock: any ClockPort
    private let log: Logger
    private var latest: Job?
    /// Names the root key of the store; nil if it is not encrypted.
    package var rootKey: () -> String? = { nil }
    package var sealer: DirectorySealer = DirectorySealer()

    package init(store: EmbeddedStore, configuration: NodeConfiguration, clock: any ClockPort, log: Logger) {
        self.store = store
        self.configuration = configuration
        self.clock = clock
        self.log = log
    }

    func serve(_ routes: AdminDispatcher) {
        routes.serve(\.backupStatus) { [self] in $1.send(view) }
        routes.serve(\.backup) { [self] input, reply in
            if let latest, latest.outcome == nil {
                return reply.refuse("another backup is being made: \(latest.directory)", status: 409)
            }
            begin(input.directory)
            reply.send(view)
        }
    }

    private func begin(_ directory: String) {
        let job = Job(id: clock.now.milliseconds, directory: directory, rootKey: rootKey())
        latest = job
        let origin = BackupManifest.Origin(
            cell: configuration.cell,
            node: configuration.node,
            version: Release.version
        )
        store.backUp(
            to: directory,
            as: origin,
            including: Self.others(configuration),
            sealing: { [sealer] in try sealer.seal(for: $0) }
        ) { [weak self, log] result in
            self?.latest?.outcome = result
            switch result {
            case .success(let manifest):
                log.notice(
                    "a backup is complete",
                    metadata: ["directory": "\(directory)", "bytes": "\(manifest.byteCount)"]
                )
            case .failure(let error):
                log.error("a backup failed", metadata: ["directory": "\(directory)", "error": "\(error)"])
            }
        }
    }

    /// What belongs to a backup besides the store: the identity file, if it is in the data directory. Its secrets are encrypted.
    /// Files with secrets that are not, such as the key ring and the sealing key, are left out.
    package static func others(_ configuration: NodeConfiguration) -> [String] {
        guard let file = configuration.identities?.file else { return [] }
        guard FileManager.default.fileExists(atPath: file) else { return [] }
        let path = URL(fileURLWithPath: file).resolvingSymlinksInPath().path
        let data = URL(fileURLWithPath: configuration.dataDirectory).resolvingSymlinksInPath().path + "/"
        return path.hasPrefix(data) ? [String(path.dropFirst(data.count))] : []
    }

    package var isRunning: Bool { latest.map { $0.outcome == nil } ?? false }

    private var view: BackupView {
        guard let latest else { return BackupView(state: .none) }
        var view = BackupView(id: Int(latest.id), directory: latest.directory, state: .running)
        if configuration.cellMembers != nil { view.leader = configuration.node }
        switch latest.outcome {
        case nil: break
        case .success(let manifest):
            (view.state, view.rootKey, view.time) = (.complete, latest.rootKey, manifest.time)
            (view.files, view.bytes) = (manifest.fileCount, manifest.byteCount)
        case .failure(let error): (view.state, view.error) = (.failed, error.message)
        }
        return view
    }
}
