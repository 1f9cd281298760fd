extension UnsafeRawBufferPointer {
    /// How many bytes are the same at the end of both. A message usually ends with most of its event.
    package func commonSuffixCount(with other: UnsafeRawBufferPointer) -> Int {
        guard let left = baseAddress?.advanced(by: count), let right = other.baseAddress?.advanced(by: other.count)
        else { return 0 }
        func difference(_ back: Int) -> UInt64 {
            (left - back).loadUnaligned(as: UInt64.self) ^ (right - back).loadUnaligned(as: UInt64.self)
        }
        let limit = Swift.min(count, other.count)
        var same = 0
        while same &+ 32 <= limit,
            difference(same &+ 8) | difference(same &+ 16) | difference(same &+ 24) | difference(same &+ 32) == 0
        {
            same &+= 32
        }
        while same < limit, self[count - same - 1] == other[other.count - same - 1] { same += 1 }
        return same
    }
}
