/// FNV-1a (Fowler, Noll and Vo): a number that tells contents apart.
package enum Fingerprint {
    /// The number of `bytes`, or of those behind others whose number is `former`.
    package static func of(_ bytes: some Sequence<UInt8>, after former: UInt64 = 0xCBF2_9CE4_8422_2325) -> UInt64 {
        bytes.reduce(former) { ($0 ^ UInt64($1)) &* 0x0000_0100_0000_01B3 }
    }
}
