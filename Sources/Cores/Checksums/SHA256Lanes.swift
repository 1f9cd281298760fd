import CChecksum

/// SHA-256 (FIPS 180-4) of several messages at once, for processors without SHA instructions.
package enum SHA256Lanes {
    /// Whether this processor has AVX2 and no SHA instructions. On others the digests are correct, but OpenSSL is faster.
    package static let isFaster: Bool = busbar_sha256_is_faster() != 0
    /// How many messages share one run. It takes as long as its longest message needs, however many lanes are in use.
    package static let count: Int = Int(BUSBAR_SHA256_LANES)
    /// The least number of equally long messages for which a run is faster than OpenSSL's AVX2 code for one after the other.
    package static let minimum: Int = 3
    /// The implementations that this processor can run, from the portable one to the fastest.
    package static let kernels: ClosedRange<Int32> = 0...(busbar_sha256_kernel_count() - 1)

    /// The 32 bytes of the digest of each message. More than ``count`` messages take several runs.
    package static func digests(of messages: [[UInt8]], kernel: Int32 = kernels.upperBound) -> [[UInt8]] {
        precondition(kernels.contains(kernel), "this processor cannot run kernel \(kernel)")
        return Lanes.digests(
            of: messages,
            lanes: count,
            digestBytes: 32,
            hash: { busbar_sha256(kernel, $0, $1, $2) },
            result: { Array($0) }
        )
    }
}
