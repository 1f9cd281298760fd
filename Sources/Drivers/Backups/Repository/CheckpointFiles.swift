/// A file of a checkpoint that is to be uploaded.
package struct CheckpointContent {
    /// Relative to the checkpoint.
    package var path: String
    package var byteCount: Int
    /// Returns exactly the bytes in a range. The ranges come in ascending order.
    package var read: (Range<Int>) throws -> [UInt8]

    package init(path: String, byteCount: Int, read: @escaping (Range<Int>) throws -> [UInt8]) {
        self.path = path
        self.byteCount = byteCount
        self.read = read
    }
}

/// Where a checkpoint is downloaded to. Paths are relative, and cannot leave it.
package protocol CheckpointDestination {
    /// Leaves exactly these files, with these sizes. Returns how many bytes of each were there before.
    func prepare(sizes: [String: Int]) throws -> [String: Int]
    /// Fewer bytes if the file ends early.
    func read(_ path: String, _ range: Range<Int>) throws -> [UInt8]
    func write(_ bytes: [UInt8], to path: String, at offset: Int) throws
}

/// The files of a checkpoint in memory.
package final class MemoryCheckpoint: CheckpointDestination {
    package private(set) var files: [String: [UInt8]]

    package init(_ files: [String: [UInt8]] = [:]) { self.files = files }

    /// For an upload.
    package var contents: [CheckpointContent] {
        files.sorted { $0.key < $1.key }.map { file in
            CheckpointContent(path: file.key, byteCount: file.value.count) { Array(file.value[$0]) }
        }
    }

    package func prepare(sizes: [String: Int]) -> [String: Int] {
        let former: [String: [UInt8]] = files
        files = [:]
        for (path, size) in sizes {
            let kept: [UInt8] = Array((former[path] ?? []).prefix(size))
            files[path] = kept + [UInt8](repeating: 0, count: size - kept.count)
        }
        return former.mapValues(\.count)
    }

    package func read(_ path: String, _ range: Range<Int>) -> [UInt8] {
        Array((files[path] ?? []).dropFirst(range.lowerBound).prefix(range.count))
    }

    package func write(_ bytes: [UInt8], to path: String, at offset: Int) {
        precondition(offset + bytes.count <= files[path]?.count ?? 0, "the file was prepared")
        files[path]?.replaceSubrange(offset..<offset + bytes.count, with: bytes)
    }
}
