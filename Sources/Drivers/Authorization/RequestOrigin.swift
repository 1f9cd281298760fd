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
        /// Whether there is no client, because Busbar itself acts in the name of an account's root.
        package fileprivate(set) var isOwnWork: Bool = false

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

    /// A node acts without a client's connection and names no source: it polls, or passes on a call of another cell.
    public static func node(in region: String) -> RequestOrigin {
        .client(Connection(address: "", isSecure: true, userAgent: "", referer: "", region: region))
    }

    /// Busbar itself acts in the name of an account's root and names no source: for a replay, a partner, a template or an operator.
    package static func ownWork(in region: String) -> RequestOrigin {
        var connection: Connection = Connection(address: "", isSecure: true, userAgent: "", referer: "", region: region)
        connection.isOwnWork = true
        return .client(connection)
    }

    /// The ARN of the resource for which a service acts.
    package var sourceARN: String? {
        if case .service(let arn, _) = self { arn } else { nil }
    }
}
