import Glibc
import SansIO
import StorePorts

/// A checkpoint in the data directory, in the format of a ``Backup``. Tables and complete journal segments are hard links, so it takes
/// little space until the store replaces them. If space gets short then, the folder is removed under its reader.
///
/// Backups and the checkpoints of members can be made at the same time.
package final class LinkedCheckpoint: Sendable {
    /// The files but the manifest itself, which is in the folder too.
    package let manifest: BackupManifest
    /// Repeat the changes from the mark on: either none, or at least those up to the end.
    package let place: BackupManifest.LogPlace
    /// When the state was current, by the machine's clock.
    package let time: Timestamp
    private let links: CheckpointLinks

    package var folder: String { links.path }

    /// Makes a checkpoint, and verifies its files. `begun` gets the mark before they are read.
    init(
        of feed: StoreFeed,
        origin: BackupManifest.Origin,
        others: [String],
        begun: (PlacedMark) throws(StoreError) -> Void
    ) throws(StoreError) {
        let links = try CheckpointLinks(of: feed)
        do throws(StoreError) {
            let moment = try feed.takeMoment(linkingInto: links.path + "/rocksdb")
            try links.watch(moment.journal)
            guard let log = moment.log else {
                throw StoreError(.full, "the log of the cell has no capacity for a mark")
            }
            try begun(log.mark)
            let copier = FileCopier(files: feed.journal.files) { links.loss != nil }
            var files = try Self.complete(moment, in: links.path, of: feed, copier)
            for path in ["format"] + others { files.append(try copier.copy(path, from: feed.data, to: links.path)) }
            let written = BackupManifest(origin: origin, time: moment.time, log: log, files: files)
            try written.write(to: links.path, copier.files)
            if let loss = links.loss { throw loss }
            (manifest, place, time) = (written, log, moment.time)
        } catch {
            let cause = links.loss ?? error
            links.release()
            throw cause
        }
        self.links = links
    }

    deinit { links.release() }

    /// Throws why the folder is gone, if it is. Call it after the last read: only then is what was read the checkpoint.
    package func check() throws(StoreError) {
        if let loss = links.loss { throw loss }
    }

    /// Removes the folder.
    package func release() { links.release() }

    private static func complete(
        _ moment: StoreMoment,
        in path: String,
        of feed: StoreFeed,
        _ copier: FileCopier
    ) throws(StoreError) -> [BackupManifest.File] {
        try FileCopier.makeDirectory(path + "/journal")
        var rest = moment.journal
        var linked: [String] = []
        // The last segment still grows, and an earlier one may have been released since the moment.
        rest.segments.removeAll { segment in
            let name = "journal/\(segment.file.path.split(separator: "/").last ?? "")"
            guard segment.file !== moment.journal.segments.last?.file, link(segment.file.path, "\(path)/\(name)") == 0
            else { return false }
            linked.append(name)
            return true
        }
        let reserve = feed.journal.configuration.minimumFreeBytes
        try copier.requireRoom(for: rest.segments.reduce(0) { $0 + $1.size }, beside: reserve, in: feed.data)
        var files = try copier.copy(rest, to: path)
        try moment.verify(journal: path + "/journal", rocks: path + "/rocksdb", copier, feed.integrity)
        try moment.writeNumbers(to: path, copier.files)
        let tables = try DirectoryEntry.names(in: path + "/rocksdb").sorted().map { "rocksdb/" + $0 }
        for name in linked + tables + ["sequence", "changes"] { files.append(try copier.examine(name, in: path)) }
        return files
    }
}
