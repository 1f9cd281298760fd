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

    /// The listed cells, and the later ones that have a backup here. `bucket` is the open bucket of a URL.
    ///
    /// A machine that was down when a cell was added does not list it, and may have written the escrow.
    func cells(beyond listed: [String], in bucket: (any Bucket)?) throws -> [String] {
        var found: [String] = listed.isEmpty ? [first] : listed
        for cell in GroupNames.further(than: first) where !found.contains(cell) {
            let exists: Bool =
                try bucket.map { try !$0.list(prefix: "cells/\(cell)/keys/").isEmpty }
                ?? RecoveryKit.exists(place(of: cell))
            guard exists else { break }
            found.append(cell)
        }
        return found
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
