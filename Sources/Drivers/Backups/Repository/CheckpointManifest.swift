import SansIO

/// The files of a checkpoint, and the pieces that they consist of.
struct CheckpointManifest: Equatable, Sendable {
    struct File: Equatable, Sendable {
        var path: String
        var byteCount: Int
        var pieces: [PieceName]
    }

    /// Pieces begin at multiples of this, so a file that has grown shares all but its last one.
    static let pieceBytes: Int = 4 << 20

    /// Whether changes since the previous checkpoint were already absent when this one was written, as after an outage.
    var followsGap: Bool = false
    var files: [File] = []

    var byteCount: Int { files.reduce(0) { $0 + $1.byteCount } }
    var pieces: [PieceName] { files.flatMap(\.pieces) }

    /// Whether a path stays inside of the folder that it is restored to.
    static func isSafe(_ path: String) -> Bool {
        let parts = path.utf8.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
        return path.utf8.count < 1024 && !path.utf8.contains(0)
            && parts.allSatisfy { part in part.contains { $0 != UInt8(ascii: ".") } }
    }

    var encoded: [UInt8] {
        var bytes: [UInt8] = [followsGap ? 1 : 0]
        for file in files {
            bytes.appendInteger(UInt16(file.path.utf8.count))
            bytes += file.path.utf8
            bytes.appendInteger(UInt64(file.byteCount))
            for field in file.pieces.flatMap(\.fields) { bytes.appendInteger(field) }
        }
        return bytes
    }
}

extension CheckpointManifest {
    init?(_ bytes: [UInt8]) {
        var reader = ByteReader(bytes)
        guard let flag = reader.byte(), flag <= 1 else { return nil }
        followsGap = flag == 1
        while reader.remaining > 0 {
            guard let range = reader.integer(UInt16.self).flatMap({ reader.range(Int($0)) }),
                let path = String(validating: bytes[range], as: UTF8.self), Self.isSafe(path),
                let byteCount = reader.integer(UInt64.self).flatMap({ Int(exactly: $0) })
            else { return nil }
            var file = File(path: path, byteCount: byteCount, pieces: [])
            for _ in stride(from: 0, to: byteCount, by: Self.pieceBytes) {
                let fields = (0..<4).compactMap { _ in reader.integer(UInt64.self) }
                guard fields.count == 4 else { return nil }
                file.pieces.append(PieceName(fields: fields))
            }
            files.append(file)
        }
        guard Set(files.map(\.path)).count == files.count else { return nil }
    }
}
