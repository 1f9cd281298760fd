import Backups
import CellMember
import Foundation
import NodeSettings
import NodeSupport
import Offsite
import SansIO

/// Sets the store of a data directory aside, and puts another one in its place. It deletes nothing.
///
/// The directory may be a mount point, a link, or in a folder of root. So it stays, and its content moves to a folder inside it.
/// A file records the moves before they begin. No node starts while it is there, and ``finish()`` completes them.
struct StoreSwap {
    private struct Moves: JSONRecord {
        /// The name of the folder for the former store.
        let folder: String
        /// Paths within the data directory. Those that leave are forgotten before any arrives under the same name.
        var leaving: [String]
        let arriving: [String]
    }

    let data: String

    /// What the names of the folders for former stores begin with.
    static let folderPrefix: String = "former"
    /// What belongs to a store. All else is the node's own, such as its certificates and the commands that wait.
    private static let parts: [String] = [
        "rocksdb", "journal", "sequence", "changes", "format", "version", "corruption", "checkpoint.partial",
        "checkpoint.ready", "store.damaged", "offsite.links", "history", "cell", "cell.former", "cell.damaged",
        "drained",
        "going-alone.json", "recovery.json", "restore.progress", "restore.download", "identities.version",
        "settings.seen",
        "inviter-id", Unpromoted.name, Superseded.name,
    ]

    /// Where the new store is prepared.
    var staging: String { data + "/restore.new" }
    private var record: String { data + "/setting-aside.json" }

    var hasStore: Bool {
        ["rocksdb", "journal"].contains { RecoveryKit.exists("\(data)/\($0)") } || CellDirectory.exists(in: data)
    }

    var isUnfinished: Bool { RecoveryKit.exists(record) }

    /// A node would take what is there for a whole store, or begin an empty one.
    func requireFinished() throws {
        guard isUnfinished else { return }
        throw RestoreFailure(
            "`busbar restore` or `busbar recover` was interrupted while it set the store in \(data) aside: run it again"
        )
    }

    /// Runs the work while no node, restore or promotion uses the directory.
    func exclusively<Value>(_ work: () throws -> Value) throws -> Value {
        let locks: [PromotionLock] = try asOwner {
            guard let own = try PromotionLock.work(in: data) else {
                throw RestoreFailure("another restore or a promotion is running in \(data)")
            }
            // A member that waits for a checkpoint has no store open.
            let isMember: Bool = CellDirectory.exists(in: data)
            let member: PromotionLock? = try isMember ? PromotionLock.member(in: data) : nil
            guard let store = try PromotionLock.store(in: data), member != nil || !isMember else {
                throw RestoreFailure("\(data) belongs to a node that runs: stop the node first")
            }
            return [own, store, member].compactMap { $0 }
        }
        return try withExtendedLifetime(locks, work)
    }

    /// Sets the store aside, and installs what `prepare` has put into ``staging``. If that throws, nothing changes.
    /// Returns where the former store is.
    func replaceStore(prepare: () throws -> Void) throws -> String {
        let arriving: [String]
        do {
            try removeStaging()
            guard mkdir(staging, 0o700) == 0 else { throw Self.failure(staging) }
            try prepare()
            try RecoveryDirectory(path: data).giveToOwner(staging)
            arriving = try stagedPaths()
        } catch {
            try removeStaging()
            throw error
        }
        return try begin(leaving: Self.parts + arriving, arriving: arriving)
    }

    /// Sets the node's own files aside too. Returns where they are; nil if there are none.
    func setEverythingAside() throws -> String? {
        guard RecoveryKit.exists(data) else { return nil }
        let earlier: String? = try finish()
        let names: [String] = try FileManager.default.contentsOfDirectory(atPath: data)
            .filter { $0 != "lost+found" && !$0.hasPrefix(Self.folderPrefix) }
        return names.isEmpty ? earlier : try begin(leaving: names.sorted(), arriving: [])
    }

    /// Completes the moves that were interrupted. Returns where the former store is; nil if there were none.
    func finish() throws -> String? {
        guard isUnfinished else { return nil }
        guard let moves = Moves(json: Array(try TextFile.read(record).utf8)) else {
            throw RestoreFailure("\(record) is corrupt. Move the content of \(data) away, and restore again")
        }
        return try asOwner { try complete(moves) }
    }

    /// A backup may have the identity file, also in a folder that has other files of the node.
    private func stagedPaths() throws -> [String] {
        let files: FileManager = .default
        return try files.contentsOfDirectory(atPath: staging).filter { $0 != "lock" }.sorted().flatMap { name in
            var isFolder: ObjCBool = false
            guard !Self.parts.contains(name), files.fileExists(atPath: "\(staging)/\(name)", isDirectory: &isFolder),
                isFolder.boolValue
            else { return [name] }
            let inner: [String] = try files.subpathsOfDirectory(atPath: "\(staging)/\(name)")
            return inner.filter { path in !inner.contains { $0.hasPrefix(path + "/") } }.map { "\(name)/\($0)" }
        }
    }

    private func begin(leaving: [String], arriving: [String]) throws -> String {
        let folder: String = URL(fileURLWithPath: RecoveryKit.unused("\(data)/\(Self.folderPrefix)")).lastPathComponent
        let moves = Moves(folder: folder, leaving: leaving, arriving: arriving)
        return try asOwner {
            try DurableFile.write(moves.jsonBytes, to: record, owner: nil)
            return try complete(moves)
        }
    }

    private func complete(_ given: Moves) throws -> String {
        var moves: Moves = given
        let place: String = "\(data)/\(moves.folder)"
        try Self.move(moves.leaving, from: data, to: place)
        if !moves.arriving.isEmpty {
            moves.leaving = []
            try DurableFile.write(moves.jsonBytes, to: record, owner: nil)
            try Self.move(moves.arriving, from: staging, to: data)
        }
        try removeStaging()
        try FileManager.default.removeItem(atPath: record)
        try DurableFile.syncDirectory(of: record)
        return place
    }

    /// Skips what has been moved already, or never existed.
    private static func move(_ paths: [String], from source: String, to target: String) throws {
        for path in paths where RecoveryKit.exists("\(source)/\(path)") {
            try FileManager.default.createDirectory(
                atPath: URL(fileURLWithPath: "\(target)/\(path)").deletingLastPathComponent().path,
                withIntermediateDirectories: true,
                attributes: [.posixPermissions: 0o700]
            )
            guard rename("\(source)/\(path)", "\(target)/\(path)") == 0 else { throw failure("\(source)/\(path)") }
            try DurableFile.syncDirectory(of: "\(target)/\(path)")
        }
    }

    private func removeStaging() throws {
        if RecoveryKit.exists(staging) { try FileManager.default.removeItem(atPath: staging) }
    }

    private func asOwner<Value>(_ work: () throws -> Value) throws -> Value {
        let owner: DataOwner = try .init(of: data)
        defer { owner.end() }
        return try work()
    }

    private static func failure(_ path: String) -> RestoreFailure {
        RestoreFailure("the former data cannot be set aside: \(path): \(String(cString: strerror(errno)))")
    }
}
