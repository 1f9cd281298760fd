/// Checks a string against the bytes of an atom's key.
enum TextProgram {
    @inline(__always) private static func length(_ p: BytePointer) -> Int {
        Int(UInt32(littleEndian: UnsafeRawPointer(p).loadUnaligned(as: UInt32.self)))
    }

    /// A wildcard with at least two pieces: the first and last must be at the ends, and the others between them in order.
    static func wildcard(_ program: BytePointer, _ programLength: Int, _ bytes: BytePointer, _ count: Int) -> Bool {
        let programEnd = program + programLength
        let first = length(program)
        guard first <= count, ByteHash.equal(program + 4, bytes, first) else { return false }
        var piece = program + 4 + first
        var position = first
        while true {
            let size = length(piece)
            let text = piece + 4
            piece = text + size
            if piece == programEnd {
                return count - position >= size && ByteHash.equal(text, bytes + (count - size), size)
            }
            while true {
                guard position + size <= count else { return false }
                if ByteHash.equal(text, bytes + position, size) { break }
                position += 1
            }
            position += size
        }
    }

    /// Text without regard to case, unit by unit (spec: patterns §2.9). The first byte selects the whole string, its
    /// beginning or its end. Then follow the two forms of each unit, each after its length.
    static func units(_ program: BytePointer, _ programLength: Int, _ bytes: BytePointer, _ count: Int) -> Bool {
        let mode = program[0]
        if mode == 2 { return suffixUnits(program, programLength, bytes, count) }
        var form = 1
        var position = 0
        while form < programLength {
            let lower = Int(program[form])
            let upperAt = form + 1 + lower
            let upper = Int(program[upperAt])
            if stands(program + form + 1, lower, bytes, position, count) {
                position += lower
            } else if stands(program + upperAt + 1, upper, bytes, position, count) {
                position += upper
            } else {
                return false
            }
            form = upperAt + 1 + upper
        }
        return mode == 1 || position == count
    }

    @inline(__always) private static func stands(
        _ form: BytePointer,
        _ size: Int,
        _ bytes: BytePointer,
        _ position: Int,
        _ count: Int
    ) -> Bool {
        position + size <= count && ByteHash.equal(form, bytes + position, size)
    }

    /// The same, from the end of the string.
    private static func suffixUnits(
        _ program: BytePointer,
        _ programLength: Int,
        _ bytes: BytePointer,
        _ count: Int
    ) -> Bool {
        var starts: [Int] = []
        var form = 1
        while form < programLength {
            starts.append(form)
            form += 1 + Int(program[form])
            form += 1 + Int(program[form])
        }
        var position = count
        while let form = starts.popLast() {
            let lower = Int(program[form])
            let upperAt = form + 1 + lower
            let upper = Int(program[upperAt])
            if position >= lower, ByteHash.equal(program + form + 1, bytes + (position - lower), lower) {
                position -= lower
            } else if position >= upper, ByteHash.equal(program + upperAt + 1, bytes + (position - upper), upper) {
                position -= upper
            } else {
                return false
            }
        }
        return true
    }

    /// An address block, by its first and last address.
    static func block(_ program: BytePointer, _ programLength: Int, _ address: IPAddress) -> Bool {
        let bounds = UnsafeRawPointer(program)
        if programLength == 8 {
            guard case .v4(let value) = address else { return false }
            let first = UInt32(littleEndian: bounds.loadUnaligned(as: UInt32.self))
            let last = UInt32(littleEndian: bounds.loadUnaligned(fromByteOffset: 4, as: UInt32.self))
            return value >= first && value <= last
        }
        let first = UInt128(littleEndian: bounds.loadUnaligned(as: UInt128.self))
        let last = UInt128(littleEndian: bounds.loadUnaligned(fromByteOffset: 16, as: UInt128.self))
        guard case .v6(let value) = address else { return false }
        return value >= first && value <= last
    }
}

/// Searches for the runs of bytes that wildcards have in their middle.
enum GramScan {
    /// How many runs are remembered after their lookup. A long text has the same ones again and again.
    private static var remembered: Int { 64 }

    static func run(
        _ bytes: BytePointer,
        _ count: Int,
        _ grams: Block,
        _ path: UnsafeMutablePointer<PathNode>,
        _ scratch: inout MatchScratch
    ) {
        let lengths = GramFilter.at(grams).pointee.lengths
        let words = GramFilter.words(grams)
        withUnsafeTemporaryAllocation(of: UInt32.self, capacity: remembered) { seen in
            for length in 1...4 where lengths & 1 << UInt64(length) != 0 && length <= count {
                seen.initialize(repeating: 0)
                var position = 0
                while let (found, gram) = next(bytes, count, from: position, length, words) {
                    position = found + 1
                    let slot = GramFilter.place(gram, length) & (remembered - 1)
                    // Zero also marks a free slot.
                    guard seen[slot] != gram || gram == 0 else { continue }
                    seen[slot] = gram
                    hit(bytes, found, length, count, path, &scratch)
                }
            }
        }
    }

    /// The next run of a length that passes the filter, as a little-endian word.
    @inline(__always) private static func next(
        _ bytes: BytePointer,
        _ count: Int,
        from start: Int,
        _ length: Int,
        _ words: UnsafeMutablePointer<UInt64>
    ) -> (position: Int, gram: UInt32)? {
        let passes = { (gram: UInt32) in
            let place = GramFilter.place(gram, length)
            return words[place &>> 6] & 1 &<< UInt64(truncatingIfNeeded: place) != 0
        }
        let mask = UInt32.max &>> UInt32(32 - 8 * length)
        var position = start
        while position <= count &- 4 {
            let gram = UInt32(littleEndian: UnsafeRawPointer(bytes + position).loadUnaligned(as: UInt32.self)) & mask
            if passes(gram) { return (position, gram) }
            position &+= 1
        }
        while position <= count - length {
            var gram: UInt32 = 0
            for index in 0..<length { gram |= UInt32(bytes[position + index]) << UInt32(8 * index) }
            if passes(gram) { return (position, gram) }
            position += 1
        }
        return nil
    }

    private static func hit(
        _ bytes: BytePointer,
        _ position: Int,
        _ length: Int,
        _ count: Int,
        _ path: UnsafeMutablePointer<PathNode>,
        _ scratch: inout MatchScratch
    ) {
        guard scratch.spend(PatternCost.lookup) else { return }
        guard let entry = MatcherMap.find(path.pointee.values, MapKey(.gram, bytes + position, length)) else { return }
        // If a run occurs several times in a token, its wildcards are checked only once.
        guard scratch.fired.isNew(MapEntry.at(entry).pointee.id, token: scratch.token) else { return }
        TokenMatcher.wildcards(of: entry, bytes, count, path, &scratch)
    }
}
