extension UnsafeRawBufferPointer {
    /// How many bytes are the same at the end of both. A message usually ends with most of its event.
    package func commonSuffixCount(with other: UnsafeRawBufferPointer) -> Int {
        guard let left = baseAddress?.advanced(by: count), let right = other.baseAddress?.advanced(by: other.count)
        else { return 0 }
        @inline(__always) func difference(_ back: Int) -> SIMD2<UInt64> {
            (left - back).loadUnaligned(as: SIMD2<UInt64>.self) ^ (right - back).loadUnaligned(as: SIMD2<UInt64>.self)
        }
        @inline(__always) func isZero(_ bits: SIMD2<UInt64>) -> Bool { bits.x | bits.y == 0 }
        let limit = Swift.min(count, other.count)
        var same = 0
        while same &+ 64 <= limit,
            isZero(difference(same &+ 16) | difference(same &+ 32) | difference(same &+ 48) | difference(same &+ 64))
        {
            same &+= 64
        }
        while same &+ 16 <= limit, isZero(difference(same &+ 16)) { same &+= 16 }
        // The first bytes are compared in a piece that overlaps the one before.
        if limit >= 16, same &+ 16 > limit, isZero(difference(limit)) { return limit }
        while same < limit, self[count &- same &- 1] == other[other.count &- same &- 1] { same &+= 1 }
        return same
    }
}
