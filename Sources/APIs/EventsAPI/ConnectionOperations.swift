import AWSWire
import Authorization
import EventModel
import HTTPTargets
import ServiceKit

/// Operations on connections (spec: control §4.8). No answer contains a secret.
extension EventService {
    func addConnectionOperations() {
        addChange("CreateConnection") { [unowned self] call, answer throws(AWSError) in
            let (resolved, change) = try readConnection(call, isCreation: true)
            let key = try authorize(call, "events:CreateConnection", on: resolved)
            router.endpoints.createConnection(key, try keyed(change, of: key, call)) {
                answer($0.answer { $0.outline(key) })
            }
        }
        addChange("UpdateConnection") { [unowned self] call, answer throws(AWSError) in
            let (resolved, change) = try readConnection(call, isCreation: false)
            let key = try authorize(call, "events:UpdateConnection", on: resolved)
            router.endpoints.updateConnection(key, try keyed(change, of: key, call)) {
                answer($0.answer { $0.outline(key, withAuthorized: true) })
            }
        }
        addChange("DeauthorizeConnection") { [unowned self] call, answer throws(AWSError) in
            let key = try authorize(call, "events:DeauthorizeConnection", on: resourceKey(.connection, call))
            router.endpoints.deauthorizeConnection(key) { result in
                answer(result.answer { $0.outline(key, state: "DEAUTHORIZING", withAuthorized: true) })
            }
        }
        addChange("DeleteConnection") { [unowned self] call, answer throws(AWSError) in
            let key = try authorize(call, "events:DeleteConnection", on: resourceKey(.connection, call))
            router.endpoints.deleteConnection(key) { result in
                answer(result.answer { $0.outline(key, state: "DELETING", withAuthorized: true) })
            }
        }
        addImmediate("DescribeConnection") { [unowned self] call throws(AWSError) in
            let key = try authorize(call, "events:DescribeConnection", on: resourceKey(.connection, call))
            guard let connection = router.endpoints.connection(key) else {
                let text = "Failed to describe the connection(s). Connection '\(key.name)' does not exist."
                throw AWSError(.resourceNotFound, text)
            }
            return connection.details(key)
        }
        addImmediate("ListConnections") { [unowned self] call throws(AWSError) in try listConnections(call) }
    }

    /// Reads the `Name` of a resource of the caller's account.
    func resourceKey(
        _ kind: ResourceKey.Kind,
        _ call: APICall,
        also: (inout ConstraintChecker) throws(AWSError) -> Void = { _ in }
    ) throws(AWSError) -> Resolved<ResourceKey> {
        var checker = ConstraintChecker(call.input)
        let name = checker.string("Name", required: true, length: 1...64, pattern: .name) ?? ""
        try also(&checker)
        try checker.finish()
        return router.endpoints.resolve(
            ResourceKey(kind, region: call.region, account: call.caller.account, name: name)
        )
    }

    private func readConnection(
        _ call: APICall,
        isCreation: Bool
    ) throws(AWSError) -> (Resolved<ResourceKey>, Endpoints.ConnectionChange) {
        var change = Endpoints.ConnectionChange()
        let key = try resourceKey(.connection, call) { checker throws(AWSError) in
            change.description = checker.string("Description", length: 0...512)
            change.authorization = checker.string(
                "AuthorizationType",
                required: isCreation,
                oneOf: EndpointConstraints.authorizations
            ).flatMap(Connection.Authorization.init(rawValue:))
            change.parameters = checker.object("AuthParameters") {
                EndpointConstraints.checkParameters(&$0, isCreation: isCreation)
            }
            if change.parameters == nil, isCreation { _ = checker.object("AuthParameters", required: true) }
            change.keyIdentifier = checker.string("KmsKeyIdentifier", length: 0...2_048)
        }
        guard call.input["InvocationConnectivityParameters"]?.object == nil,
            change.parameters?["ConnectivityParameters"]?.object == nil
        else {
            throw AWSError(
                .unsupported,
                "Busbar has no resource configurations of VPC Lattice. It reaches private endpoints directly if the "
                    + "node's configuration allows their network (endpoints.allowedNetworks)."
            )
        }
        return (key, change)
    }

    private func listConnections(_ call: APICall) throws(AWSError) -> JSONObject? {
        var checker = ConstraintChecker(call.input)
        let prefix = checker.string("NamePrefix", length: 1...64, pattern: .name) ?? ""
        let states = [
            "CREATING", "UPDATING", "DELETING", "AUTHORIZED", "DEAUTHORIZED", "AUTHORIZING", "DEAUTHORIZING", "ACTIVE",
            "FAILED_CONNECTIVITY",
        ]
        let state = checker.string("ConnectionState", oneOf: states)
        let page = try Page(&checker)
        try checker.finish()
        try authorizeWithoutResource(call, "events:ListConnections")
        let key = { (name: String) in
            ResourceKey(.connection, region: call.region, account: call.caller.account, name: name)
        }
        let names = router.endpoints.names(.connection, of: call.caller.account, region: call.region).filter { name in
            name.utf8.starts(with: prefix.utf8)
                && (state == nil || router.endpoints.connection(key(name))?.state.rawValue == state)
        }
        let (shown, token) = page.cut(names)
        let items = shown.compactMap { name in
            router.endpoints.connection(key(name)).map { JSONValue.object($0.summary(key(name))) }
        }
        var output: JSONObject = ["Connections": .array(items)]
        output.put("NextToken", token)
        return output
    }
}

extension Connection {
    /// What the answers of changes have (spec: control §4.8).
    fileprivate func outline(_ key: ResourceKey, state: String? = nil, withAuthorized: Bool = false) -> JSONObject {
        var output: JSONObject = ["ConnectionArn": .string(arn(key))]
        output.put("ConnectionState", state ?? self.state.rawValue)
        output.put("CreationTime", created.jsonSeconds)
        output.put("LastModifiedTime", modified.jsonSeconds)
        // AWS shows the time even before the first token (spec: control §11.1).
        if withAuthorized { output.put("LastAuthorizedTime", (authorized ?? created).jsonSeconds) }
        return output
    }

    fileprivate func summary(_ key: ResourceKey) -> JSONObject {
        var output = outline(key, withAuthorized: true)
        output.put("Name", key.name)
        output.put("StateReason", stateReason)
        output.put("AuthorizationType", authorization.rawValue)
        return output
    }

    /// What DescribeConnection shows (spec: control §11.2). The ARN of the secret has the form that clients expect; there is no
    /// service that would return the secret.
    fileprivate func details(_ key: ResourceKey) -> JSONObject {
        var output = summary(key)
        output.put("Description", description)
        output.put("KmsKeyIdentifier", keyIdentifier)
        output.put("AuthParameters", JSONValue.object(shown))
        let uuid = secretUUID ?? uuid
        let secret = "events!connection/\(key.name)/\(uuid)-\(uuid.prefix(6))"
        let partition = ARN.partition(of: key.region)
        output.put("SecretArn", "arn:\(partition):secretsmanager:\(key.region):\(key.account):secret:\(secret)")
        return output
    }
}
