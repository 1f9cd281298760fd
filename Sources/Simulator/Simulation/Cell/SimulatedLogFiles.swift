import Consensus
import SansIO

/// The log files of a simulated member, in memory.
///
/// A crash keeps what was synchronised. Of each later write it keeps all, nothing or a part, in no order, as a disk does.
public final class SimulatedLogFiles: LogFilePort {
    /// A file with the writes that are not on disk yet, and what they replaced.
    private struct File {
        struct Change {
            var offset: Int
            var bytes: [UInt8]
            var replaced: [UInt8]
            var size: Int
        }

        var content: [UInt8] = []
        var changes: [Change] = []
        var isNameOnDisk = false

        mutating func write(_ bytes: [UInt8], at offset: Int) {
            let end = offset + bytes.count
            let replaced = offset < content.count ? Array(content[offset..<min(end, content.count)]) : []
            changes.append(Change(offset: offset, bytes: bytes, replaced: replaced, size: content.count))
            put(bytes, at: offset)
        }

        mutating func put(_ bytes: [UInt8], at offset: Int) {
            if offset > content.count { content += [UInt8](repeating: 0, count: offset - content.count) }
            content.replaceSubrange(offset..<min(offset + bytes.count, content.count), with: bytes)
        }

        mutating func cut(to size: Int) {
            guard size < content.count else { return }
            changes.append(Change(offset: size, bytes: [], replaced: Array(content[size...]), size: content.count))
            content.removeSubrange(size...)
        }

        mutating func crash(_ random: inout SeededGenerator) {
            for change in changes.reversed() {
                put(change.replaced, at: change.offset)
                // Damage may have cut the file since.
                content.removeSubrange(min(change.size, content.count)...)
            }
            for change in changes {
                switch UInt8.random(in: 0..<4, using: &random) {
                case 0: continue
                case 1:
                    let first = Int.random(in: 0...change.bytes.count, using: &random)
                    let last = Int.random(in: first...change.bytes.count, using: &random)
                    put(Array(change.bytes[first..<last]), at: change.offset + first)
                default:
                    if change.bytes.isEmpty { content.removeSubrange(min(change.offset, content.count)...) }
                    put(change.bytes, at: change.offset)
                }
            }
            changes = []
        }
    }

    private var files: [String: File] = [:]
    /// Removed files whose removal is not on disk yet.
    private var removed: [(name: String, file: File)] = []
    /// What a crash leaves of a disk that loses what was synchronised.
    private var kept: [String: File]?
    private var random: SeededGenerator

    /// The size of the disk. Writes that need more fail with `full`, after a part of them was written.
    public var capacity = Int.max
    /// Makes each call fail with `failed`.
    public var isBroken = false

    /// Creates an empty directory.
    public init(seed: UInt64) { random = SeededGenerator(seed: seed) }

    /// Bytes of all files.
    public var usedBytes: Int { files.values.reduce(0) { $0 + $1.content.count } }

    /// Ends the machine's power. Open the log anew afterwards.
    public func crash() {
        if let kept { (files, removed) = (kept, []) }
        kept = nil
        // A directory's changes reach the disk in order.
        let count = Int.random(in: 0...removed.count, using: &random)
        for (name, file) in removed[count...] where files[name] == nil && file.isNameOnDisk { files[name] = file }
        removed = []
        for name in files.keys.sorted() {
            if files[name]?.isNameOnDisk == false, Bool.random(using: &random) {
                files[name] = nil
            } else {
                files[name]?.crash(&random)
                files[name]?.isNameOnDisk = true
            }
        }
    }

    /// From now on, the disk only says that it synchronises. The next crash loses everything after this call.
    public func loseWrites() { kept = kept ?? files }

    /// Changes one bit that is on disk. Returns where, or nil if all files are empty.
    @discardableResult
    public func flipBit(in chosen: String? = nil) -> (name: String, offset: Int)? {
        let names = files.keys.sorted().filter { files[$0]?.content.isEmpty == false && $0 == chosen ?? $0 }
        guard let name = names.randomElement(using: &random), let count = files[name]?.content.count else { return nil }
        let offset = Int.random(in: 0..<count, using: &random)
        files[name]?.content[offset] ^= 1 << UInt8.random(in: 0..<8, using: &random)
        return (name, offset)
    }

    /// Removes the end of a file from the disk.
    public func cut(_ name: String, to size: Int) {
        guard let count = files[name]?.content.count, size < count else { return }
        files[name]?.content.removeSubrange(size...)
    }

    private func check(_ name: String? = nil) throws(LogError) {
        if isBroken { throw LogError(.failed, "the simulated disk is broken") }
        if let name, files[name] == nil { throw LogError(.failed, "there is no file \(name)") }
    }

    /// The names of all files, in no order.
    public func names() throws(LogError) -> [String] {
        try check()
        return files.keys.sorted()
    }

    /// The size of a file in bytes.
    public func size(of name: String) throws(LogError) -> Int {
        try check(name)
        return files[name]?.content.count ?? 0
    }

    /// Reads bytes; fewer than `count` at the end of the file.
    public func read(_ name: String, from offset: Int, count: Int) throws(LogError) -> [UInt8] {
        try check(name)
        guard let content = files[name]?.content, offset < content.count else { return [] }
        return Array(content[offset..<min(content.count, offset + count)])
    }

    /// Writes bytes, and creates the file if it is missing.
    public func write(_ name: String, _ bytes: [UInt8], at offset: Int) throws(LogError) {
        try check()
        let room = capacity == .max ? .max : capacity - usedBytes
        let growth = offset + bytes.count - (files[name]?.content.count ?? 0)
        guard growth <= room else {
            let part = Int.random(in: 0...max(0, min(bytes.count, bytes.count - growth + room)), using: &random)
            if part > 0 { files[name, default: File()].write(Array(bytes[..<part]), at: offset) }
            throw LogError(.full, "the simulated disk is full")
        }
        files[name, default: File()].write(bytes, at: offset)
    }

    /// Cuts a file.
    public func truncate(_ name: String, to size: Int) throws(LogError) {
        try check(name)
        files[name]?.cut(to: size)
    }

    /// Puts a file's content and its name on disk.
    public func synchronise(_ name: String) throws(LogError) {
        try check(name)
        if files[name]?.isNameOnDisk == false { removed = [] }
        files[name]?.changes = []
        files[name]?.isNameOnDisk = true
    }

    /// Removes a file.
    public func remove(_ name: String) throws(LogError) {
        try check(name)
        if let file = files.removeValue(forKey: name) { removed.append((name, file)) }
    }
}
