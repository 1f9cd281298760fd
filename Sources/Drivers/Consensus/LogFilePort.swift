/// Files in one directory, as ``CellLog`` uses them. The simulator has files that lose what was not synchronised.
///
/// All calls return when they are done. Only ``synchronise(_:)`` puts anything on disk. A thread that runs
/// ``CellLog/synchronise()`` uses the files at the same time as the log's own thread.
public protocol LogFilePort: AnyObject {
    /// The names of all files, in no order.
    func names() throws(LogError) -> [String]
    /// The size of a file in bytes.
    func size(of name: String) throws(LogError) -> Int
    /// Reads bytes; fewer than `count` at the end of the file.
    func read(_ name: String, from offset: Int, count: Int) throws(LogError) -> [UInt8]
    /// Writes bytes, and creates the file if it is missing.
    func write(_ name: String, _ bytes: [UInt8], at offset: Int) throws(LogError)
    /// Cuts a file.
    func truncate(_ name: String, to size: Int) throws(LogError)
    /// Puts a file's content and its name on disk.
    func synchronise(_ name: String) throws(LogError)
    /// Removes a file.
    func remove(_ name: String) throws(LogError)
}
