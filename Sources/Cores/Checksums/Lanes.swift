import CChecksum

/// Hands messages to a kernel that hashes several at once.
enum Lanes {
    /// What `result` makes of the digest of each message. `hash` takes at most `lanes` messages in one call.
    @inline(__always)
    static func digests<Result>(
        of messages: [[UInt8]],
        lanes: Int,
        digestBytes: Int,
        hash: (UnsafePointer<busbar_message>?, Int, UnsafeMutablePointer<UInt8>?) -> Void,
        result: (UnsafeBufferPointer<UInt8>) -> Result
    ) -> [Result] {
        var results: [Result] = []
        results.reserveCapacity(messages.count)
        withUnsafeTemporaryAllocation(of: busbar_message.self, capacity: lanes) { borrowed in
            withUnsafeTemporaryAllocation(of: UInt8.self, capacity: lanes * digestBytes) { digests in
                for start in stride(from: 0, to: messages.count, by: lanes) {
                    let count = min(lanes, messages.count - start)
                    borrow(count, of: messages, from: start, into: borrowed) {
                        hash(borrowed.baseAddress, count, digests.baseAddress)
                    }
                    for lane in 0..<count {
                        let digest = digests[(lane * digestBytes)..<((lane + 1) * digestBytes)]
                        results.append(result(UnsafeBufferPointer(rebasing: digest)))
                    }
                }
            }
        }
        return results
    }

    /// Calls `body` while the pointers to `count` messages are valid.
    private static func borrow(
        _ count: Int,
        of messages: [[UInt8]],
        from start: Int,
        into borrowed: UnsafeMutableBufferPointer<busbar_message>,
        _ body: () -> Void
    ) {
        guard count > 0 else { return body() }
        messages[start + count - 1].withUnsafeBufferPointer { bytes in
            borrowed.initializeElement(at: count - 1, to: busbar_message(bytes: bytes.baseAddress, count: bytes.count))
            borrow(count - 1, of: messages, from: start, into: borrowed, body)
        }
    }
}
