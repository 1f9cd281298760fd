import Checksums
import Glibc
import StorePorts

/// Records on disk the number below which sequences may have been used.
///
/// Writes alternate between two slots, each with a number and a checksum. The newest intact slot counts, so an incomplete
/// write leaves the other one. Further numbers may follow in the slot, with a checksum of their own; versions that do not know
/// them ignore them. Written by the opening thread, and then by one other thread.
final class SequenceFile: Sendable {
    private let descriptor: Int32
    let path: String
    private let files: FileOperations
    private let offset: Int
    /// The value found when the file was opened.
    let found: UInt64
    /// The number of the slot that contained the value. The next write uses the next number.
    let foundTurn: UInt64
    /// The further numbers of that slot.
    let foundDetails: [UInt64]

    struct Slot {
        var turn: UInt64 = 0
        var value: UInt64 = 0
        var details: [UInt64] = []
    }

    private static let slotBytes = 512
    /// How many further numbers a slot has room for.
    static let maximumDetails = 56

    /// Opens or creates the file.
    ///
    /// - Parameters:
    ///   - path: where it is.
    ///   - offset: where the two slots begin.
    ///   - files: how it is written.
    ///   - isExpected: true when other files show that the store was used before.
    /// - Throws: `failed` when the file cannot be read or written, `corrupt` when it is expected but has no intact slot.
    init(path: String, offset: Int = 0, files: FileOperations, isExpected: Bool) throws(StoreError) {
        self.path = path
        self.files = files
        self.offset = offset
        let opened = Glibc.open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard opened >= 0 else { throw fileError(errno, "cannot open \(path)") }
        do {
            let best = try Self.prepare(opened, path, offset, files, isExpected: isExpected)
            found = best.value
            foundTurn = best.turn
            foundDetails = best.details
        } catch {
            Glibc.close(opened)
            throw error
        }
        descriptor = opened
    }

    /// The newest intact slot, read without changing the file; nil if there is none.
    static func read(_ path: String, offset: Int = 0) -> Slot? {
        guard let bytes = try? SmallFile.bytes(at: path) else { return nil }
        let slot = newest(of: bytes.dropFirst(offset) + [UInt8](repeating: 0, count: slotBytes * 2))
        return slot.turn > 0 ? slot : nil
    }

    /// Reads the file. Fills a new one to its full length.
    private static func prepare(
        _ file: Int32,
        _ path: String,
        _ offset: Int,
        _ files: FileOperations,
        isExpected: Bool
    ) throws(StoreError) -> Slot {
        var bytes = [UInt8](repeating: 0, count: slotBytes * 2)
        let count = bytes.withUnsafeMutableBytes { pread(file, $0.baseAddress, $0.count, off_t(offset)) }
        guard count >= 0 else { throw fileError(errno, "cannot read \(path)") }
        let best = newest(of: bytes)
        guard best.turn > 0 || !isExpected else {
            throw StoreError(
                .corrupt,
                "\(path) is missing or corrupt, though the store was open before"
            )
        }
        if count < slotBytes * 2 {
            var code = bytes.withUnsafeBytes { files.write(file, $0, offset) }
            if code == 0 { code = files.synchroniseName(of: path) }
            guard code == 0 else { throw fileError(code, "cannot write \(path)") }
        }
        return best
    }

    private static func newest(of bytes: [UInt8]) -> Slot {
        var best = Slot()
        for slot in 0..<2 {
            bytes.withUnsafeBytes { all in
                var reader = RawReader(UnsafeRawBufferPointer(rebasing: all[(slot * slotBytes)...]))
                guard let turn = reader.take(UInt64.self), let value = reader.take(UInt64.self),
                    let checksum = reader.take(UInt32.self)
                else { return }
                let body = UnsafeRawBufferPointer(rebasing: all[slot * slotBytes..<slot * slotBytes + 16])
                guard checksum == Checksum.crc32c(body), turn > best.turn else { return }
                best = Slot(turn: turn, value: value, details: details(&reader, of: all, slot) ?? [])
            }
        }
        return best
    }

    private static func details(_ reader: inout RawReader, of all: UnsafeRawBufferPointer, _ slot: Int) -> [UInt64]? {
        guard let count = reader.take(UInt32.self), count <= maximumDetails else { return nil }
        var found: [UInt64] = []
        for _ in 0..<count { if let number = reader.take(UInt64.self) { found.append(number) } }
        let start = slot * slotBytes
        let body = UnsafeRawBufferPointer(rebasing: all[start..<start + reader.offset])
        return reader.take(UInt32.self) == Checksum.crc32c(body) ? found : nil
    }

    deinit {
        Glibc.close(descriptor)
    }

    /// Records that sequences below `limit` may be in use. The slots alternate by `turn`, which rises with each write.
    ///
    /// Waits for the disk also in a cell. Otherwise a power failure could leave both slots incomplete.
    func reserve(below limit: UInt64, turn: UInt64) -> Int32 {
        let code = write(limit, turn: turn)
        return code != 0 ? code : files.synchronise(descriptor)
    }

    /// The same without waiting for the disk. Of `details`, the first ones are kept.
    func write(_ limit: UInt64, turn: UInt64, details: [UInt64] = []) -> Int32 {
        var bytes = [UInt8](repeating: 0, count: Self.slotBytes)
        bytes.withUnsafeMutableBytes { slot in
            guard let start = slot.baseAddress else { return }
            var writer = RawWriter(start)
            writer.put(turn)
            writer.put(limit)
            writer.put(Checksum.crc32c(UnsafeRawBufferPointer(start: start, count: 16)))
            let kept = details.prefix(Self.maximumDetails)
            guard !kept.isEmpty else { return }
            writer.put(UInt32(kept.count))
            for number in kept { writer.put(number) }
            writer.put(Checksum.crc32c(UnsafeRawBufferPointer(start: start, count: writer.position - start)))
        }
        return bytes.withUnsafeBytes { files.write(descriptor, $0, offset + Int(turn & 1) * Self.slotBytes) }
    }

    /// Puts what was written on disk: zero, or an error number.
    func synchronise() -> Int32 { files.synchronise(descriptor) }
}
