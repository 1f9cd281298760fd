/// Why a gateway has no response from a hosting cell. Except after ``outcomeUnknown``, the request did not run.
package enum GatewayFailure: String, Error, CaseIterable, Sendable {
    /// No cell hosts the account or lists the key.
    case unknown
    /// Cells list the legacy key, but none has the secret that signed the request.
    case wrongSecret
    /// No cell lists the account or the legacy key, but some cell has not been heard.
    case lookupIncomplete
    /// The hosting cell runs a release that is too old.
    case unsupported
    /// The hosting cell does not accept this gateway.
    case rejected
    /// The cell's certificate does not cover the account.
    case uncovered
    case unreachable
    /// The account is frozen, or has left the cell to which its route leads.
    case moving
    /// The sender has used its share of the memory.
    case busy
    case outcomeUnknown

    /// Whether the failure usually ends by itself, so that a request should wait for the full hold time.
    var isTransient: Bool { self == .unreachable || self == .moving }
}

/// Why no channel to a cell could be opened.
package struct DialFailure: Error, Equatable, Sendable {
    package let failure: GatewayFailure
    /// For the operator; clients do not see it.
    package let detail: String

    package init(_ failure: GatewayFailure, _ detail: String) { (self.failure, self.detail) = (failure, detail) }
}
