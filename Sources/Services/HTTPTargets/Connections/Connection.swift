import EventModel
import SansIO
import ServiceKit
import StorePorts

/// How API destinations authorize themselves (spec: control §4.8, §11).
public struct Connection: Sendable, Equatable {
    /// The kinds of authorization.
    public enum Authorization: String, Sendable, CaseIterable {
        /// A user name and a password.
        case basic = "BASIC"
        /// A client that gets tokens for its credentials.
        case oauth = "OAUTH_CLIENT_CREDENTIALS"
        /// A header with a key.
        case apiKey = "API_KEY"

        /// The member of `AuthParameters` that belongs to the kind.
        var block: String {
            switch self {
            case .basic: "BasicAuthParameters"
            case .oauth: "OAuthParameters"
            case .apiKey: "ApiKeyAuthParameters"
            }
        }
    }

    /// What a connection can be used for. Deletions and changes are done at once, so their states do not last.
    public enum State: String, Sendable {
        /// A first token is being fetched.
        case authorizing = "AUTHORIZING"
        /// Destinations can use the connection.
        case authorized = "AUTHORIZED"
        /// The connection has no valid credentials.
        case deauthorized = "DEAUTHORIZED"
    }

    /// Part of the ARN; every creation has its own.
    public var uuid: String
    /// When the connection was created.
    public var created: Timestamp
    /// When it was last changed.
    public var modified: Timestamp
    /// When it last became authorized; nil before.
    public var authorized: Timestamp?
    /// The text for people.
    public var description: String?
    /// The kind of authorization.
    public var authorization: Authorization
    /// Whether it can be used.
    public var state: State
    /// Why it cannot be used.
    public var stateReason: String?
    /// `KmsKeyIdentifier`, as given.
    public var keyIdentifier: String?
    /// `AuthParameters` as DescribeConnection shows them, without secrets.
    public var shown: JSONObject
    /// `AuthParameters` with the secrets, sealed; nil after DeauthorizeConnection.
    var sealed: String?
    /// The UUID in `SecretArn`. Connections of earlier releases have none, and use ``uuid``.
    package var secretUUID: String?
    /// The ARN of the key that ``keyIdentifier`` named. The secrets are encrypted under it before they are sealed.
    package var boundKey: String?
    package var pause: EndpointPause = EndpointPause()
}

extension Connection: ResourceRecord {
    package static let kind: ResourceKey.Kind = .connection
    package static let restoration: Restoration = .goesBackWithSecrets(title: "Connections")
    package static let pluralName: String = "connections"
    package static let sealedFields: [String] = ["secret"]

    /// The ARN of the connection of this name.
    public func arn(_ key: ResourceKey) -> String { key.arn(uuid: uuid) }

    /// The form in the store.
    package var object: JSONObject {
        var object: JSONObject = [
            "uuid": .string(uuid), "created": .integer(created.milliseconds),
            "modified": .integer(modified.milliseconds),
            "authorization": .string(authorization.rawValue), "state": .string(state.rawValue), "shown": .object(shown),
        ]
        object["authorized"] = authorized.map { .integer($0.milliseconds) }
        object["description"] = description.map(JSONValue.string)
        object["stateReason"] = stateReason.map(JSONValue.string)
        object["kmsKeyIdentifier"] = keyIdentifier.map(JSONValue.string)
        object["secret"] = sealed.map(JSONValue.string)
        object["secretUuid"] = secretUUID.map(JSONValue.string)
        object["boundKey"] = boundKey.map(JSONValue.string)
        pause.write(to: &object)
        return object
    }

