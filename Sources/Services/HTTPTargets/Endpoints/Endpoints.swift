import Authorization
import EventModel
import KeyManagement
import Router
import ServiceKit
import SigV4

/// The connections and API destinations of a router: their operations, their credentials and their rates
/// (spec: control §4.8, §4.9, §11).
///
/// Each kind has a resource table. The secrets of a connection are sealed in the store, and no answer contains them.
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
        /// The ARN of the key that ``keyIdentifier`` names; nil for the account key.
        package var boundKey: String?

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

    /// Computes the signatures of webhooks.
    let digest: any SigV4Digest
    unowned let context: RouterContext
    let http: OutboundHTTP
    private(set) weak var dispatcher: TargetDispatcher?
    /// The credentials of connections, with the requests that targets have prepared with them. Nobody else keeps these, because
    /// they contain the secrets.
    private(set) var credentials:
        [ResourceKey: (resource: ResourceRow<Connection>, value: ConnectionCredentials, requests: PreparedRequests)] =
            [:]
    let connections: ResourceTable<Connection>
    let destinations: ResourceTable<APIDestination>
    package var limits: DestinationLimits = DestinationLimits()
    private var lines: [ResourceKey: RateLine] = [:]
    private var slots: [ResourceKey: CallSlots] = [:]
    private(set) lazy var tokens = TokenKeeper(self)

    init(_ router: EventRouter, http: OutboundHTTP, digest: any SigV4Digest) {
        let context: RouterContext = router.context
        (self.http, self.digest) = (http, digest)
        self.context = context
        dispatcher = router.targets
        let (storage, quotas) = (context.resourceStorage, context.settings.quotas)
        connections = ResourceTable(
            context.secretStorage,
            quota: quotas.connectionsPerAccount,
            transfer: .configurationPieces
        )
        destinations = ResourceTable(storage, quota: quotas.apiDestinationsPerAccount, transfer: .configurationPieces)
        let noteChange: (AccountID?) -> Void = { [weak watch = http.watch, weak context] account in
            if let context { watch?.noteChange(of: account, on: context.clock) }
        }
        router.decider.changeObservers.append(noteChange)
        router.accountObservers.append(noteChange)
        connections.onChange = { [weak self] key in
            noteChange(key.account)
            self?.release(key)
        }
        connections.onAccountChange = { [weak self] in self?.resume($0) }
        destinations.onChange = { [weak self] key in
            noteChange(key.account)
            guard let self, destinations[key] == nil else { return }
            lines[key] = nil
            slots[key] = nil
        }
        http.networks.observe { [weak self] in self?.networksChanged(for: $0) }
    }

    /// Ends what accounts have from their former networks, and lets connections without a token try the new ones.
    private func networksChanged(for accounts: [AccountID]) {
        http.clients?.permitted?.closeConnections(of: accounts)
        for account: AccountID in accounts {
            for key: ResourceKey in connections.keys(of: account) where connections[key]?.authorization == .oauth {
                tokens.forget(key)
                guard let connection: Connection = connections[key], connection.state == .authorizing else { continue }
                tokens.authorizeLater(key, connection, [1])
            }
        }
    }

    /// Forgets the secrets of a connection that was changed or deleted, or whose account has left this cell.
    private func release(_ key: ResourceKey) {
        credentials[key] = nil
        tokens.release(key)
    }

    /// Goes on with a connection that still waited for its first token when the node stopped, or when its account moved:
    /// meanwhile, nothing could be noted about it. One whose credentials were refused is tried again later.
    private func resume(_ key: ResourceKey) {
        let state = context.catalog.state
        guard state.accounts.contains(key.account) else { return release(key) }
        guard !state.paused.contains(key.account), let connection = connections[key], connection.authorization == .oauth
        else { return }
        switch connection.state {
        case .authorizing: tokens.authorize(key, connection)
        case .deauthorized where connection.sealed != nil: tokens.authorizeLater(key, connection)
        case .authorized, .deauthorized: break
        }
    }

    /// The connection of a key; nil when there is none.
    public func connection(_ key: ResourceKey) -> Connection? { connections[key] }

    /// The API destination of a key; nil when there is none.
    public func destination(_ key: ResourceKey) -> APIDestination? { destinations[key] }

    /// The names of an account's resources of a kind, sorted.
    public func names(_ kind: ResourceKey.Kind, of account: AccountID, region: String) -> [String] {
        kind == .connection
            ? connections.names(of: account, region: region) : destinations.names(of: account, region: region)
    }

    /// The ARNs of an account's connections that have a `KmsKeyIdentifier`.
    package func connectionsWithKeys(of account: AccountID, where test: (_ identifier: String, _ isBound: Bool) -> Bool)
        -> [String]
    {
        connections.keys(of: account).compactMap { key in
            guard let connection = connections[key], let identifier = connection.keyIdentifier else { return nil }
            return test(identifier, connection.boundKey != nil) ? connection.arn(key) : nil
        }
    }

    /// The connection with this ARN; nil when it was deleted.
    func connection(arn text: String) -> (key: ResourceKey, connection: Connection)? {
        ConnectionName(arn: text).flatMap(connection(named:))
    }

    /// The connection of a parsed ARN; nil when it was deleted.
    func connection(named name: ConnectionName) -> (key: ResourceKey, connection: Connection)? {
        guard let connection = connection(name.key), connection.uuid == name.uuid else { return nil }
        return (name.key, connection)
    }

    /// Whether rules can use a destination: its connection exists and is authorized (spec: control §4.9), and neither is paused.
    public func isActive(_ destination: APIDestination) -> Bool {
        guard let connection = connection(arn: destination.connection)?.connection else { return false }
        return connection.state == .authorized && !connection.pause.isOn && !destination.pause.isOn
    }

    /// The credentials of a connection; nil when it has none that this node can open.
    func credentials(of key: ResourceKey) -> ConnectionCredentials? {
        guard let resource = connections.row(key) else {
            credentials[key] = nil
            return nil
        }
        if let known = credentials[key], known.resource === resource { return known.value }
        guard let parameters = open(resource.record, key),
            let value = ConnectionCredentials(parameters, resource.record.authorization)
        else { return nil }
        if context.catalog.state.accounts.contains(key.account) {
            credentials[key] = (resource, value, PreparedRequests())
        }
        return value
    }

    /// The line in which the calls of a destination wait.
    func line(of key: ResourceKey, rate: Int) -> RateLine {
        let line = lines[key] ?? RateLine(rate: rate, clock: context.clock, owner: .account(key.account))
        lines[key] = line
        line.setRate(rate)
        return line
    }

    /// The slots that the targets of a destination with a limited concurrency share.
    func slots(of key: ResourceKey) -> CallSlots {
        if let known: CallSlots = slots[key] { return known }
        let made: CallSlots = CallSlots { [weak self] in
            guard let self, let destination: APIDestination = destinations[key] else { return nil }
            return limits.concurrency(of: destination.settings)
        }
        slots[key] = made
        return made
    }

    func open(_ connection: Connection, _ key: ResourceKey) -> JSONObject? {
        guard let sealed = connection.sealed, var text = connections.open(sealed, for: key) else { return nil }
        if let bound = connection.boundKey {
            guard let opened = context.keys.openField(text.utf8, of: key.text, under: bound) else { return nil }
            text = opened
        }
        return (try? JSONValue(parsing: text))?.object.map(WebhookSigning.unwrapped)
    }

    func seal(_ parameters: JSONObject, _ key: ResourceKey, under bound: String?) throws(CatalogError) -> String {
        var text = JSONValue.object(WebhookSigning.wrapped(parameters)).text
        if let bound {
            guard let sealed = context.keys.sealField(text, of: key.text, under: bound) else {
                throw .invalid("The secrets cannot be encrypted with the key \(bound).")
            }
            text = sealed
        }
        do { return try connections.seal(text, for: key) } catch {
            throw CatalogError(error)
        }
    }
}

extension CatalogError: ResourceFailure {
    package init(_ error: ResourceError) {
        self =
            switch error {
            case .notFound(let key): .missing(key)
            case .quotaExceeded: .limit
            case .tooManyTags: .tooManyTags
            case .tooLarge(let text): .tooLarge(text)
            case .undecodable: .invalid("The resource cannot be stored, because its record could not be loaded again.")
            case .noSealingKey:
                .invalid(
                    "This node cannot store the secrets of connections: its configuration names no sealing key "
                        + "(endpoints.sealingKeyFile), and its store is not encrypted."
                )
            case .store(let error): .store(error)
            }
    }

    static func missing(_ key: ResourceKey) -> CatalogError {
        key.kind == .connection
            ? .missing("Failed to describe the connection(s). Connection '\(key.name)' does not exist.")
            : .missing("Failed to describe the api-destination(s). An api-destination '\(key.name)' does not exist.")
    }
}
