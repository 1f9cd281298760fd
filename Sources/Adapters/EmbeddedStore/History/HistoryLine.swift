import Glibc
import SansIO
import StorePorts

/// The files of one part of the history. The newest one grows; the others are complete, and have an index.
struct HistoryLine {
    private let settings: HistoryFiles.Settings
    private let files: FileOperations
    private let keys: HistoryFiles.Keys
    private let prefix: String
    private let maximumBytes: Int
    private let lifetime: Duration?
    private var complete: [HistoryIndex] = []
    private var growing: GrowingHistoryFile?
    private var next = 1
    private var cipher: BlockCipher?
    private let packer = HistoryPacker()

    init(
        _ part: HistoryPart,
        _ settings: HistoryFiles.Settings,
        files: FileOperations,
        keys: @escaping HistoryFiles.Keys
    ) {
        self.settings = settings
        self.files = files
        self.keys = EncryptedHistoryBlock.keys(or: keys)
        prefix = "\(part)-"
        // Troubles are rare, and are wanted for longer.
        let quarter = settings.maximumBytes / 4
        maximumBytes = part == .troubles ? quarter : settings.maximumBytes - quarter
        lifetime = part == .troubles ? settings.troubleTime : nil
    }

    private func path(_ number: Int) -> String { "\(settings.directory)/\(prefix)\(number)" }

    /// When the oldest block was written, in milliseconds of the wall clock.
    var since: Int64? { complete.first?.first ?? growing?.first }

    /// Whether files were removed. The first one that is written has the number 1.
    var isTrimmed: Bool { (complete.first?.path ?? growing?.path).map { $0 != path(1) } ?? false }

    /// Finds the files of earlier processes. One without an index is read, and completed unless it is the newest.
    mutating func open() {
        mkdir(settings.directory, 0o700)
        for number in numbers() {
            next = number + 1
            completeGrowing()
            if let index = HistoryIndex(path: path(number)) {
                complete.append(index)
            } else {
                growing = GrowingHistoryFile(reading: path(number), packer, keys)
            }
        }
    }

    /// The numbers of the files, in order.
    private func numbers() -> [Int] {
        let names = (try? DirectoryEntry.names(in: settings.directory)) ?? []
        return names.filter { $0.hasPrefix(prefix) }.compactMap { Int($0.dropFirst(prefix.count)) }.sorted()
    }

    /// Encrypts all later blocks, and deletes the unencrypted files.
    mutating func encrypt(with cipher: BlockCipher) {
        guard self.cipher == nil else { return }
        self.cipher = cipher
        if let path = growing?.path, EncryptedHistoryBlock.isPlaintext(path) { completeGrowing() }
        while let oldest = complete.first, EncryptedHistoryBlock.isPlaintext(oldest.path) { remove() }
    }

    /// Writes a block. Without room, the oldest files go, and at last the block is dropped.
    mutating func write(_ block: [UInt8]) {
        let stored =
            if let cipher { EncryptedHistoryBlock.encrypt(block, with: cipher, packer, keys) } else { Optional(block) }
        guard makeRoom(), let block = stored else { return }
        if growing == nil {
            growing = GrowingHistoryFile(creating: path(next))
            next += 1
        }
        let (packer, keys, files) = (self.packer, self.keys, self.files)
        guard growing?.append(block, packer, keys, files) == true else {
            // Whatever failed, a new file may do better later.
            completeGrowing()
            return
        }
        if growing?.isLarge == true { completeGrowing() }
    }

    private mutating func completeGrowing() {
        if let file = growing, let index = file.complete(files) { complete.append(index) }
        growing = nil
    }

    /// Removes the files that are too many or too old; false if there is no room even so.
    mutating func makeRoom() -> Bool {
        let now = wallClockMilliseconds()
        var bytes = complete.reduce(growing?.size ?? 0) { $0 + $1.size }
        let isOld = { [lifetime] (index: HistoryIndex) in
            lifetime.map { index.last < now - $0.milliseconds } ?? false
        }
        while let oldest = complete.first, bytes > maximumBytes || isOld(oldest) {
            bytes -= oldest.size
            remove()
        }
        while let free = files.freeBytes(settings.directory), free < settings.minimumFreeBytes {
            guard !complete.isEmpty else { return false }
            remove()
        }
        return true
    }

    private mutating func remove() { unlink(complete.removeFirst().path) }

    /// What a search must read. The files may go meanwhile. Without keys, it has all blocks of the growing file.
    func search(for keys: Set<UInt32>?) -> HistorySearch {
        HistorySearch(
            keys: keys ?? [],
            complete: complete,
            growing: growing?.places(of: keys) ?? [],
            path: growing?.path ?? ""
        )
    }

    mutating func close() {
        growing?.close()
        growing = nil
    }
}
