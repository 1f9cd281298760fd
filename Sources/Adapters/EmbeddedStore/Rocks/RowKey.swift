import SansIO
import StorePorts

/// A row's key: up to four big-endian words, so that rows are in the order of the numbers. Needs no allocation.
struct RowKey: Comparable {
    private var words: (UInt64, UInt64, UInt64, UInt64)
    private var byteCount: Int

    init(_ first: UInt64) {
        words = (first.bigEndian, 0, 0, 0)
        byteCount = 8
    }

    init(_ first: UInt64, _ second: UInt64) {
        words = (first.bigEndian, second.bigEndian, 0, 0)
        byteCount = 16
    }

    init(_ first: UInt64, _ second: UInt64, _ third: UInt64) {
        words = (first.bigEndian, second.bigEndian, third.bigEndian, 0)
        byteCount = 24
    }

    init(_ first: UInt64, _ second: UInt64, _ third: UInt64, _ fourth: UInt64) {
        words = (first.bigEndian, second.bigEndian, third.bigEndian, fourth.bigEndian)
        byteCount = 32
    }

    /// The key with these bytes, of which it keeps the first 32. Only keys of the configuration have more.
    init(_ bytes: UnsafeRawBufferPointer) {
        words = (0, 0, 0, 0)
        byteCount = min(bytes.count, 32)
        withUnsafeMutableBytes(of: &words) { $0.copyBytes(from: bytes.prefix(32)) }
    }

    /// The first word: the queue or the target that owns the row.
    var owner: UInt64 { words.0.bigEndian }

    /// The order of RocksDB.
    static func < (left: RowKey, right: RowKey) -> Bool {
        if left.words.0 != right.words.0 { return left.words.0.bigEndian < right.words.0.bigEndian }
        if left.words.1 != right.words.1 { return left.words.1.bigEndian < right.words.1.bigEndian }
        if left.words.2 != right.words.2 { return left.words.2.bigEndian < right.words.2.bigEndian }
        if left.words.3 != right.words.3 { return left.words.3.bigEndian < right.words.3.bigEndian }
        return left.byteCount < right.byteCount
    }

    static func == (left: RowKey, right: RowKey) -> Bool {
        left.words == right.words && left.byteCount == right.byteCount
    }

    var bytes: [UInt8] { withBytes { [UInt8]($0) } }

    func withBytes<Value>(_ body: (UnsafeRawBufferPointer) -> Value) -> Value {
        withUnsafeBytes(of: words) { body(UnsafeRawBufferPointer(rebasing: $0[0..<byteCount])) }
    }

    /// Word `index` of a stored key.
    static func word(_ index: Int, of bytes: UnsafeRawBufferPointer) -> UInt64 {
        guard bytes.count >= index * 8 + 8 else { return 0 }
        return UInt64(bigEndian: bytes.loadUnaligned(fromByteOffset: index * 8, as: UInt64.self))
    }

    /// The message key in a stored key of the families `line` and `message`.
    static func message(of bytes: UnsafeRawBufferPointer) -> MessageKey {
        MessageKey(major: word(1, of: bytes), minor: word(2, of: bytes))
    }
}

extension Timestamp {
    /// A number that has the same order as the time.
    var ordered: UInt64 { UInt64(bitPattern: milliseconds) ^ (1 << 63) }

    /// Creates the time from its ``ordered`` number.
    init(ordered: UInt64) {
        self.init(milliseconds: Int64(bitPattern: ordered ^ (1 << 63)))
    }
}

extension MessageKey {
    /// No message has a higher key.
    static let last = MessageKey(major: .max, minor: .max)

    /// The next key.
    var successor: MessageKey {
        minor == .max ? MessageKey(major: major &+ 1, minor: 0) : MessageKey(major: major, minor: minor + 1)
    }
}
