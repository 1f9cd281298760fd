/// Checks many wildcards against a long string in one pass. One after the other, they would read the string as often as there
/// are wildcards.
///
/// Each wildcard awaits one of its pieces at a time, and is found by the first bytes of that piece.
struct WildcardScan {
    /// Wildcards are checked one by one against shorter strings.
    static let leastBytes = 4_096
    private static let headBytes = 8
    private static let placeBits: UInt64 = 13

    private typealias Waiter = WildcardCrowd.Waiter

    /// The place in ``slots`` for the first bytes of a piece, which are a little-endian word.
    @inline(__always) private static func place(of head: UInt64, length: Int) -> Int {
        Int(truncatingIfNeeded: ((head &+ UInt64(length)) &* 0x9E37_79B9_7F4A_7C15) &>> (64 - placeBits))
    }

    private let text: BytePointer
    private let count: Int
    private var crowds: [WildcardCrowd] = []
    private var waiting = 0
    /// For each place, the number of its crowd from 1 on, or zero. Different heads may share a crowd, which compares whole pieces.
    /// The number is negative while the crowd is empty.
    private var slots = [Int16](repeating: 0, count: 1 << Int(placeBits))
    /// For each byte, the lengths of the heads that begin with it and were ever awaited, one bit for each.
    private var lengths = [UInt8](repeating: 0, count: 256)
    /// The programs of the wildcards that match.
    private(set) var matching: [Block] = []
    /// How often awaited pieces were compared with the text.
    private(set) var comparisons = 0

    /// Checks the programs of wildcards with at least two pieces.
    init(_ programs: [Block], _ text: BytePointer, _ count: Int) {
        self.text = text
        self.count = count
        for program in programs {
            let bytes = Program.bytes(program)
            let first = Self.length(bytes)
            guard first <= count, ByteHash.equal(bytes + 4, text, first) else { continue }
            expect(Waiter(program: program, piece: 4 + first, from: first))
        }
        run()
    }

    private static func length(_ piece: BytePointer) -> Int {
        Int(UInt32(littleEndian: UnsafeRawPointer(piece).loadUnaligned(as: UInt32.self)))
    }

    /// Lets a wildcard await its next piece. The last piece must be at the end, which decides.
    private mutating func expect(_ waiter: Waiter) {
        let piece = Program.bytes(waiter.program) + waiter.piece
        let size = Self.length(piece)
        guard count - waiter.from >= size else { return }
        if waiter.piece + 4 + size == Int(Program.at(waiter.program).pointee.length) {
            if ByteHash.equal(piece + 4, text + (count - size), size) { matching.append(waiter.program) }
            return
        }
        let length = min(size, Self.headBytes)
        let place = Self.place(of: Self.word(piece + 4, length), length: length)
        if slots[place] == 0 {
            crowds.append(WildcardCrowd())
            slots[place] = Int16(crowds.count)
        }
        slots[place] = abs(slots[place])
        crowds[Int(slots[place]) - 1].add(waiter, piece + 4, size)
        waiting += 1
        lengths[Int(piece[4])] |= 1 << (length - 1)
    }

    /// The first bytes of a text as a little-endian word.
    private static func word(_ bytes: BytePointer, _ length: Int) -> UInt64 {
        var word: UInt64 = 0
        for index in 0..<length { word |= UInt64(bytes[index]) << UInt64(8 * index) }
        return word
    }

    private mutating func run() {
        var position = 0
        while waiting > 0 {
            position = nextStart(from: position)
            let rest = count - position
            guard rest > 0 else { return }
            let word =
                rest >= Self.headBytes
                ? UInt64(littleEndian: UnsafeRawPointer(text + position).loadUnaligned(as: UInt64.self))
                : Self.word(text + position, rest)
            var left = UInt(lengths[Int(text[position])])
            while left != 0 {
                let length = left.trailingZeroBitCount + 1
                left &= left - 1
                guard length <= rest else { break }
                let place = Self.place(of: word & (.max &>> UInt64(64 - 8 * length)), length: length)
                if slots[place] > 0 { meet(place, at: position) }
            }
            position += 1
        }
    }

    /// The next position whose byte begins a piece, or the end of the text.
    private func nextStart(from position: Int) -> Int {
        var position = position
        while position < count, lengths[Int(text[position])] == 0 { position &+= 1 }
        return position
    }

    /// Handles the wildcards of the crowd at a place whose piece begins at a position.
    @inline(never) private mutating func meet(_ place: Int, at position: Int) {
        let crowd = Int(slots[place]) - 1
        let (met, compared) = crowds[crowd].take(text + position, count - position, at: position)
        if crowds[crowd].isEmpty { slots[place].negate() }
        comparisons += compared
        waiting -= met.count
        for waiter in met {
            let size = Self.length(Program.bytes(waiter.program) + waiter.piece)
            expect(Waiter(program: waiter.program, piece: waiter.piece + 4 + size, from: position + size))
        }
    }
}
