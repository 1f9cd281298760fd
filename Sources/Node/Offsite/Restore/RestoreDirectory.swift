import EmbeddedStore
import Foundation
import NodeSettings
import SansIO
import TLS

/// The files of a restore in a data directory. The marker ``Unpromoted`` is there before any file of the store.
package final class RestoreDirectory {
    /// Where an interrupted restore goes on.
    struct Progress: Equatable {
        /// Just before a mark, because changes refer to earlier ones back to the latest mark.
        var resumption: RecoveryPoint
        /// The store is inconsistent unless the changes up to here are repeated.
        var minimumIndex: UInt64
    }

    let path: String
    private(set) var marker: Unpromoted
    private let lock: PromotionLock

    private static let folders: [String] = ["rocksdb", "journal"]

    var download: String { path + "/restore.download" }
    private var progressFile: String { path + "/restore.progress" }

    /// Locks the directory unless the caller has the lock, and creates it if it is missing.
    init(_ path: String, url: String, lock: PromotionLock?) throws {
        try Self.check(path, url: url)
        guard mkdir(path, 0o700) == 0 || errno == EEXIST else { throw Self.failure("create", path) }
        guard let lock = try lock ?? PromotionLock.work(in: path) else {
            throw RestoreFailure("another restore or a promotion is running in \(path)")
        }
        // A promotion may have ended in between.
        try Self.check(path, url: url)
        (self.path, self.lock) = (path, lock)
        marker = try Unpromoted(in: path) ?? Unpromoted(url: url, newest: .first)
    }

    /// Refuses a directory with a store, unless that is an unpromoted restore of the same URL.
    package static func check(_ path: String, url: String) throws {
        guard let marker = try Unpromoted(in: path) else {
            guard hasStore(path) else { return }
            throw RestoreFailure("\(path) already has a store. Restore to an empty directory, or move the data away")
        }
        guard marker.url == url else {
            throw RestoreFailure("\(path) has a restore of \(marker.url). Move the data away to restore another URL")
        }
        guard marker.promotingTo == nil else {
            throw RestoreFailure("the promotion of \(path) was interrupted: run `busbar promote` again")
        }
    }

    private static func hasStore(_ path: String) -> Bool {
        folders.contains { FileManager.default.fileExists(atPath: "\(path)/\($0)") }
    }

    /// Lets the store be promoted at a point. Nil forbids that, and must precede every change of the store.
    func publish(_ point: RecoveryPoint?) throws {
        guard point != marker.point else { return }
        try changeMarker { $0.point = point }
    }

    /// Records the state from which the store has the rows that do not go back in time.
    func setAccess(_ point: RecoveryPoint) throws { try changeMarker { $0.access = point } }

    private func changeMarker(_ change: (inout Unpromoted) -> Void) throws {
        var next = marker
        change(&next)
        try next.write(in: path)
        marker = next
    }

    /// Nil unless a restore can go on with the store.
    var progress: Progress? {
        guard let words = (try? TextFile.read(progressFile))?.split(separator: " "), words.count == 2,
            let point = RecoveryPoint(text: String(words[0])), let index = UInt64(words[1]), Self.hasStore(path)
        else { return nil }
        return Progress(resumption: point, minimumIndex: index)
    }

    func setProgress(_ progress: Progress?) throws {
        guard progress != nil || FileManager.default.fileExists(atPath: progressFile) else { return }
        try DurableFile.write(progress.map { "\($0.resumption.text) \($0.minimumIndex)" } ?? "", to: progressFile)
    }

    /// The store must be closed.
    func removeStore() throws {
        try publish(nil)
        try setProgress(nil)
        try FollowerGains(in: path).keep([])
        for name in Self.folders + ["corruption"] where FileManager.default.fileExists(atPath: "\(path)/\(name)") {
            try FileManager.default.removeItem(atPath: "\(path)/\(name)")
        }
    }

    /// Replaces the store, which must be closed, by the downloaded checkpoint. `newest` is the bucket's highest incarnation.
    func installDownload(newest: Incarnation, until: Timestamp?) throws {
        let files = FileManager.default
        try changeMarker { ($0.newest, $0.until, $0.point, $0.access) = (newest, until, nil, nil) }
        try removeStore()
        var folders: Set<String> = [path]
        for name in try files.subpathsOfDirectory(atPath: download).sorted() where name != BackupManifest.name {
            let (source, target) = ("\(download)/\(name)", "\(path)/\(name)")
            if try files.attributesOfItem(atPath: source)[.type] as? FileAttributeType == .typeDirectory {
                guard mkdir(target, 0o700) == 0 || errno == EEXIST else { throw Self.failure("create", target) }
                folders.insert(target)
            } else {
                try Self.synchronize(source)
                guard rename(source, target) == 0 else { throw Self.failure("rename", source) }
            }
        }
        for folder in folders { try Self.synchronize(folder) }
        try files.removeItem(atPath: download)
    }

    private static func synchronize(_ path: String) throws {
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { throw failure("open", path) }
        defer { close(file) }
        guard fsync(file) == 0 else { throw failure("fsync", path) }
    }

    private static func failure(_ verb: String, _ path: String) -> RestoreFailure {
        RestoreFailure("cannot \(verb) \(path): \(String(cString: strerror(errno)))")
    }
}
