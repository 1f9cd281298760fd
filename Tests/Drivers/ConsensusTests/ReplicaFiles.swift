import Consensus

/// Files in memory that lose what was not synchronised when the machine crashes.
final class ReplicaFiles: LogFilePort {
    /// What a crash takes back.
    private enum Change {
        case created
        case overwrote(offset: Int, old: [UInt8], size: Int)
    }

    private var files: [String: [UInt8]] = [:]
    private var changes: [String: [Change]] = [:]
    /// Thrown by the next calls.
    var failure: LogError?

    func crash() {
        for (name, changes) in changes {
            for change in changes.reversed() {
                switch change {
                case .created: files[name] = nil
                case .overwrote(let offset, let old, let size):
                    guard var bytes = files.removeValue(forKey: name) else { continue }
                    bytes.replaceSubrange(offset..<min(bytes.count, offset + old.count), with: old)
                    if bytes.count > size { bytes.removeLast(bytes.count - size) }
                    files[name] = bytes
                }
            }
        }
        changes = [:]
    }

    func names() throws(LogError) -> [String] { files.keys.sorted() }

    func size(of name: String) throws(LogError) -> Int { files[name]?.count ?? 0 }

    func read(_ name: String, from offset: Int, count: Int) throws(LogError) -> [UInt8] {
        let bytes = files[name] ?? []
        return offset < bytes.count ? Array(bytes[offset..<min(bytes.count, offset + count)]) : []
    }

    func write(_ name: String, _ bytes: [UInt8], at offset: Int) throws(LogError) {
        if let failure { throw failure }
        if files[name] == nil {
            files[name] = []
            changes[name, default: []].append(.created)
        }
        let size = files[name]?.count ?? 0
        let end = min(size, offset + bytes.count)
        let old = offset < end ? Array(files[name]?[offset..<end] ?? []) : []
        changes[name, default: []].append(.overwrote(offset: min(offset, size), old: old, size: size))
        if size < offset { files[name]?.append(contentsOf: [UInt8](repeating: 0, count: offset - size)) }
        files[name]?.replaceSubrange(offset..<max(offset, end), with: bytes)
    }

    func truncate(_ name: String, to size: Int) throws(LogError) {
        if let failure { throw failure }
        guard let count = files[name]?.count, count > size else { return }
        files[name]?.removeLast(count - size)
        changes[name] = nil
    }

    func synchronise(_ name: String) throws(LogError) {
        if let failure { throw failure }
        changes[name] = nil
    }

    func rename(_ name: String, to newName: String) throws(LogError) {
        if let failure { throw failure }
        files[newName] = files.removeValue(forKey: name)
        changes[name] = nil
        changes[newName] = nil
    }

    func remove(_ name: String) throws(LogError) {
        files[name] = nil
        changes[name] = nil
    }
}
