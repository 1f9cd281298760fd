import Synchronization

/// The contents of configuration, key and certificate files as they were first read.
///
/// While a snapshot is current, readers take from it the files that it has, and add the others.
public final class FileSnapshot: Sendable {
    /// The snapshot of this task; nil to read the disk alone.
    @TaskLocal public static var current: FileSnapshot?

    private let files: Mutex<[String: [UInt8]]>

    /// Creates a snapshot with contents by path.
    public init(_ contents: [String: [UInt8]] = [:]) { files = Mutex(contents) }

    /// The contents by path.
    public var contents: [String: [UInt8]] { files.withLock { $0 } }

    /// Returns a file from the current snapshot, or else from `load`.
    public static func read<Failure: Error>(
        _ path: String,
        or load: (String) throws(Failure) -> [UInt8]
    ) throws(Failure) -> [UInt8] {
        if let bytes = current?.contents[path] { return bytes }
        let bytes = try load(path)
        current?.files.withLock { $0[path] = bytes }
        return bytes
    }
}
