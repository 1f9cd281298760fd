import Backups
import Foundation
import NodeSettings
import Offsite

/// Where the backups of a group's cells are. The first cell has the place that the operator names, so adding a cell moves nothing.
struct GroupPlaces {
    /// A URL or an absolute directory.
    let root: String
    let first: String

    init(_ text: String, first: String) throws {
        root = BucketURL.isURL(text) ? "\(try BucketURL(text))" : URL(fileURLWithPath: text).standardizedFileURL.path
        self.first = first
    }

    /// A directory gets a sibling, because the cell's leader may be on a machine that has no such directory.
    private func suffix(of cell: String) -> String { BucketURL.isURL(root) ? "/cells/\(cell)" : ".\(cell)" }

    func place(of cell: String) -> String { cell == first ? root : root + suffix(of: cell) }

    /// The further cell whose place the operator has named, instead of the group's.
    var namedCell: String? { GroupNames.further(than: first).first { root.hasSuffix(suffix(of: $0)) } }

    /// The places of the group in which the root is the place of a further cell.
    func group(of cell: String) throws -> GroupPlaces {
        precondition(namedCell == cell, "the root ends with the cell's suffix")
        return try GroupPlaces(String(root.dropLast(suffix(of: cell).count)), first: first)
    }

    /// `bucket` is the open bucket of a URL.
    func hasBackup(of cell: String, in bucket: (any Bucket)?) throws -> Bool {
        try bucket.map { try !$0.list(prefix: "cells/\(cell)/keys/").isEmpty } ?? RecoveryKit.exists(place(of: cell))
    }

    /// The listed cells, and the others that have a backup here. A removal leaves a gap in the names.
    func cells(beyond listed: [String], in bucket: (any Bucket)?) throws -> [String] {
        let known: [String] = listed.isEmpty ? [first] : listed
        return try known
            + GroupNames.further(than: first).filter { try !known.contains($0) && hasBackup(of: $0, in: bucket) }
    }

    /// Makes the folder of a further cell in a directory that serves as a bucket. It refuses one that is not mounted.
    func prepare(for cell: String) throws {
        guard cell != first, case .directory(let path) = try BucketURL(root) else { return }
        let marker: String = "\(path)\(suffix(of: cell))/\(DirectoryBucket.marker)"
        guard !RecoveryKit.exists(marker) else { return }
        let owner: DataOwner = try DataOwner(of: path)
        defer { owner.end() }
        // The bucket gives folders and files the permissions that all members need, but takes no name with a leading dot.
        let draft: String = "cells/\(cell)/marker"
        try DirectoryBucket(path: path).put(draft, [])
        guard rename("\(path)/\(draft)", marker) == 0 else {
            throw BucketFailure("cannot write \(marker): \(String(cString: strerror(errno)))")
        }
        try DurableFile.syncDirectory(of: marker)
    }
}

extension RecoveryKit {
    /// Reads a kit for a backup, which may be that of a further cell of the kit's group.
    init(file: String, opening backup: String) throws {
        let kit: RecoveryKit = try RecoveryKit(file: file)
        self = try GroupPlaces(backup, first: kit.cell).namedCell.map(kit.forCell) ?? kit
    }
}
