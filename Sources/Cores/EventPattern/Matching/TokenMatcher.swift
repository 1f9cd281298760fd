/// Finds the atoms that match a token, and handles their items.
enum TokenMatcher {
    static let numberKinds = AtomKind.number.bit | AtomKind.lexeme.bit | AtomKind.range.bit
    private static let foldedKinds = AtomKind.foldedExact.bit | AtomKind.foldedPrefix.bit | AtomKind.foldedSuffix.bit
    private static let addressKinds = AtomKind.address4.bit | AtomKind.address6.bit | AtomKind.block.bit

    /// Counts a token, and fires the atom for any token.
    @inline(__always) static func anyToken(_ node: Block, _ scratch: inout MatchScratch) {
        scratch.token &+= 1
        let path = PathNode.at(node)
        if path.pointee.counted > 0 { scratch.fired.count(path.pointee.id, token: scratch.token) }
        if path.pointee.holds(.any) { literal(.any, path, &scratch) }
    }

    /// Handles a token `true`, `false` or `null`.
    static func literal(_ kind: AtomKind, _ node: Block, _ scratch: inout MatchScratch) {
        if scratch.isExhausted { return }
        anyToken(node, &scratch)
        let path = PathNode.at(node)
        if path.pointee.holds(kind) { literal(kind, path, &scratch) }
    }

    private static func literal(
        _ kind: AtomKind,
        _ path: UnsafeMutablePointer<PathNode>,
        _ scratch: inout MatchScratch
    ) {
        // The key has no bytes, so any address is valid.
        fire(kind, scratch.folded.base, 0, path, &scratch)
    }

    /// Fires an atom if some rule contains it.
    @inline(__always) private static func fire(
        _ kind: AtomKind,
        _ bytes: BytePointer,
        _ count: Int,
        _ path: UnsafeMutablePointer<PathNode>,
        _ scratch: inout MatchScratch
    ) {
        guard let entry = MatcherMap.find(path.pointee.values, MapKey(kind, bytes, count)) else { return }
        fire(entry, &scratch)
        if MapEntry.at(entry).pointee.head.flags & MapEntry.actsOnEveryToken != 0 {
            actOnToken(entry, bytes, count, path, &scratch)
        }
    }

    /// Records that an atom fired. The first time in an event, its branches become candidates.
    @inline(__always) private static func fire(_ entry: Block, _ scratch: inout MatchScratch) {
        guard scratch.fired.insert(MapEntry.at(entry).pointee.id) else { return }
        MapEntry.at(entry).pointee.items.visit { item in
            if item.tag == MatcherItem.Kind.rule.rawValue {
                scratch.matched.append(UInt32(truncatingIfNeeded: item.value))
            } else if item.tag == MatcherItem.Kind.branch.rawValue, let branch = item.block {
                scratch.candidates.append(branch)
            }
        }
    }

    /// Counts the exclusions that name the token.
    private static func actOnToken(
        _ entry: Block,
        _ bytes: BytePointer,
        _ count: Int,
        _ path: UnsafeMutablePointer<PathNode>,
        _ scratch: inout MatchScratch
    ) {
        MapEntry.at(entry).pointee.items.visit { item in
            scratch.spend(PatternCost.comparison)
            if item.tag == MatcherItem.Kind.exclusion.rawValue {
                scratch.fired.count(item.value, token: scratch.token)
            }
        }
    }

    /// Handles a number. The value is NaN if the number is not comparable.
    static func number(
        _ value: Double,
        _ start: BytePointer,
        _ count: Int,
        _ node: Block,
        _ scratch: inout MatchScratch
    ) {
        if scratch.isExhausted { return }
        anyToken(node, &scratch)
        let path = PathNode.at(node)
        if value.isNaN { return longNumber(start, count, path, &scratch) }
        if path.pointee.holds(.number) {
            withUnsafeBytes(of: value.bitPattern.littleEndian) { bits in
                if let base = bits.assumingMemoryBound(to: UInt8.self).baseAddress {
                    fire(.number, base, 8, path, &scratch)
                }
            }
        }
        path.pointee.ranges.visit { item in
            scratch.spend(PatternCost.comparison)
            guard let program = item.block else { return }
            let bytes = Program.bytes(program)
            let (lower, upper): (Double, Double) = bounds(bytes)
            guard value >= lower, value <= upper else { return }
            if value == lower, bytes[16] & 1 == 0 { return }
            if value == upper, bytes[16] & 2 == 0 { return }
            scratch.spend(3 * PatternCost.lookup)
            fire(.range, bytes, 17, path, &scratch)
        }
    }

