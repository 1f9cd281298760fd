import CellMember
import Consensus
import EmbeddedStore
import NodeSettings
import NodeSupport
import Offsite
import RootKeys
import SansIO
import StorePorts

/// The first part of `busbar promote` for a store that was restored from a backup in a directory, and may have served since.
enum DirectoryPromotion {
    /// Turns such a store into an unpromoted copy, and does nothing with any other. After an interruption, it can run again.
    static func prepare(_ node: NodeConfiguration, config: String) throws {
        let data = node.dataDirectory
        guard try Unpromoted(in: data) == nil, let restored = RestoredBackup(in: data),
            let wrapped = try WrappedStoreKey.read(in: data)
        else { return }
        guard let settings = node.offsite?.bucket else {
            throw PromotionFailure("\(config) has no section `offsite`, so the node needs no promotion")
        }
        let bucket = try settings.open()
        defer { bucket.close() }
        let key = try Repository.storeKey(in: bucket) { try RootKeyCheck.open($0, with: config) }
        guard try RootKeyCheck.open(wrapped, with: config).bytes == key.bytes else {
            throw PromotionFailure("\(settings.url) has the backup of another store than \(data): use another prefix")
        }
        let repository = try Repository(bucket: bucket, key: key)
        let marker = try restored.marker(url: "\(settings.url)", in: repository, now: .system)
        let owner = try DataOwner(of: data)
        defer { owner.end() }
        guard let work = try PromotionLock.work(in: data) else {
            throw PromotionFailure("another promotion is running in \(data)")
        }
        defer { withExtendedLifetime(work) {} }
        // Another promotion may have come first.
        guard try Unpromoted(in: data) == nil, RestoredBackup(in: data) == restored else { return }
        if node.cellMembers == nil {
            try RestoreCommand.requireNoCell(in: data)
        } else if CellDirectory.exists(in: data) {
            try leaveLog(node, wrapped: wrapped)
        }
        guard let store = try PromotionLock.store(in: data) else {
            throw PromotionFailure("\(data) belongs to a node that runs: stop the node first")
        }
        try withExtendedLifetime(store) { try marker.write(in: data) }
    }

    /// The promotion changes the store outside the log, so the cell must begin again from this store, as after the restore.
    private static func leaveLog(_ node: NodeConfiguration, wrapped: WrappedStoreKey) throws {
        let data = node.dataDirectory
        let hasFormed = try BackupCommand.attempt { () throws(StoreError) in try CellHistory(at: data).base.index > 0 }
        guard hasFormed || CellDirectory.damagedLog(in: data) != nil || CellDirectory.checkpointIndex(in: data) > 0
        else {
            try CellDirectory.move(in: data, to: "cell.former")
            return
        }
        _ = try GoAloneCommand.leaveCell(node.store) { _ in
            // The files may lag behind the log.
            let store = try StandbyStore.open(configuration: node.store)
            defer { store.close() }
            let warn = { (text: String) in StandardStreams.say("warning: \(text)") }
            try store.overwrite(NodeAdaptation(node, wrapped: wrapped, opens: { _ in true }, warn: warn).settle(store))
            try store.persist()
            return []
        }
        print("The cell begins again from this member. Set the data of any other member aside before you start it.")
    }
}
