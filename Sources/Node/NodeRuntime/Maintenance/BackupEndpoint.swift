import EmbeddedStore
import EventModel
import Foundation
import Logging
import NodeSettings
import SansIO
import StorePorts

/// `/backup`: POST with `{"directory": PATH}` begins a backup and answers at once, and GET tells how the latest one goes.
final class BackupEndpoint {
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
    var rootKey: () -> String? = { nil }

    init(store: EmbeddedStore, configuration: NodeConfiguration, clock: any ClockPort, log: Logger) {
        self.store = store
        self.configuration = configuration
        self.clock = clock
        self.log = log
    }

    func answer(_ request: HTTPRequest, _ reply: any HTTPReply) {
        if request.method == "POST" {
            guard let directory = request.jsonBody?["directory"]?.string else {
                return MaintenanceEndpoints.refuse(
                    #"the body must be {"directory": PATH}, sent as application/json"#,
                    reply
                )
            }
            if let latest, latest.outcome == nil {
                let text = "another backup is being made: \(latest.directory)"
                return MaintenanceEndpoints.refuse(text, status: 409, reply)
            }
            begin(directory)
        }
        reply.send(AdminResponse.json(view))
    }

    private func begin(_ directory: String) {
        let job = Job(id: clock.now.milliseconds, directory: directory, rootKey: rootKey())
        latest = job
        let origin = BackupManifest.Origin(
            cell: configuration.cell,
            node: configuration.node,
            version: Release.version
        )
        store.backUp(to: directory, as: origin, including: Self.others(configuration)) { [weak self, log] result in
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
    static func others(_ configuration: NodeConfiguration) -> [String] {
        guard let file = configuration.identities?.file else { return [] }
        // A member has no file before the first tenant, and its store has the identities anyway.
        guard configuration.cellMembers == nil || FileManager.default.fileExists(atPath: file) else { return [] }
        let path = URL(fileURLWithPath: file).resolvingSymlinksInPath().path
        let data = URL(fileURLWithPath: configuration.dataDirectory).resolvingSymlinksInPath().path + "/"
        return path.hasPrefix(data) ? [String(path.dropFirst(data.count))] : []
    }

    var isRunning: Bool { latest.map { $0.outcome == nil } ?? false }

    private var view: JSONObject {
        guard let latest else { return ["state": "none"] }
        var view: JSONObject = ["id": .integer(latest.id), "directory": .string(latest.directory)]
        if configuration.cellMembers != nil { view["leader"] = .string(configuration.node) }
        switch latest.outcome {
        case nil: view["state"] = "running"
        case .success(let manifest):
            view["state"] = "complete"
            view["rootKey"] = latest.rootKey.map(JSONValue.string)
            view["time"] = .string(manifest.time)
            view["files"] = .integer(manifest.fileCount)
            view["bytes"] = .integer(manifest.byteCount)
        case .failure(let error):
            view["state"] = "failed"
            view["error"] = .string(error.message)
        }
        return view
    }
}