    /// Reads the form in the store.
    package init?(_ object: JSONObject) {
        guard let uuid = object["uuid"]?.string, let created = object["created"]?.integer,
            let modified = object["modified"]?.integer,
            let authorization = object["authorization"]?.string.flatMap(Authorization.init(rawValue:)),
            let state = object["state"]?.string.flatMap(State.init(rawValue:)), let shown = object["shown"]?.object
        else { return nil }
        self.init(
            uuid: uuid,
            created: Timestamp(milliseconds: Int64(created)),
            modified: Timestamp(milliseconds: Int64(modified)),
            authorized: object["authorized"]?.integer.map { Timestamp(milliseconds: Int64($0)) },
            description: object["description"]?.string,
            authorization: authorization,
            state: state,
            stateReason: object["stateReason"]?.string,
            keyIdentifier: object["kmsKeyIdentifier"]?.string,
            shown: shown,
            sealed: object["secret"]?.string,
            secretUUID: object["secretUuid"]?.string,
            boundKey: object["boundKey"]?.string,
            pause: EndpointPause(stored: object)
        )
    }
}

/// An HTTP endpoint that rules can have as a target (spec: control §4.9).
public struct APIDestination: Sendable, Equatable {
    /// Part of the ARN; every creation has its own.
    public var uuid: String
    /// When the destination was created.
    public var created: Timestamp
    /// When it was last changed.
    public var modified: Timestamp
    /// The text for people.
    public var description: String?
    /// The ARN of the connection.
    public var connection: String
    /// The URL; each `*` in its path stands for a value of the target.
    public var endpoint: String
    /// The HTTP method.
    public var method: String
    /// Requests a second.
    public var rate: Int
    package var pause: EndpointPause = EndpointPause()
    package var settings: DestinationSettings = DestinationSettings()

    /// `InvocationRateLimitPerSecond` unless it is given (spec: control §4.9).
    public static let defaultRate = 300

    /// The ARN of the destination of this name.
    public func arn(_ key: ResourceKey) -> String { key.arn(uuid: uuid) }

    /// The form in the store.
    package var object: JSONObject {
        var object: JSONObject = [
            "uuid": .string(uuid), "created": .integer(created.milliseconds),
            "modified": .integer(modified.milliseconds),
            "connection": .string(connection), "endpoint": .string(endpoint), "method": .string(method),
            "rate": .integer(rate),
        ]
        object["description"] = description.map(JSONValue.string)
        pause.write(to: &object)
        settings.write(to: &object)
        return object
    }
}

extension APIDestination: ResourceRecord {
    package static let kind: ResourceKey.Kind = .apiDestination
    package static let restoration: Restoration = .goesBack
    package static let pluralName: String = "API destinations"

    /// Reads the form in the store.
    package init?(_ object: JSONObject) {
        guard let uuid = object["uuid"]?.string, let created = object["created"]?.integer,
            let modified = object["modified"]?.integer, let connection = object["connection"]?.string,
            let endpoint = object["endpoint"]?.string, let method = object["method"]?.string,
            let rate = object["rate"]?.integer, let settings: DestinationSettings = DestinationSettings(stored: object)
        else { return nil }
        self.init(
            uuid: uuid,
            created: Timestamp(milliseconds: Int64(created)),
            modified: Timestamp(milliseconds: Int64(modified)),
            description: object["description"]?.string,
            connection: connection,
            endpoint: endpoint,
            method: method,
            rate: rate,
            pause: EndpointPause(stored: object),
            settings: settings
        )
    }
}

extension ResourceKey.Kind {
    /// How API destinations authorize themselves.
    public static let connection: Self = Self("connection")
    /// An HTTP endpoint.
    public static let apiDestination: Self = Self("api-destination")

    /// One of these two kinds, by its name in an ARN.
    init?(endpoint name: String) {
        self.init(name)
        guard self == .connection || self == .apiDestination else { return nil }
    }
}

extension ResourceKey {
    /// The ARN (spec: control §3.1).
    func arn(uuid: String) -> String {
        "arn:\(ARN.partition(of: region)):events:\(region):\(account):\(kind.rawValue)/\(name)/\(uuid)"
    }

    /// Reads the ARN of a connection or an API destination; nil for any other.
    package static func parse(_ arn: ARN) -> (key: ResourceKey, uuid: String)? {
        let parts = arn.resource.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
        guard arn.service == "events", parts.count == 3, let kind = Kind(endpoint: parts[0]),
            let account = AccountID(arn.account), !parts[1].isEmpty
        else { return nil }
        return (ResourceKey(kind, region: arn.region, account: account, name: parts[1]), parts[2])
    }
}
