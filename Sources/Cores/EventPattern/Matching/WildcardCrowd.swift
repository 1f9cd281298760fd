/// Wildcards that await pieces whose first bytes have the same hash.
///
/// The pieces are in byte order, so the text decides by halving which of them begin at a position. However many there are, a text
/// that resembles all of them at every position is compared with a few.
struct WildcardCrowd {
    struct Waiter {
        var program: Block
        /// The offset of the awaited piece, beginning with its length.
        var piece: Int
        /// The first position at which the piece may be.
        var from: Int
    }

    private struct Piece {
        let text: BytePointer
        let size: Int
        var waiters: [Waiter]
        /// The index of the longest other piece with which this one begins; -1 for none.
        var shorter = -1
    }

    private var pieces: [Piece] = []
    /// Whether ``Piece/shorter`` is right.
    private var isLinked = true

    var isEmpty: Bool { pieces.isEmpty }

    /// Lets a wildcard await a piece.
    mutating func add(_ waiter: Waiter, _ text: BytePointer, _ size: Int) {
        let (index, common, _) = last(notBehind: text, size)
        if index >= 0, pieces[index].size == size, common == size {
            pieces[index].waiters.append(waiter)
        } else {
            pieces.insert(Piece(text: text, size: size, waiters: [waiter]), at: index + 1)
            isLinked = false
        }
    }

    /// Removes the wildcards whose piece begins at a position of the text, where `rest` bytes are left. Also tells how many pieces
    /// were compared with the text.
    mutating func take(_ text: BytePointer, _ rest: Int, at position: Int) -> (ready: [Waiter], comparisons: Int) {
        if !isLinked { link() }
        var ready: [Waiter] = []
        // A piece with which the text begins is not behind the text, so the last one that is not begins with it, too.
        var (index, common, comparisons) = last(notBehind: text, rest)
        while index >= 0 {
            let next = pieces[index].shorter
            if pieces[index].size <= common { take(index, at: position, into: &ready) }
            index = next
        }
        return (ready, comparisons)
    }

    private mutating func take(_ index: Int, at position: Int, into ready: inout [Waiter]) {
        let all = pieces[index].waiters
        // Pieces must not overlap.
        let late = all.filter { $0.from > position }
        guard late.count < all.count else { return }
        ready += all.filter { $0.from <= position }
        if late.isEmpty {
            pieces.remove(at: index)
            isLinked = false
        } else {
            pieces[index].waiters = late
        }
    }

    /// The index of the last piece that is not behind a text in byte order, or -1, and how many first bytes they have in common.
    private func last(notBehind text: BytePointer, _ size: Int) -> (index: Int, common: Int, comparisons: Int) {
        var (low, high, shared, comparisons) = (0, pieces.count, 0, 0)
        while low < high {
            let middle = (low + high) / 2
            let (own, length) = (pieces[middle].text, pieces[middle].size)
            let common = Self.common(own, text, min(length, size))
            comparisons += 1
            if common == length || (common < size && own[common] < text[common]) {
                low = middle + 1
                shared = common
            } else {
                high = middle
            }
        }
        return (low - 1, shared, comparisons)
    }

    private mutating func link() {
        for index in pieces.indices {
            var shorter = index - 1
            while shorter >= 0, !begins(pieces[index], with: pieces[shorter]) { shorter = pieces[shorter].shorter }
            pieces[index].shorter = shorter
        }
        isLinked = true
    }

    private func begins(_ piece: Piece, with other: Piece) -> Bool {
        other.size <= piece.size && ByteHash.equal(other.text, piece.text, other.size)
    }

    /// How many first bytes two texts have in common, at most so many.
    private static func common(_ left: BytePointer, _ right: BytePointer, _ most: Int) -> Int {
        var length = 0
        while length + 8 <= most {
            let difference = word(left + length) ^ word(right + length)
            if difference != 0 { return length + difference.trailingZeroBitCount / 8 }
            length += 8
        }
        while length < most, left[length] == right[length] { length += 1 }
        return length
    }

    @inline(__always) private static func word(_ bytes: BytePointer) -> UInt64 {
        UInt64(littleEndian: UnsafeRawPointer(bytes).loadUnaligned(as: UInt64.self))
    }
}
