import Glibc
import SansIO
import StorePorts

/// A block of the history, compressed and then encrypted. It is stored, and sent to the leader, like any other block.
///
/// Its search keys, which are hashes of ids, precede the ciphertext, so a standby can index and search without a key.
package enum EncryptedHistoryBlock {
    private static let marker: UInt32 = 0xFF42_4548

    static func encrypt(_ block: [UInt8], with cipher: BlockCipher, _ packer: HistoryPacker, _ find: HistoryFiles.Keys)
        -> [UInt8]?
    {
        var keys: Set<UInt32> = []
        block.withUnsafeBytes { find($0) { keys.insert($0) } }
        var head: [UInt8] = []
        head.appendInteger(marker)
        head.appendInteger(UInt32(keys.count))
        for key in keys { head.appendInteger(key) }
        return packer.pack(block, time: 0).flatMap { try? head + cipher.encrypt($0, context: head) }
    }

    /// Extends a function that finds the keys of blocks to encrypted ones.
    static func keys(or find: @escaping HistoryFiles.Keys) -> HistoryFiles.Keys {
        { block, visit in
            guard let end = headBytes(of: block) else { return find(block, visit) }
            for offset in stride(from: 8, to: end, by: 4) { visit(word(at: offset, of: block)) }
        }
    }

    /// Decrypts the blocks of a search, and counts those that fail authentication as damaged. Unencrypted blocks are dropped.
    package static func decrypt(_ findings: HistoryFindings, with cipher: BlockCipher?) -> HistoryFindings {
        var plain = findings
        plain.blocks = []
        for block in findings.blocks {
            guard let end = block.withUnsafeBytes(headBytes) else {
                if cipher == nil { plain.blocks.append(block) }
                continue
            }
            let packed = try? cipher?.decrypt(Array(block[end...]), context: Array(block[..<end]))
            let expanded = packed?.withUnsafeBytes { bytes -> [UInt8]? in
                guard let head = HistoryPacker.Head(bytes) else { return nil }
                return HistoryPacker.expand(UnsafeRawBufferPointer(rebasing: bytes[HistoryPacker.headBytes...]), head)
            }
            if let expanded { plain.blocks.append(expanded) } else { plain.damaged += 1 }
        }
        return plain
    }

    /// Decrypts the blocks of a page, which ends early if they expand beyond `bytes`. Those that cannot be read become empty.
    package static func decrypt(_ page: HistoryPage, with cipher: BlockCipher?, bytes: Int) -> HistoryPage {
        var plain: HistoryPage = page
        plain.blocks = []
        var room: Int = max(1, bytes)
        for var block in page.blocks where room > 0 {
            var findings = HistoryFindings()
            findings.blocks = [block.bytes]
            block.bytes = decrypt(findings, with: cipher).blocks.first ?? []
            room -= block.bytes.count
            plain.blocks.append(block)
        }
        plain.hasMore = page.hasMore || plain.blocks.count < page.blocks.count
        return plain
    }

    /// Deletes the files from before encryption. No file has both kinds of blocks.
    static func removePlaintextFiles(in directory: String) {
        for name in (try? DirectoryEntry.names(in: directory)) ?? [] where isPlaintext("\(directory)/\(name)") {
            unlink("\(directory)/\(name)")
        }
    }

    /// Whether a file is missing or has contents that do not begin with an encrypted block.
    static func isPlaintext(_ path: String) -> Bool {
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return errno == ENOENT }
        defer { close(file) }
        return lseek(file, 0, SEEK_END) > 0 && HistorySearch.read(file, at: 0)?.block.withUnsafeBytes(headBytes) == nil
    }

    private static func headBytes(of block: UnsafeRawBufferPointer) -> Int? {
        guard block.count >= 8, word(at: 0, of: block) == marker else { return nil }
        let end = 8 + 4 * Int(word(at: 4, of: block))
        return end <= block.count ? end : nil
    }

    private static func word(at offset: Int, of block: UnsafeRawBufferPointer) -> UInt32 {
        UInt32(bigEndian: block.loadUnaligned(fromByteOffset: offset, as: UInt32.self))
    }
}
