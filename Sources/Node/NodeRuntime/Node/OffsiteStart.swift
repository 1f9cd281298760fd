import EmbeddedStore
import Logging
import NIOCore
import NIOPosix
import NodeSettings
import NodeSupport
import Offsite
import RootKeys
import SansIO
import StorePorts

/// What an unlocked store does for its backup before it serves: it loads the backup keys, and ends an interrupted planned switch.
struct OffsiteStart: Sendable {
    let core: NIOLoopBound<NodeCore>
    let keys: StoreKeyCache
    let configuration: NodeConfiguration
    let log: Logger

    private static let remedy: String =
        "If the bucket stays away, make sure that no standby was promoted, and start with `offsite: {suspended: true}`"

    func run() async throws {
        try await core.perform { $0.backupKeys.load(completion: $1) }
        try await core.eventLoop.submit { core.value.sealDirectories(with: keys, log: log) }.get()
        let rows: [ConfigurationEntry?] = try await core.perform {
            $0.store.configuration(keys: [PlannedSwitch.row], completion: $1)
        }
        guard let row: ConfigurationEntry = rows[0] else { return }
        guard let pending: PlannedSwitch = PlannedSwitch(row: row.value) else {
            throw StartFailure(description: "the row \(PlannedSwitch.row) cannot be read")
        }
        let successions: [ConfigurationEntry] = try await core.perform {
            $0.store.configuration(prefix: SuccessionRows.prefix, within: .nodeWithoutLimit, completion: $1)
        }
        if try SuccessionRows(successions).incarnation == pending.incarnation {
            // The row stays for the first start with the bucket.
            if configuration.suspendsOffsite || Isolation.isOn { return }
            if let successor: IncarnationRecord = try await withdraw(pending) {
                Superseded(successor, of: configuration.cell).enter(in: configuration.dataDirectory, log: log)
            }
            log.notice("the planned switch is withdrawn, and the node serves again")
        }
        try await core.perform { $0.store.configure([PlannedSwitch.removal], completion: $1) }
    }

    /// A single node waits for the bucket. A member fails, so that another one can try.
    private func withdraw(_ pending: PlannedSwitch) async throws -> IncarnationRecord? {
        let problem: String =
            "the node has stopped for a planned switch, and must learn from the bucket how that has ended"
        guard let settings: BucketSettings = configuration.offsite?.bucket, let key: StoreKey = keys.status.key else {
            throw StartFailure(description: "\(problem), but has no settings for it. \(Self.remedy)")
        }
        let generations: [BackupGeneration] = try await core.eventLoop.submit { [core] in
            core.value.backupKeys.keys.generations
        }.get()
        while true {
            do {
                return try await NIOThreadPool.singleton.runIfActive {
                    let bucket: any Bucket = try settings.open(attempts: 6)
                    defer { bucket.close() }
                    let repository: Repository = try Repository(bucket: bucket, key: key, generations: generations)
                    return try pending.withdraw(in: repository, now: .system)
                }
            } catch {
                guard configuration.cellMembers == nil else {
                    throw StartFailure(description: "\(problem): \(error). \(Self.remedy)")
                }
                log.error("\(problem)", metadata: ["reason": "\(error)", "remedy": "\(Self.remedy)"])
                try await Task.sleep(for: .seconds(5))
            }
        }
    }
}

extension Superseded {
    /// The record is sealed with the backup's key, so it counts even if its succession cannot be read.
    init(_ record: IncarnationRecord, of cell: String) {
        self.init(
            by: CellSuccession(bytes: record.succession)
                ?? CellSuccession(cell: cell, incarnation: record.incarnation, time: record.time)
        )
    }
}
