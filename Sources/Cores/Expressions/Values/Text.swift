/// UTF-8 in a ``Heap``, in the input or in the program. A lone surrogate is encoded like any other code point.
struct Text: RandomAccessCollection, Equatable, BitwiseCopyable {
    /// What is known about the text's form in JSON.
    enum Origin: UInt8 {
        case computed
        /// It stood in the input without escapes.
        case plain
        /// It had escapes. The `Text` of that form is stored right before the bytes.
        case unescaped
    }

    let start: UnsafePointer<UInt8>
    private let length: Int32
    let origin: Origin

    init(_ start: UnsafePointer<UInt8>, count: Int, origin: Origin = .computed) {
        self.start = start
        self.length = Int32(count)
        self.origin = origin
    }

    /// - Precondition: the text is written as a string, not as a single character.
    init(_ literal: StaticString) { self.init(literal.utf8Start, count: literal.utf8CodeUnitCount) }

    init(_ bytes: Run<UInt8>) { self = bytes.base.map { Text($0, count: bytes.count) } ?? Text("") }

    /// The bytes, which must outlive the text.
    init(borrowing bytes: UnsafeBufferPointer<UInt8>) {
        self = bytes.baseAddress.map { Text($0, count: bytes.count) } ?? Text("")
    }

    init(copying bytes: some Collection<UInt8>, in heap: Heap) throws {
        let count: Int = bytes.count
        let start: UnsafeMutablePointer<UInt8> = try heap.allocate(count)
        _ = UnsafeMutableBufferPointer(start: start, count: count).initialize(from: bytes)
        self.init(start, count: count)
    }

    var startIndex: Int { 0 }
    var endIndex: Int { Int(length) }
    var count: Int { Int(length) }
    var isEmpty: Bool { length == 0 }
    var end: UnsafePointer<UInt8> { start + count }
    var buffer: UnsafeBufferPointer<UInt8> { UnsafeBufferPointer(start: start, count: count) }
    var string: String { String(decoding: buffer, as: UTF8.self) }

    subscript(index: Int) -> UInt8 {
        precondition(index >= 0 && index < count, "the index is outside of the text")
        return start[index]
    }

    /// The byte at an offset; 0 behind the end.
    func peek(_ index: Int) -> UInt8 { index < count ? self[index] : 0 }

    func part(_ from: Int, _ to: Int) -> Text {
        precondition(from >= 0 && from <= to && to <= count, "the range is outside of the text")
        return Text(start + from, count: to - from)
    }

    static func == (left: Text, right: Text) -> Bool {
        guard left.length == right.length else { return false }
        var offset: Int = 0
        while offset + 8 <= left.count {
            let word: UInt64 = UnsafeRawPointer(left.start).loadUnaligned(fromByteOffset: offset, as: UInt64.self)
            if word != UnsafeRawPointer(right.start).loadUnaligned(fromByteOffset: offset, as: UInt64.self) {
                return false
            }
            offset += 8
        }
        while offset < left.count, left.start[offset] == right.start[offset] { offset += 1 }
        return offset == left.count
    }

    /// The number of code points.
    var characterCount: Int { buffer.reduce(0) { $0 + ($1 & 0xC0 == 0x80 ? 0 : 1) } }

    /// The offset that is a number of code points behind another, or the end.
    func offset(after characters: Int, from first: Int = 0) -> Int {
        var (offset, left): (Int, Int) = (first, characters)
        while left > 0, offset < count {
            offset += 1
            while offset < count, start[offset] & 0xC0 == 0x80 { offset += 1 }
            left -= 1
        }
        return offset
    }

    /// Whether a surrogate without its partner begins at this offset.
    func hasSurrogate(at offset: Int) -> Bool { self[offset] == 0xED && offset + 2 < count && self[offset + 1] >= 0xA0 }
}

extension Run<UInt8> {
    @inline(__always)
    mutating func append(_ text: Text, in heap: Heap) throws {
        try append(from: text.start, count: text.count, in: heap)
    }

    mutating func append(_ string: String, in heap: Heap) throws {
        var string: String = string
        try string.withUTF8 { try append(Text(borrowing: $0), in: heap) }
    }

    mutating func append(codePoint point: UInt32, in heap: Heap) throws {
        if point < 0x80 { return try append(UInt8(point), in: heap) }
        let following: UInt32 = point < 0x800 ? 1 : point < 0x10000 ? 2 : 3
        try append(UInt8(truncatingIfNeeded: 0xFF80 >> following | point >> (6 * following)), in: heap)
        for index in (0..<following).reversed() { try append(UInt8(0x80 | point >> (6 * index) & 0x3F), in: heap) }
    }
}
