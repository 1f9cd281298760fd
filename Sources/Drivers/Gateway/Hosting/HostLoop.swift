import SansIO

/// The I/O loop of a channel from a gateway.
package protocol HostLoop {
    /// While the channel hands a message over, the result of ``FramePreparer/prepare(_:)`` for it.
    var preparation: (any AnyObject & Sendable)? { get }

    /// Queues a message that the loop renders.
    func send(estimatedBytes: Int, render: @escaping @Sendable () -> [UInt8])
}

/// A request as an I/O loop has decoded it. Nothing in it is verified.
package final class PreparedFrame: Sendable {
    let relayed: GatewayRequest
    /// The size of the fragments before the last. The loop has missed some if the shard has more.
    let earlierBytes: Int

    init(_ relayed: GatewayRequest, earlierBytes: Int) { (self.relayed, self.earlierBytes) = (relayed, earlierBytes) }
}

/// Decodes the requests of one channel on its I/O loop. It leaves to the shard whatever exceeds its limits.
package final class FramePreparer {
    private static let maximumPartialBytes: Int = 8 << 20
    private static let maximumPartialCalls: Int = 1_024

    private let prepareCall: (HTTPRequest) -> (any AnyObject & Sendable)?
    private var partial: [UInt64: [UInt8]] = [:]
    private var partialBytes: Int = 0

    /// `prepareCall` computes `HTTPRequest.preparation`. It is called only for clients that have signed before.
    package init(prepareCall: @escaping (HTTPRequest) -> (any AnyObject & Sendable)?) { self.prepareCall = prepareCall }

    /// Takes each message of the channel, and returns a request with its last fragment.
    package func prepare(_ message: [UInt8]) -> PreparedFrame? {
        guard let frame = GatewayFrame(decoding: message), frame.kind == .request || frame.kind == .cancel else {
            return nil
        }
        var bytes = partial.removeValue(forKey: frame.number) ?? []
        let earlierBytes = bytes.count
        partialBytes -= earlierBytes
        guard frame.kind == .request, earlierBytes + frame.payload.count <= Upload.largeBytes else { return nil }
        bytes += frame.payload
        guard frame.isLast else {
            guard partialBytes < Self.maximumPartialBytes, partial.count < Self.maximumPartialCalls else { return nil }
            partialBytes += bytes.count
            partial[frame.number] = bytes
            return nil
        }
        guard var relayed = GatewayRequest(decoding: bytes) else { return nil }
        if relayed.isKnownClient { relayed.request.preparation = prepareCall(relayed.request) }
        return PreparedFrame(relayed, earlierBytes: earlierBytes)
    }
}
