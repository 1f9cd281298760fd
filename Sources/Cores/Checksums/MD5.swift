import CChecksum
import SansIO

/// The MD5 digest (RFC 1321), by which SQS clients check that messages arrived intact (spec: control §13.5). It proves nothing
/// against attackers, and Busbar relies on it nowhere.
package enum MD5 {
    /// The implementations that this processor can run, from the scalar one to the fastest.
    package static let kernels: ClosedRange<Int32> = 0...(busbar_md5_kernel_count() - 1)

    private static let lanes: Int = Int(BUSBAR_MD5_LANES)
    private static let digestBytes: Int = 16

    /// The digest as 32 lower-case hexadecimal digits.
    package static func hexDigest(of message: [UInt8]) -> String { hexDigests(of: [message])[0] }

    /// The digest of each message. Messages share vector instructions, so a batch costs little more than its longest one.
    package static func hexDigests(of messages: [[UInt8]], kernel: Int32 = kernels.upperBound) -> [String] {
        precondition(kernels.contains(kernel), "this processor cannot run kernel \(kernel)")
        var digests = [UInt8](repeating: 0, count: messages.count * digestBytes)
        var borrowed: [busbar_md5_message] = []
        borrowed.reserveCapacity(lanes)
        for start in stride(from: 0, to: messages.count, by: lanes) {
            borrow(messages[start...].prefix(lanes), into: &borrowed) { batch in
                digests.withUnsafeMutableBytes {
                    busbar_md5(kernel, batch, batch.count, $0.baseAddress?.advanced(by: start * digestBytes))
                }
            }
        }
        return messages.indices.map { Hexadecimal.text(digests[($0 * digestBytes)...].prefix(digestBytes)) }
    }

    /// Calls `body` while the pointers to all messages are valid.
    private static func borrow(
        _ messages: ArraySlice<[UInt8]>,
        into borrowed: inout [busbar_md5_message],
        _ body: ([busbar_md5_message]) -> Void
    ) {
        guard let message = messages.first else { return body(borrowed) }
        message.withUnsafeBufferPointer { bytes in
            borrowed.append(busbar_md5_message(bytes: bytes.baseAddress, count: bytes.count))
            borrow(messages.dropFirst(), into: &borrowed, body)
            borrowed.removeLast()
        }
    }
}
