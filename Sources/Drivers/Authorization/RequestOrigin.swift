import EventModel

/// Where a request comes from. With the subject and the resource, it determines the global condition keys.
public enum RequestOrigin: Sendable, Equatable {
    /// How a client has reached this cell. An empty text stands for a value that the request lacks.
    public struct Connection: Sendable, Equatable {
        /// The client's IP address.
        public let address: String
        /// Whether TLS protects the connection.
        public let isSecure: Bool
        /// The header `User-Agent`.
        public let userAgent: String
        /// The header `Referer`.
        public let referer: String
        /// The region that was called. It counts only for a resource without a region.
        public let region: String

        /// Describes a connection.
        public init(address: String, isSecure: Bool, userAgent: String, referer: String, region: String) {
            self.address = address
            self.isSecure = isSecure
            self.userAgent = userAgent
            self.referer = referer
            self.region = region
        }
    }

    /// A client's call.
    case client(Connection)
    /// A service acts for a resource, such as a rule, a group of schedules or a pipe.
    case service(sourceARN: String, account: AccountID)
    /// IAM's policy simulator, whose caller states the keys of the connection.
    case simulation

    /// A node acts without a client's connection and names no source: it polls, replays, or passes on a call of another cell.
    public static func node(in region: String) -> RequestOrigin {
        .client(Connection(address: "", isSecure: true, userAgent: "", referer: "", region: region))
    }

    /// The ARN of the resource for which a service acts.
    package var sourceARN: String? {
        if case .service(let arn, _) = self { arn } else { nil }
    }
}
