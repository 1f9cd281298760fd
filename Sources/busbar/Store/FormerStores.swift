import Foundation
import NodeSettings
import Offsite
import Replication
import StorePorts

/// Finds the directories that had a store before it was restored: those that ``StoreSwap`` has made, and those that an operator has
/// moved aside under any name.
struct FormerStores {
    private let data: String
    private let identity: StoreIdentity

    init(of data: String, identity: StoreIdentity) {
        self.data = URL(fileURLWithPath: data).standardizedFileURL.path
        self.identity = identity
    }

    /// The folders of ``StoreSwap`` in a data directory, the latest first.
    static func folders(in data: String) throws -> [String] {
        guard RecoveryKit.exists(data) else { return [] }
        let names: [String] = try FileManager.default.contentsOfDirectory(atPath: data)
        return names.filter { $0.hasPrefix(StoreSwap.folderPrefix) }.sorted { ($0.count, $0) > ($1.count, $1) }
            .map { "\(data)/\($0)" }
    }

    /// The other data directories of the same owner in the same folder, unless a node uses them. A backup has no `lock`.
    private var neighbours: [String] {
        let parent: URL = URL(fileURLWithPath: data).deletingLastPathComponent()
        var own = stat()
        guard stat(data, &own) == 0, access(parent.path, R_OK | X_OK) == 0 else { return [] }
        let names: [String] =
            Self.attempt(parent.path) { try FileManager.default.contentsOfDirectory(atPath: parent.path) } ?? []
        return names.sorted().map { parent.appendingPathComponent($0).path }.filter { path in
            var other = stat()
            return stat(path, &other) == 0 && other.st_ino != own.st_ino && [own.st_uid, 0].contains(other.st_uid)
                && PromotionLock.isStopped(path)
        }
    }

    /// Whether a directory has this store, at any time.
    func hasStore(at place: String) -> Bool {
        guard FileManager.default.fileExists(atPath: place + "/rocksdb/CURRENT") else { return false }
        return Self.attempt(place) { identity.matches(try StoreIdentity(in: place)) } ?? false
    }

    var inside: [String] { (Self.attempt(data) { try Self.folders(in: data) } ?? []).filter(hasStore) }
    var beside: [String] { neighbours.filter(hasStore) }

    /// Copies the commands that wait in those directories, and in that of a cell's log. Returns what there is to say.
    func carryCommands(log: String? = nil) throws -> [String] {
        func waiting(in place: String) -> [IdentityCommand] {
            do { return try CommandQueue(in: place).commands() } catch {
                StandardStreams.say(
                    "warning: repeat the commands that wait in \(place), which cannot be read: \(error)"
                )
                return []
            }
        }
        let others: [String] = neighbours.filter { RecoveryKit.exists(CommandQueue(in: $0).folder) && hasStore(at: $0) }
        var seen: Set<String> = Set(waiting(in: data).compactMap(\.id))
        var lines: [String] = []
        for place in try Self.folders(in: data).reversed() + others + [log].compactMap({ $0 }) {
            let commands: [IdentityCommand] = waiting(in: place).filter { seen.insert($0.id ?? "").inserted }
            guard !commands.isEmpty else { continue }
            try CommandQueue(in: data).adopt(commands)
            lines.append("The commands that wait in \(place) are carried forward. The node runs them before it serves.")
        }
        return lines
    }

    /// A place that cannot be read causes a warning, because it may be why the store goes back.
    static func attempt<Value>(_ place: String, _ work: () throws -> Value?) -> Value? {
        do { return try work() } catch {
            let reason: String = (error as? StoreError)?.message ?? "\(error)"
            StandardStreams.say("warning: later revocations may be unknown, because \(place) cannot be read: \(reason)")
            return nil
        }
    }
}
