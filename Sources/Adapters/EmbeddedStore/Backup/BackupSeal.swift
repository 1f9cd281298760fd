import SansIO
import StorePorts

/// The key of a backup whose files are encrypted as a whole, so that the store key does not open it.
///
/// A file is cut into pieces. Each is sealed with the file's name and its offset, and the sealed manifest has the sizes.
public struct BackupSeal: Sendable {
    /// Gets a directory with the rows that the backup will have, and returns nil for a backup without a seal. It may block.
    public typealias Maker = @Sendable (_ store: String) throws -> BackupSeal?

    /// What gives the key to those who may read the backup. It is stored as it is.
    public let envelopes: [UInt8]
    private let key: [UInt8]
    private let cipher: any CipherPort

    static let envelopeFile: String = "envelopes"
    /// Has the files of an ordinary backup, encrypted.
    static let folder: String = "sealed"
    static let pieceBytes: Int = 1 << 20
    /// The salt and the tag of a piece.
    static let overhead: Int = 40

    /// Creates a seal. No other backup may have its key.
    public init(key: [UInt8], envelopes: [UInt8], cipher: any CipherPort) {
        self.key = key
        self.envelopes = envelopes
        self.cipher = cipher
    }

    /// Where the piece is stored that begins at an offset of the content.
    static func storedOffset(of offset: Int) -> Int {
        assert(offset.isMultiple(of: pieceBytes), "only the last piece of a file is short")
        return offset + offset / pieceBytes * overhead
    }

    static func contentBytes(stored: Int) -> Int {
        stored / (pieceBytes + overhead) * pieceBytes + max(0, stored % (pieceBytes + overhead) - overhead)
    }

    func seal(_ piece: UnsafeRawBufferPointer, of path: String, at offset: Int) throws(StoreError) -> [UInt8] {
        guard let sealed: [UInt8] = cipher.seal(Array(piece), key: key, associated: Self.place(path, offset)) else {
            throw StoreError(.failed, "\(path) cannot be encrypted")
        }
        precondition(sealed.count == piece.count + Self.overhead, "the offsets of pieces follow from their size")
        return sealed
    }

    func open(_ sealed: [UInt8], of path: String, at offset: Int) throws(StoreError) -> [UInt8] {
        guard let piece: [UInt8] = cipher.open(sealed, key: key, associated: Self.place(path, offset)) else {
            throw StoreError(.corrupt, "\(Self.folder)/\(path) is corrupt, or was altered")
        }
        return piece
    }

    private static func place(_ path: String, _ offset: Int) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.appendInteger(UInt64(offset))
        return bytes + Array(path.utf8)
    }
}
