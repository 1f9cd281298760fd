import CChecksum
import SansIO

/// The MD5 digest (RFC 1321), by which SQS clients check that messages arrived intact (spec: control §13.5). It proves nothing
/// against attackers, and Busbar relies on it nowhere.
package enum MD5 {
    /// The implementations that this processor can run, from the scalar one to the fastest.
    package static let kernels: ClosedRange<Int32> = 0...(busbar_md5_kernel_count() - 1)

    /// The digest as 32 lower-case hexadecimal digits.
    package static func hexDigest(of message: [UInt8]) -> String { hexDigests(of: [message])[0] }

    /// The digest of each message. Messages share vector instructions, so a batch costs little more than its longest one.
    package static func hexDigests(of messages: [[UInt8]], kernel: Int32 = kernels.upperBound) -> [String] {
        precondition(kernels.contains(kernel), "this processor cannot run kernel \(kernel)")
        return Lanes.digests(
            of: messages,
            lanes: Int(BUSBAR_MD5_LANES),
            digestBytes: 16,
            hash: { busbar_md5(kernel, $0, $1, $2) },
            result: { Hexadecimal.text($0) }
        )
    }
}
