import EventModel
import Router
import SansIO
import ServiceKit

/// Changes of connections (spec: control §4.8, §11.1).
extension Endpoints {
    /// Creates a connection. `change` must have the kind of authorization and its parameters.
    public func createConnection(
        _ key: ResourceKey,
        _ change: ConnectionChange,
        completion: @escaping (Result<Connection, CatalogError>) -> Void
    ) {
        let uuid = EventID.make(using: &context.generator)
        let secretUUID = EventID.make(using: &context.generator)
        perform(key, completion: completion) { [self] current, now throws(CatalogError) in
            guard current == nil else { throw .exists("Connection \(key.name) already exists.") }
            guard let authorization = change.authorization, let parameters = change.parameters else {
                throw .invalid("Parameter AuthParameters is not valid.")
            }
            let connection = Connection(
                uuid: uuid,
                created: now,
                modified: now,
                authorization: authorization,
                state: .authorizing,
                shown: JSONObject(),
                secretUUID: secretUUID
            )
            return try changed(connection, with: change, former: JSONObject(), parameters, key, now: now)
        }
    }

    /// Changes a connection. New credentials authorize it again.
    public func updateConnection(
        _ key: ResourceKey,
        _ change: ConnectionChange,
        completion: @escaping (Result<Connection, CatalogError>) -> Void
    ) {
        perform(key, completion: completion) { [self] current, now throws(CatalogError) in
            guard let connection = current else {
                throw .missing(key)
            }
            let changesKey = change.keyIdentifier != nil && change.boundKey != connection.boundKey
            guard change.parameters != nil || change.authorization != nil || (changesKey && connection.sealed != nil)
            else {
                var connection = edited(connection, with: change, now: now)
                // Whoever has corrected something at the authorization server can let the connection try again at once.
                if connection.state == .deauthorized, connection.authorization == .oauth, connection.sealed != nil {
                    connection.state = .authorizing
                    connection.stateReason = nil
                }
                return connection
            }
            let former = open(connection, key) ?? JSONObject()
            let parameters = change.parameters ?? JSONObject()
            return try changed(connection, with: change, former: former, parameters, key, now: now)
        }
    }

    /// Removes the parameters and the secret of a connection.
    public func deauthorizeConnection(
        _ key: ResourceKey,
        completion: @escaping (Result<Connection, CatalogError>) -> Void
    ) {
        perform(key, completion: completion) { current, now throws(CatalogError) in
            guard var connection = current else {
                throw .missing(key)
            }
            connection.state = .deauthorized
            connection.stateReason = "DeauthorizeConnection was called."
            connection.modified = now
            connection.sealed = nil
            connection.shown = JSONObject()
            return connection
        }
    }

    /// Deletes a connection and completes with what it was. API destinations that use it stay and become inactive.
    public func deleteConnection(
        _ key: ResourceKey,
        completion: @escaping (Result<Connection, CatalogError>) -> Void
    ) {
        connections.delete(key, completion: completion)
    }

    /// Notes whether a connection could be authorized, unless it was changed since.
    func note(_ state: Connection.State, _ reason: String?, of key: ResourceKey, version: Connection) {
        if let known = connection(key), known.state == state, known.stateReason == reason { return }
        let completion = { [self] (result: Result<Connection, CatalogError>) in
            guard state == .authorized, case .failure(.store) = result else { return }
            tokens.authorizeLater(key, version)
        }
        perform(key, authorizes: false, completion: completion) { current, now throws(CatalogError) in
            guard var connection = current,
                connection.uuid == version.uuid, connection.sealed == version.sealed
            else { throw .missing(key) }
            connection.state = state
            connection.stateReason = reason
            if state == .authorized { connection.authorized = now }
            return connection
        }
    }

    /// Changes a connection, and then authorizes it if that is needed and `authorizes` is true.
    private func perform(
        _ key: ResourceKey,
        authorizes: Bool = true,
        completion: @escaping (Result<Connection, CatalogError>) -> Void,
        change: @escaping (Connection?, Timestamp) throws(CatalogError) -> Connection
    ) {
        connections.put(
            key,
            { [context] current throws(CatalogError) in try change(current, context.clock.wall) },
            completion: { [self] result in
                completion(result)
                if authorizes, case .success(let connection) = result, connection.state == .authorizing {
                    tokens.authorize(key, connection)
                }
            }
        )
    }

    private func edited(_ connection: Connection, with change: ConnectionChange, now: Timestamp) -> Connection {
        var connection = connection
        connection.modified = now
        connection.description = change.description ?? connection.description
        if let identifier = change.keyIdentifier {
            connection.keyIdentifier = identifier.isEmpty ? nil : identifier
            connection.boundKey = change.boundKey
        }
        return connection
    }

    private func changed(
        _ former: Connection,
        with change: ConnectionChange,
        former secrets: JSONObject,
        _ parameters: JSONObject,
        _ key: ResourceKey,
        now: Timestamp
    ) throws(CatalogError) -> Connection {
        var connection = edited(former, with: change, now: now)
        connection.authorization = change.authorization ?? connection.authorization
        let authorization = connection.authorization
        let complete = try SecretOrigin.updated(secrets, with: parameters, for: authorization)
        if let member = ConnectionParameters.missing(in: complete, for: authorization) {
            throw .invalid(
                "Parameter AuthParameters is not valid. Reason: AuthorizationType \(authorization.rawValue) needs \(member)."
            )
        }
        if let fault = ConnectionParameters.fault(in: complete, for: authorization)
            ?? WebhookSigning.fault(in: complete)
        {
            throw .invalid("Parameter AuthParameters is not valid. Reason: \(fault)")
        }
        connection.sealed = try seal(complete, key, under: connection.boundKey)
        connection.shown = ConnectionParameters.shown(complete)
        connection.stateReason = nil
        if authorization == .oauth {
            connection.state = .authorizing
        } else {
            connection.state = .authorized
            connection.authorized = now
        }
        return connection
    }
}
