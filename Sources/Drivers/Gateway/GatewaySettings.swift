/// The limits of a gateway.
package struct GatewaySettings: Equatable, Sendable {
    /// How long a request waits for an account that is moving, or for a cell that is unreachable. The default is well below the read
    /// timeout of AWS SDKs, even if a long poll of 20 s follows.
    package var holdTime: Duration = .seconds(20)
    /// The memory for requests that await their responses, and for responses that are arriving.
    package var memoryBytes: Int = 256 << 20
    /// How long a request waits after any other failure. A new account or key takes a moment to become known.
    package var discoveryTime: Duration = .seconds(2)
    /// For this time after its start, a gateway calls no key unknown, because it is still learning the cluster.
    package var warmUpTime: Duration = .seconds(10)

    package init() {}
}

/// What a gateway has done, and what it holds now.
package struct GatewayStatistics: Equatable, Sendable {
    /// Requests to which a hosting cell has responded.
    package var relayed: UInt64 = 0
    package var failures: [GatewayFailure: UInt64] = [:]
    package var acceptedProofs: UInt64 = 0
    package var rejectedProofs: UInt64 = 0
    package var keyListFetches: UInt64 = 0
    package var openRequests: Int = 0
    package var heldRequests: Int = 0
    package var usedBytes: Int = 0
    package var channels: Int = 0

    package init() {}
}
