import Consensus
import Foundation
import StorePorts

/// The files of a log that is only read: what the log writes when it is opened stays in memory.
final class UnchangedLogFiles: LogFilePort {
    private let path: String
    private var written: [String: [UInt8]] = [:]
    private var removed: Set<String> = []

    init(path: String) { self.path = path }

    func names() throws(LogError) -> [String] {
        do {
            let found = try FileManager.default.contentsOfDirectory(atPath: path)
            return Set(found).union(written.keys).subtracting(removed).sorted()
        } catch {
            throw LogError(.failed, "cannot read \(path): \(error.localizedDescription)")
        }
    }

    func size(of name: String) throws(LogError) -> Int {
        if let bytes = written[name] { return bytes.count }
        guard let size = FilePart.size(of: "\(path)/\(name)") else {
            throw LogError(.failed, "cannot examine \(path)/\(name)")
        }
        return size
    }

    func read(_ name: String, from offset: Int, count: Int) throws(LogError) -> [UInt8] {
        if let bytes = written[name] { return Array(bytes.dropFirst(offset).prefix(count)) }
        let left = try size(of: name) - offset
        guard left > 0 else { return [] }
        do throws(StoreError) {
            return try FilePart.read("\(path)/\(name)", from: offset, count: min(count, left))
        } catch {
            throw LogError(.failed, error.message)
        }
    }

    func write(_ name: String, _ bytes: [UInt8], at offset: Int) throws(LogError) {
        var whole = try content(of: name)
        if whole.count < offset + bytes.count {
            whole += [UInt8](repeating: 0, count: offset + bytes.count - whole.count)
        }
        whole.replaceSubrange(offset..<offset + bytes.count, with: bytes)
        written[name] = whole
        removed.remove(name)
    }

    func truncate(_ name: String, to size: Int) throws(LogError) {
        written[name] = Array(try content(of: name).prefix(size))
    }

    func synchronise(_ name: String) {}

    func remove(_ name: String) {
        written[name] = nil
        removed.insert(name)
    }

    private func content(of name: String) throws(LogError) -> [UInt8] {
        guard written[name] != nil || FilePart.size(of: "\(path)/\(name)") != nil else { return [] }
        return try read(name, from: 0, count: .max)
    }
}
