import CStore
import StorePorts

/// Limits the rate of a verification: gets the size of each read, may block, and returns false to cancel.
typealias ReadPacer = (Int) -> Bool

/// Names and checksums of RocksDB's table files.
enum TableFile {
    static func name(_ number: UInt64) -> String { RocksLog.digits(number) + ".sst" }

    /// The number of the table at a path; nil for any other file.
    static func number(of path: some StringProtocol) -> UInt64? {
        guard path.hasSuffix(".sst"), let name = path.split(separator: "/").last else { return nil }
        return UInt64(name.dropLast(4))
    }

    /// The number of the table that an error of RocksDB names as corrupt.
    static func corruptTable(in error: StoreError) -> UInt64? {
        guard error.code == .corrupt else { return nil }
        return error.message.split { " :,".contains($0) }.compactMap { number(of: $0) }.first
    }

    /// Reads every block of a table and compares it with its checksum.
    ///
    /// - Throws: `corrupt` when the table is corrupt, missing or on a bad sector; `closed` when the pacer cancels.
    static func verify(_ path: String, pacer: @escaping ReadPacer = { _ in true }) throws(StoreError) {
        let reading = Reading(pacer)
        let message = busbar_table_verify(
            path,
            { context, count in
                guard let context else { return false }
                return Unmanaged<Reading>.fromOpaque(context).takeUnretainedValue().read(count)
            },
            Unmanaged.passUnretained(reading).toOpaque()
        )
        let error = RocksDatabase.takeError(message, "cannot read \(path)")
        if reading.isCancelled { throw StoreError(.closed, "the node is stopping") }
        guard let error else { return }
        // The footer has no checksum, so corruption there can also look like an unsupported format.
        throw error.message.contains("IO error") ? error : StoreError(.corrupt, error.message)
    }

    private final class Reading {
        private let pacer: ReadPacer
        private(set) var isCancelled: Bool = false

        init(_ pacer: @escaping ReadPacer) { self.pacer = pacer }

        func read(_ count: Int) -> Bool {
            isCancelled = isCancelled || !pacer(count)
            return !isCancelled
        }
    }
}