    @inline(__always) private static func bounds(_ range: BytePointer) -> (Double, Double) {
        let words: UnsafeRawPointer = UnsafeRawPointer(range)
        return (
            Double(bitPattern: UInt64(littleEndian: words.loadUnaligned(as: UInt64.self))),
            Double(bitPattern: UInt64(littleEndian: words.loadUnaligned(fromByteOffset: 8, as: UInt64.self)))
        )
    }

    @inline(never) private static func longNumber(
        _ start: BytePointer,
        _ count: Int,
        _ path: UnsafeMutablePointer<PathNode>,
        _ scratch: inout MatchScratch
    ) {
        scratch.spend(4 * PatternCost.lookup + count)
        guard let number = LongNumber(Array(UnsafeBufferPointer(start: start, count: count))) else { return }
        if path.pointee.holds(.lexeme) {
            number.spelling.withUnsafeBufferPointer { spelling in
                if let base = spelling.baseAddress { fire(.lexeme, base, spelling.count, path, &scratch) }
            }
        }
        path.pointee.ranges.visit { item in
            scratch.spend(PatternCost.comparison)
            guard let program = item.block else { return }
            let (lower, upper): (Double, Double) = bounds(Program.bytes(program))
            guard number.isBetween(lower, upper) else { return }
            scratch.spend(3 * PatternCost.lookup)
            fire(.range, Program.bytes(program), 17, path, &scratch)
        }
    }

    /// Handles a decoded string.
    static func string(_ bytes: BytePointer, _ count: Int, _ node: Block, _ scratch: inout MatchScratch) {
        if scratch.isExhausted { return }
        anyToken(node, &scratch)
        let path = PathNode.at(node)
        let kinds = path.pointee.kinds
        if kinds & AtomKind.exact.bit != 0 { fire(.exact, bytes, count, path, &scratch) }
        if let table = path.pointee.lengths.0 {
            forEachLength(table, count) { affix(.prefix, bytes, bytes, $0, count, path, &scratch) }
        }
        if let table = path.pointee.lengths.1 {
            forEachLength(table, count) { affix(.suffix, bytes + (count &- $0), bytes, $0, count, path, &scratch) }
        }
        if kinds & foldedKinds != 0 { foldedString(bytes, count, path, &scratch) }
        if let grams = path.pointee.grams, kinds & AtomKind.gram.bit != 0 {
            GramScan.run(bytes, count, grams, path, &scratch)
        }
        if scratch.wildcards.count > 0 { longWildcards(bytes, count, path, &scratch) }
        if kinds & addressKinds != 0 { address(bytes, count, path, &scratch) }
        if kinds & AtomKind.units.bit != 0 {
            path.pointee.scans.visit { item in
                scratch.spend(PatternCost.lookup)
                guard let program = item.block, Program.at(program).pointee.head.kind == .units else { return }
                let length = Int(Program.at(program).pointee.length)
                scratch.spend(length)
                if TextProgram.units(Program.bytes(program), length, bytes, count) {
                    fire(.units, Program.bytes(program), length, path, &scratch)
                }
            }
        }
    }

    @inline(__always) private static func forEachLength(_ table: Block, _ limit: Int, _ body: (Int) -> Void) {
        let lengths = LengthTable.lengths(table)
        for index in 0..<Int(LengthTable.at(table).pointee.count) {
            let length = Int(lengths[index].length)
            guard length <= limit else { return }
            body(length)
        }
    }

    /// Fires the atom of a prefix or suffix, and checks the wildcards that it triggers.
    @inline(__always) private static func affix(
        _ kind: AtomKind,
        _ start: BytePointer,
        _ bytes: BytePointer,
        _ length: Int,
        _ count: Int,
        _ path: UnsafeMutablePointer<PathNode>,
        _ scratch: inout MatchScratch
    ) {
        scratch.spend(PatternCost.lookup &+ length / 8)
        guard let entry = MatcherMap.find(path.pointee.values, MapKey(kind, start, length)) else { return }
        fire(entry, &scratch)
        guard MapEntry.at(entry).pointee.head.flags & MapEntry.actsOnEveryToken != 0 else { return }
        actOnToken(entry, start, length, path, &scratch)
        wildcards(of: entry, bytes, count, path, &scratch)
    }

