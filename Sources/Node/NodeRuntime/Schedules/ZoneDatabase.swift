import EmbeddedStore
import Glibc

/// The files of a time-zone database: a directory with one file for each zone.
package struct ZoneDatabase {
    let directory: String

    /// The directory that the variable `TZDIR` names, or the usual one.
    static var systemDirectory: String {
        let named = getenv("TZDIR").map { String(cString: $0) } ?? ""
        return named.isEmpty ? "/usr/share/zoneinfo" : named
    }

    /// Files that are looked at. The database has about 600 zones.
    private static let maximumFiles = 4_000
    private static let maximumSize = 256 * 1_024

    /// Whether a zone can have this name. All zones of the database begin with a capital letter, while `posix`, `right` and
    /// `localtime` do not: they are other versions of the zones, or depend on the machine.
    static func isZoneName(_ name: some StringProtocol) -> Bool {
        guard name.utf8.count <= 50, let first = name.utf8.first, (0x41...0x5A).contains(first) else { return false }
        return name.split(separator: "/", omittingEmptySubsequences: false).allSatisfy { part in
            !part.isEmpty
                && part.utf8.allSatisfy { byte in
                    (0x61...0x7A).contains(byte | 0x20) || (0x30...0x39).contains(byte) || "+-_".utf8.contains(byte)
                }
        }
    }

    /// The content of a zone's file; nil if there is none.
    func read(_ name: String) -> [UInt8]? {
        let descriptor = open("\(directory)/\(name)", O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard descriptor >= 0 else { return nil }
        defer { close(descriptor) }
        var facts = stat()
        guard fstat(descriptor, &facts) == 0, facts.st_mode & S_IFMT == S_IFREG, facts.st_size <= Self.maximumSize
        else { return nil }
        return [UInt8](unsafeUninitializedCapacity: Int(facts.st_size)) { buffer, count in
            while count < buffer.count, let start = buffer.baseAddress {
                let length = Glibc.read(descriptor, start + count, buffer.count - count)
                guard length > 0 else { return }
                count += length
            }
        }
    }

    /// The names of the zones, and in one number which files they are and when these changed. It takes about a millisecond.
    func stamp() -> (value: UInt64, names: [String]) {
        var sum: UInt64 = 0
        var names: [String] = []
        visit { name, facts in
            var hash = FileHash()
            hash.add(Array(name.utf8))
            let times = [facts.st_mtim, facts.st_ctim].flatMap { [$0.tv_sec, $0.tv_nsec] }
            for number in times + [Int(facts.st_ino), Int(facts.st_size)] { hash.add(number) }
            sum &+= hash.value
            if name != ZoneLinks.file { names.append(name) }
        }
        return (sum, names)
    }

    /// The names and contents of zones in one number. It takes some milliseconds.
    func digest(of names: [String]) -> UInt64 {
        names.reduce(into: 0) { sum, name in
            guard let bytes = read(name) else { return }
            var hash = FileHash()
            hash.add(Array(name.utf8))
            hash.add(bytes)
            sum &+= hash.value
        }
    }

    /// Visits the zones' files and the list of links, in no order.
    private func visit(_ body: (String, stat) -> Void) {
        var folders = [""]
        var rest = Self.maximumFiles
        while let folder = folders.popLast() {
            try? DirectoryEntry.each(in: "\(directory)/\(folder)") { entry in
                let name = folder + entry.name
                var facts = stat()
                guard rest > 0, Self.isZoneName(name) || name == ZoneLinks.file,
                    stat("\(directory)/\(name)", &facts) == 0
                else { return }
                rest -= 1
                if facts.st_mode & S_IFMT == S_IFDIR {
                    folders.append(name + "/")
                } else if facts.st_mode & S_IFMT == S_IFREG {
                    body(name, facts)
                }
            }
        }
    }
}

/// FNV-1a with 64 bits, which recognises changed files.
private struct FileHash {
    private(set) var value: UInt64 = 0xCBF2_9CE4_8422_2325

    mutating func add(_ bytes: [UInt8]) {
        bytes.withUnsafeBytes { add($0) }
    }

    /// With `for`, a debug build would spend a tenth of a second here at every start.
    private mutating func add(_ bytes: UnsafeRawBufferPointer) {
        guard var next = bytes.baseAddress?.assumingMemoryBound(to: UInt8.self) else { return }
        let end: UnsafePointer<UInt8> = next + bytes.count
        while next < end {
            value = (value ^ UInt64(next.pointee)) &* 0x100_0000_01B3
            next += 1
        }
    }

    mutating func add(_ number: Int) {
        withUnsafeBytes(of: number) { add($0) }
    }
}
