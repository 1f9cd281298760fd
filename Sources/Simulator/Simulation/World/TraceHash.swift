/// A number that depends on everything that happened in a run, in order: the *unseed* of the run.
///
/// If two runs with the same seed end with different numbers, something in them depends on more than the seed: a clock,
/// the random numbers of the system, or the order of a hashed collection.
public struct TraceHash: Sendable, Equatable {
    /// The current number.
    public private(set) var value: UInt64 = 0x6A09_E667_F3BC_C909

    /// Creates the number of a run in which nothing has happened.
    public init() {}

    /// Adds a number.
    @inline(__always)
    public mutating func fold(_ number: UInt64) {
        value = (value ^ number) &* 0x9E37_79B9_7F4A_7C15
        value ^= value >> 32
    }

    /// Adds bytes, eight at a time.
    public mutating func fold(_ bytes: [UInt8]) {
        fold(UInt64(bytes.count))
        bytes.withUnsafeBytes { $0.forEachWord { fold($0) } }
    }
}

extension UnsafeRawBufferPointer {
    /// Calls `body` with each eight bytes, and then with the remaining zero to seven bytes.
    @inline(__always)
    func forEachWord(_ body: (UInt64) -> Void) {
        var position = 0
        while position + 8 <= count {
            body(loadUnaligned(fromByteOffset: position, as: UInt64.self))
            position += 8
        }
        var rest: UInt64 = 0
        while position < count {
            rest = rest << 8 | UInt64(self[position])
            position += 1
        }
        body(rest)
    }
}