    /// Checks the wildcards that an atom triggers.
    static func wildcards(
        of entry: Block,
        _ bytes: BytePointer,
        _ count: Int,
        _ path: UnsafeMutablePointer<PathNode>,
        _ scratch: inout MatchScratch
    ) {
        MapEntry.at(entry).pointee.items.visit { item in
            guard item.tag == MatcherItem.Kind.program.rawValue, let program = item.block else { return }
            if count >= WildcardScan.leastBytes {
                scratch.spend(8 * PatternCost.lookup)
                return scratch.wildcards.append(program)
            }
            guard scratch.spend(PatternCost.lookup &+ count) else { return }
            let length = Int(Program.at(program).pointee.length)
            if TextProgram.wildcard(Program.bytes(program), length, bytes, count) {
                fire(.wildcard, Program.bytes(program), length, path, &scratch)
            }
        }
    }

    /// Checks the wildcards that the atoms of a long string have triggered, all together. Not inlined, because it is rare and
    /// would slow down the matching of short strings.
    @inline(never) private static func longWildcards(
        _ bytes: BytePointer,
        _ count: Int,
        _ path: UnsafeMutablePointer<PathNode>,
        _ scratch: inout MatchScratch
    ) {
        let programs = Array(UnsafeBufferPointer(start: scratch.wildcards.base, count: scratch.wildcards.count))
        scratch.wildcards.count = 0
        let scan = WildcardScan(programs, bytes, count)
        scratch.spend(2 * count + PatternCost.lookup * scan.comparisons)
        for program in scan.matching {
            fire(.wildcard, Program.bytes(program), Int(Program.at(program).pointee.length), path, &scratch)
        }
    }

    private static func foldedString(
        _ bytes: BytePointer,
        _ count: Int,
        _ path: UnsafeMutablePointer<PathNode>,
        _ scratch: inout MatchScratch
    ) {
        scratch.folded.reserve(count)
        let folded = scratch.folded.base
        for index in 0..<count {
            let byte = bytes[index]
            folded[index] = byte | ((byte &- 0x41) < 26 ? 0x20 : 0)
        }
        if path.pointee.holds(.foldedExact) { fire(.foldedExact, folded, count, path, &scratch) }
        if let table = path.pointee.lengths.2 {
            forEachLength(table, count) {
                if scratch.spend(PatternCost.lookup &+ $0 / 4) { fire(.foldedPrefix, folded, $0, path, &scratch) }
            }
        }
        if let table = path.pointee.lengths.3 {
            forEachLength(table, count) {
                guard scratch.spend(PatternCost.lookup &+ $0 / 4) else { return }
                fire(.foldedSuffix, folded + (count &- $0), $0, path, &scratch)
            }
        }
    }

    private static func address(
        _ bytes: BytePointer,
        _ count: Int,
        _ path: UnsafeMutablePointer<PathNode>,
        _ scratch: inout MatchScratch
    ) {
        let text = UnsafeBufferPointer(start: bytes, count: count)
        guard let address = IPAddress(text.span, 0, count) else { return }
        switch address {
        case .v4(let value):
            withUnsafeBytes(of: value.littleEndian) { word in
                if let base = word.assumingMemoryBound(to: UInt8.self).baseAddress {
                    fire(.address4, base, 4, path, &scratch)
                }
            }
        case .v6(let value):
            withUnsafeBytes(of: value.littleEndian) { word in
                if let base = word.assumingMemoryBound(to: UInt8.self).baseAddress {
                    fire(.address6, base, 16, path, &scratch)
                }
            }
        }
        path.pointee.scans.visit { item in
            scratch.spend(PatternCost.lookup)
            guard let program = item.block, Program.at(program).pointee.head.kind == .block else { return }
            let length = Int(Program.at(program).pointee.length)
            if TextProgram.block(Program.bytes(program), length, address) {
                fire(.block, Program.bytes(program), length, path, &scratch)
            }
        }
    }
}
