import EventModel
import StorePorts

/// The connections and API destinations of a router: their operations, their credentials and their rates
/// (spec: control §4.8, §4.9, §11).
///
/// They are resources of the catalog. The secrets of a connection are sealed in the store, and no answer contains them.
public final class Endpoints {
    /// What a request says about a connection; nil for what it leaves out.
    public struct ConnectionChange {
        /// `AuthorizationType`
        public var authorization: Connection.Authorization?
        /// `AuthParameters`
        public var parameters: JSONObject?
        /// `Description`
        public var description: String?
        /// `KmsKeyIdentifier`; an empty one removes it.
        public var keyIdentifier: String?

        /// Creates a change that changes nothing.
        public init() {}
    }

    /// What a request says about an API destination; nil for what it leaves out.
    public struct DestinationChange {
        /// `Description`
        public var description: String?
        /// `ConnectionArn`
        public var connection: String?
        /// `InvocationEndpoint`
        public var endpoint: String?
        /// `HttpMethod`
        public var method: String?
        /// `InvocationRateLimitPerSecond`
        public var rate: Int?
        /// The destination's current connection, if the caller may use it. A new origin without a `ConnectionArn` needs this.
        public var authorizedConnection: String?

        /// Creates a change that changes nothing.
        public init() {}
    }

    unowned let context: RouterContext
    /// The credentials of connections, with the requests that targets have prepared with them. Nobody else keeps these, because
    /// they contain the secrets.
    private(set) var credentials:
        [ResourceKey: (resource: CatalogResource, value: ConnectionCredentials, requests: PreparedRequests)] = [:]
    private var destinations: [ResourceKey: (resource: CatalogResource, value: APIDestination)] = [:]
    private var lines: [ResourceKey: RateLine] = [:]
    private(set) lazy var tokens = TokenKeeper(self)

    init(_ context: RouterContext) {
        self.context = context
        context.catalog.onResourceChange = { [weak self] in self?.release($0) }
    }

    /// Forgets the secrets of a connection that was changed or deleted, or whose account has left this cell.
    private func release(_ key: ResourceKey) {
        credentials[key] = nil
        destinations[key] = nil
        if key.kind == .connection { tokens.release(key) }
        if context.catalog.state.resources[key] == nil { lines[key] = nil }
    }

    /// Goes on with the connections that still waited for their first token when the node stopped, or when their account moved:
    /// meanwhile, nothing could be noted about them. Those whose credentials were refused are tried again later.
    func resume(_ account: AccountID? = nil) {
        let state = context.catalog.state
        for (key, resource) in state.resources where key.kind == .connection && account ?? key.account == key.account {
            guard state.accounts.contains(key.account), !state.paused.contains(key.account) else { continue }
            guard let connection = Connection(resource.object), connection.authorization == .oauth else { continue }
            switch connection.state {
            case .authorizing: tokens.authorize(key, connection)
            case .deauthorized where connection.sealed != nil: tokens.authorizeLater(key, connection)
            case .authorized, .deauthorized: break
            }
        }
    }

    /// The connection of a key; nil when there is none.
    public func connection(_ key: ResourceKey) -> Connection? {
        context.catalog.state.resources[key].flatMap { Connection($0.object) }
    }

    /// The API destination of a key; nil when there is none.
    public func destination(_ key: ResourceKey) -> APIDestination? {
        guard let resource = context.catalog.state.resources[key] else {
            destinations[key] = nil
            lines[key] = nil
            return nil
        }
        if let known = destinations[key], known.resource === resource { return known.value }
        guard let destination = APIDestination(resource.object) else { return nil }
        destinations[key] = (resource, destination)
        return destination
    }

    /// The names of an account's resources of a kind, sorted.
    public func names(_ kind: ResourceKey.Kind, of account: AccountID, region: String) -> [String] {
        context.catalog.state.resourceNames(kind, of: account, region: region)
    }

    /// The connection with this ARN; nil when it was deleted.
    func connection(arn text: String) -> (key: ResourceKey, connection: Connection)? {
        guard let (key, uuid) = ARN(text).flatMap(ResourceKey.parse), key.kind == .connection,
            let connection = connection(key), connection.uuid == uuid
        else { return nil }
        return (key, connection)
    }

    /// Whether rules can use a destination: its connection exists and is authorized (spec: control §4.9).
    public func isActive(_ destination: APIDestination) -> Bool {
        connection(arn: destination.connection)?.connection.state == .authorized
    }

    /// The credentials of a connection; nil when it has none that this node can open.
    func credentials(of key: ResourceKey) -> ConnectionCredentials? {
        guard let resource = context.catalog.state.resources[key] else {
            credentials[key] = nil
            return nil
        }
        if let known = credentials[key], known.resource === resource { return known.value }
        guard let connection = Connection(resource.object), let parameters = open(connection, key),
            let value = ConnectionCredentials(parameters, connection.authorization)
        else { return nil }
        if context.catalog.state.accounts.contains(key.account) {
            credentials[key] = (resource, value, PreparedRequests())
        }
        return value
    }

    /// The line in which the calls of a destination wait.
    func line(of key: ResourceKey, rate: Int) -> RateLine {
        let line = lines[key] ?? RateLine(rate: rate, clock: context.clock)
        lines[key] = line
        line.setRate(rate)
        return line
    }

    func open(_ connection: Connection, _ key: ResourceKey) -> JSONObject? {
        guard let sealed = connection.sealed, let text = context.sealer?.open(sealed, of: key.text) else { return nil }
        return (try? JSONValue(parsing: text))?.object
    }

    func seal(_ parameters: JSONObject, _ key: ResourceKey) throws(CatalogError) -> String {
        guard let sealer = context.sealer else {
            throw .invalid(
                "This node cannot store the secrets of connections: its configuration names no sealing key "
                    + "(endpoints.sealingKeyFile)."
            )
        }
        guard let sealed = sealer.seal(JSONValue.object(parameters).text, of: key.text) else {
            throw .store(StoreError(.failed, "the secret cannot be encrypted"))
        }
        return sealed
    }
}

extension CatalogError {
    static func missing(_ key: ResourceKey) -> CatalogError {
        switch key.kind {
        case .connection:
            .missing("Failed to describe the connection(s). Connection '\(key.name)' does not exist.")
        case .apiDestination:
            .missing("Failed to describe the api-destination(s). An api-destination '\(key.name)' does not exist.")
        }
    }
}
