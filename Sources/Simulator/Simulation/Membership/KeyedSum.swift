import SansIO

/// A fast 64-bit checksum with a key. Without the key, nobody can choose bytes with a given checksum.
enum KeyedSum {
    static func of(_ bytes: ArraySlice<UInt8>, key: UInt64) -> UInt64 {
        bytes.withUnsafeBytes { raw in
            var sum = key ^ UInt64(raw.count) &* 0x9E37_79B9_7F4A_7C15
            raw.forEachWord { sum = mixed(sum ^ $0) }
            return mixed(sum ^ key)
        }
    }

    @inline(__always)
    private static func mixed(_ value: UInt64) -> UInt64 {
        let product = value.multipliedFullWidth(by: 0x9E37_79B9_7F4A_7C15)
        return product.high ^ product.low &+ 0x2545_F491_4F6C_DD1D
    }

    /// The number, big-endian, followed by zeros up to the given length.
    static func padded(_ number: UInt64, to count: Int) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(count)
        bytes.appendInteger(number)
        bytes.append(contentsOf: [UInt8](repeating: 0, count: count - 8))
        return bytes
    }

    /// The first eight bytes as a number, big-endian.
    static func read(_ bytes: ArraySlice<UInt8>) -> UInt64 {
        bytes.prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
    }
}
