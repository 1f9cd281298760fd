import EventModel
import Glibc
import SansIO
import StorePorts

/// What a backup consists of, as its file `manifest.json` tells. The manifest is written last.
public struct BackupManifest: Sendable, Equatable {
    /// The node that a backup was made of.
    public struct Origin: Sendable, Equatable {
        /// The node's cell.
        public var cell: String
        /// The node's name.
        public var node: String
        /// The version of the program.
        public var version: String

        /// Creates an origin.
        public init(cell: String, node: String, version: String) {
            self.cell = cell
            self.node = node
            self.version = version
        }
    }

    /// One file of a backup.
    public struct File: Sendable, Equatable {
        /// Relative to the backup, and to the data directory.
        public var path: String
        /// The size.
        public var byteCount: Int
        /// CRC-32C.
        public var checksum: UInt32
    }

    /// Where the changes that follow a backup begin in the log of a cell.
    public struct LogPlace: Sendable, Equatable {
        /// A mark. The backup contains everything before it.
        public var mark: PlacedMark
        /// The last entry that the backup may contain, in part.
        public var end: UInt64
    }

    /// The node.
    public var origin: Origin
    /// When the copied state was current, as `YYYY-MM-DDTHH:MM:SSZ`.
    public var time: String
    /// The place in the log of the cell, or in a ``StoreFeed``; nil for the backup of a lone node.
    public internal(set) var log: LogPlace?
    /// Everything but the manifest itself.
    public internal(set) var files: [File]
    /// Whether the files are those of a ``BackupSeal``: its envelopes, and a backup that is encrypted.
    public internal(set) var isSealed: Bool = false

    /// The number of files.
    public var fileCount: Int { files.count }
    /// The bytes of all files.
    public var byteCount: Int { files.reduce(0) { $0 + $1.byteCount } }

    /// The manifest's own file in a backup.
    public static let name = "manifest.json"
    private static let format = 1
    private static let sealedFormat: Int = 2

    var json: JSONValue {
        let files = files.map { file in
            JSONValue.object([
                "path": .string(file.path), "bytes": .integer(file.byteCount),
                "crc32c": .string(Hexadecimal.text(file.checksum)),
            ])
        }
        var object: JSONObject = [
            "format": .integer(isSealed ? Self.sealedFormat : Self.format), "version": .string(origin.version),
            "cell": .string(origin.cell),
            "node": .string(origin.node), "time": .string(time), "files": .array(files),
        ]
        object["log"] = log.map { .object($0.json) }
        return .object(object)
    }

    /// Reads the manifest of a backup.
    ///
    /// - Throws: what is wrong with it, in words that follow the name of the backup.
    init(_ text: [UInt8]) throws(StoreError) {
        guard let object = (try? JSONValue(parsing: text))?.object, let format = object["format"]?.integer else {
            throw StoreError(.corrupt, "has a corrupt \(Self.name)")
        }
        guard format == Self.format || format == Self.sealedFormat else {
            throw StoreError(.corrupt, "has format \(format), which this version cannot read")
        }
        guard let version = object["version"]?.string, let cell = object["cell"]?.string,
            let node = object["node"]?.string, let time = object["time"]?.string,
            let entries = object["files"]?.array
        else { throw StoreError(.corrupt, "has an incomplete \(Self.name)") }
        origin = Origin(cell: cell, node: node, version: version)
        self.time = time
        isSealed = format == Self.sealedFormat
        log = object["log"]?.object.flatMap(LogPlace.init)
        files = []
        for entry in entries {
            guard let file = entry.object.flatMap(File.init) else {
                throw StoreError(.corrupt, "has an entry in \(Self.name) that is no file: \(entry.text)")
            }
            files.append(file)
        }
    }

    /// Writes the manifest to a backup whose other files are complete.
    func write(to directory: String, _ files: FileOperations) throws(StoreError) {
        let path = "\(directory)/\(Self.name)"
        let file = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard file >= 0 else { throw fileError(errno, "cannot create \(path)") }
        defer { close(file) }
        var code = (json.bytes + [0x0A]).withUnsafeBytes { files.write(file, $0, 0) }
        if code == 0 { code = files.synchronise(file) }
        guard code == 0 else { throw fileError(code, "cannot write \(path)") }
    }

    init(origin: Origin, time: Timestamp, log: LogPlace? = nil, files: [File]) {
        self.origin = origin
        self.log = log
        self.time = CivilTime(time).iso8601
        self.files = files
    }
}

extension BackupManifest.LogPlace {
    fileprivate var json: JSONObject {
        [
            "mark": .integer(mark.index), "markMilliseconds": .integer(mark.time.milliseconds), "end": .integer(end),
        ]
    }

    /// Reads a place; nil if it is incomplete.
    fileprivate init?(_ object: JSONObject) {
        guard let index = object["mark"]?.integer.flatMap({ UInt64(exactly: $0) }),
            let time = object["markMilliseconds"]?.integer,
            let end = object["end"]?.integer.flatMap({ UInt64(exactly: $0) }), index <= end
        else { return nil }
        mark = PlacedMark(index: index, time: Timestamp(milliseconds: Int64(time)))
        self.end = end
    }
}

extension BackupManifest.File {
    /// Reads an entry; nil if it is incomplete, or if its path leads out of the backup.
    fileprivate init?(_ object: JSONObject) {
        guard let path = object["path"]?.string, let byteCount = object["bytes"]?.integer, byteCount >= 0,
            let checksum = object["crc32c"]?.string.flatMap({ UInt32($0, radix: 16) })
        else { return nil }
        let parts = path.split(separator: "/", omittingEmptySubsequences: false)
        guard parts.allSatisfy({ !$0.isEmpty && $0 != "." && $0 != ".." }) else { return nil }
        self.init(path: path, byteCount: byteCount, checksum: checksum)
    }
}
