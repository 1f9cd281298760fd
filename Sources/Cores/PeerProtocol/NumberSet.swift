/// A set of numbers, many of them consecutive, in blocks of 4,096. A block is a list of the low bits while it contains
/// few numbers, and a bitmap when it contains more.
final class NumberSet {
    /// Numbers that differ only in their low 12 bits.
    private final class Block {
        private var few: [UInt16] = []
        private var bits: [UInt64] = []
        private(set) var count = 0
        private static let maximumFew = 32

        /// The size of an object with its entries in a dictionary and a list, and of the list or the bitmap.
        var bytes: Int { bits.isEmpty ? 256 : 768 }

        /// Calls `body` with every number.
        func visit(_ body: (UInt16) -> Void) {
            for low in few { body(low) }
            for (index, word) in bits.enumerated() {
                var rest = word
                while rest != 0 {
                    body(UInt16(index << 6 | rest.trailingZeroBitCount))
                    rest &= rest - 1
                }
            }
        }

        func contains(_ low: UInt16) -> Bool {
            if bits.isEmpty { return few.contains(low) }
            return bits[Int(low >> 6)] & (1 << UInt64(low & 63)) != 0
        }

        func insert(_ low: UInt16) -> Bool {
            guard !contains(low) else { return false }
            count += 1
            if !bits.isEmpty {
                set(low)
                return true
            }
            few.append(low)
            guard count > Self.maximumFew else { return true }
            bits = [UInt64](repeating: 0, count: 64)
            for one in few { set(one) }
            few = []
            return true
        }

        private func set(_ low: UInt16) {
            bits[Int(low >> 6)] |= 1 << UInt64(low & 63)
        }
    }

    private var blocks: [UInt64: Block] = [:]
    /// The block of the last request: most numbers rise.
    private var last: (index: UInt64, block: Block)?
    /// The memory in bytes, rounded up.
    private(set) var bytes = 0

    /// The number of blocks.
    var blockCount: Int { blocks.count }

    /// The block that a number belongs to.
    static func block(of number: UInt64) -> UInt64 { number >> 12 }

    func contains(_ number: UInt64) -> Bool {
        block(Self.block(of: number))?.contains(Self.low(number)) ?? false
    }

    /// Calls `body` with every number, in the order of the blocks.
    func visit(_ body: (UInt64) -> Void) {
        for index in blocks.keys.sorted() { blocks[index]?.visit { body(index << 12 | UInt64($0)) } }
    }

    /// Adds a number; false if the set contains it already.
    func insert(_ number: UInt64) -> Bool {
        let index = Self.block(of: number)
        let block: Block
        if let known = self.block(index) {
            block = known
        } else {
            block = Block()
            blocks[index] = block
            last = (index, block)
            bytes += block.bytes
        }
        let before = block.bytes
        guard block.insert(Self.low(number)) else { return false }
        bytes += block.bytes - before
        return true
    }

    /// Removes a whole block; returns the number of its elements.
    func removeBlock(_ index: UInt64) -> Int {
        guard let block = blocks.removeValue(forKey: index) else { return 0 }
        last = nil
        bytes -= block.bytes
        return block.count
    }

    private func block(_ index: UInt64) -> Block? {
        if let last, last.index == index { return last.block }
        guard let block = blocks[index] else { return nil }
        last = (index, block)
        return block
    }

    private static func low(_ number: UInt64) -> UInt16 { UInt16(number & 0xFFF) }
}
