import CRocksDB
import Glibc
import StorePorts

/// Compares RocksDB's MANIFEST and write-ahead logs with what was durable. It changes nothing.
///
/// It runs before RocksDB opens the files. RocksDB would accept a short one, and then delete the files that a repair needs.
struct RocksLogCheck {
    private let rocks: String
    private let logs: [RocksLog]
    private let manifest: RocksLog?

    /// Reads the records of the file `changes` at `path`, for the database in `rocks`.
    init(rocks: String, changes path: String) {
        self.rocks = rocks
        logs = Self.logs(SequenceFile.read(path)?.details ?? [])
        manifest = Self.logs(Watermark.numbers(.manifest, in: path)).first
    }

    private static func logs(_ numbers: [UInt64]) -> [RocksLog] {
        stride(from: 0, to: numbers.count - 1, by: 2).map { RocksLog(number: numbers[$0], byteCount: numbers[$0 + 1]) }
    }

    /// The MANIFEST that the file `CURRENT` names; nil if either is missing or `CURRENT` is corrupt.
    static func currentManifest(in rocks: String) -> String? {
        guard let text = SmallFile.text(at: rocks + "/CURRENT"), text.hasPrefix("MANIFEST-"), text.hasSuffix("\n"),
            access("\(rocks)/\(text.dropLast())", F_OK) == 0
        else { return nil }
        return String(text.dropLast())
    }

    func manifestProblem() throws(StoreError) -> Corruption? {
        let current = rocks + "/CURRENT"
        guard let name = Self.currentManifest(in: rocks) else {
            // Missing permissions are no corruption.
            if access(current, F_OK) == 0 || errno != ENOENT { _ = try SmallFile.bytes(at: current) }
            return Corruption(file: "rocksdb/CURRENT", detail: "\(current) is missing, or names no existing MANIFEST")
        }
        guard let manifest, name == "MANIFEST-" + RocksLog.digits(manifest.number) else { return nil }
        return try problem(name, manifest)
    }

    func logProblems() throws(StoreError) -> [Corruption] {
        let present = RocksLog.all(in: rocks).map(\.number)
        var found: [Corruption] = []
        let isAnyMissing = logs.contains { $0.byteCount > 0 && !present.contains($0.number) }
        let oldestNeeded = isAnyMissing ? oldestNeededLog() : nil
        for log in logs {
            let name = RocksLog.digits(log.number) + ".log"
            if present.contains(log.number) {
                if let problem = try problem(name, log) { found.append(problem) }
            } else if log.number > present.last ?? 0 || (log.byteCount > 0 && log.number >= oldestNeeded ?? .max) {
                found.append(Corruption(file: "rocksdb/" + name, detail: "\(rocks)/\(name) is missing"))
            }
        }
        return found
    }

    private func problem(_ name: String, _ durable: RocksLog) throws(StoreError) -> Corruption? {
        let path = "\(rocks)/\(name)"
        var status = stat()
        guard stat(path, &status) == 0 else { throw fileError(errno, "cannot examine \(path)") }
        let detail =
            status.st_size < durable.byteCount
            ? "has \(status.st_size) bytes, but \(durable.byteCount) were on disk"
            : try durable.firstDamage(at: path).map { "is corrupt at byte \($0)" }
        return detail.map { Corruption(file: "rocksdb/" + name, detail: "\(path) \($0)") }
    }

    /// RocksDB deletes the logs before this one, because tables have their rows. Nil if the MANIFEST cannot be read, which opening the
    /// database then reports.
    private func oldestNeededLog() -> UInt64? {
        let options = rocksdb_options_create()
        defer { rocksdb_options_destroy(options) }
        rocksdb_options_set_paranoid_checks(options, 0)
        rocksdb_options_set_max_open_files(options, 64)
        var message: UnsafeMutablePointer<CChar>?
        let database = rocksdb_open_for_read_only(options, rocks, 0, &message)
        guard RocksDatabase.takeError(message, "cannot read \(rocks)") == nil else { return nil }
        defer { rocksdb_close(database) }
        var number: UInt64 = 0
        return rocksdb_property_int(database, "rocksdb.min-log-number-to-keep", &number) == 0 ? number : nil
    }
}
