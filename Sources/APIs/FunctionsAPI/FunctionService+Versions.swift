import AWSWire
import EventModel
import Functions

/// PublishVersion, and the operations on aliases.
extension FunctionService {
    func addVersionOperations() {
        addChange("PublishVersion", RESTBinding("POST", Self.functionPath + "/versions", status: 201)) {
            [unowned self] call, respond throws(AWSError) in try publishVersion(call, respond)
        }
        let aliases = Self.functionPath + "/aliases"
        addChange("CreateAlias", RESTBinding("POST", aliases, status: 201)) {
            [unowned self] call, respond throws(AWSError) in try putAlias(call, isNew: true, respond)
        }
        addChange("UpdateAlias", RESTBinding("PUT", aliases + "/{Name}")) {
            [unowned self] call, respond throws(AWSError) in try putAlias(call, isNew: false, respond)
        }
        add("GetAlias", RESTBinding("GET", aliases + "/{Name}")) { [unowned self] call throws(AWSError) in
            var checker = ConstraintChecker(call.input)
            let name = Self.aliasName(&checker)
            let address = try existingFunction(call, "GetAlias", &checker)
            guard let alias = router.function(address)?.deployment?.aliases[name] else {
                throw AWSError(.functionNotFound, "Alias not found: \(address.arn):\(name)")
            }
            return alias.fields(name, of: address)
        }
        addChange("DeleteAlias", RESTBinding("DELETE", aliases + "/{Name}", status: 204)) {
            [unowned self] call, respond throws(AWSError) in
            var checker = ConstraintChecker(call.input)
            let name = Self.aliasName(&checker)
            change(try wholeFunction(call, "DeleteAlias", &checker), respond) { edit in
                edit.deleteAlias(name)
                return nil
            }
        }
        add("ListAliases", RESTBinding("GET", aliases, query: Self.pageFields + [WireMember("FunctionVersion")])) {
            [unowned self] call throws(AWSError) in try listAliases(call)
        }
    }

    private static func aliasName(_ checker: inout ConstraintChecker) -> String {
        checker.string("Name", required: true, length: 1...128, pattern: .functionAlias) ?? ""
    }

    private func publishVersion(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        var checker = ConstraintChecker(call.input)
        let description = checker.string("Description", length: 0...256)
        let (hash, revision) = (checker.string("CodeSha256", length: 0...128), checker.string("RevisionId"))
        let address = try wholeFunction(call, "PublishVersion", &checker)
        try FunctionSettings.refuseUnsupported(in: call.input)
        change(address, respond) { edit throws(DeploymentFault) in
            try edit.require(revision: revision)
            let current = edit.deployment.latest.code.sha256
            if let hash, hash != current {
                throw .invalid("CodeSHA256 (\(hash)) is different from current CodeSHA256 in $LATEST (\(current)).")
            }
            let name = try edit.publish(description: description)
            return edit.versions[edit.deployment.lastVersion]?.configuration(
                FunctionReference(address, qualifier: name)
            )
        }
    }

    private func putAlias(_ call: APICall, isNew: Bool, _ respond: @escaping Respond) throws(AWSError) {
        var checker = ConstraintChecker(call.input)
        let name = Self.aliasName(&checker)
        let version = checker.string("FunctionVersion", required: isNew, length: 1...1_024, pattern: .functionVersion)
        let (description, revision) = (checker.string("Description", length: 0...256), checker.string("RevisionId"))
        var weights: JSONObject?
        checker.object("RoutingConfig") { weights = $0.object("AdditionalVersionWeights") ?? JSONObject() }
        let address = try wholeFunction(call, isNew ? "CreateAlias" : "UpdateAlias", &checker)
        for weight in weights?.members ?? [] {
            guard weights?.members.count == 1, weight.value.text.utf8.count <= 32, let share = weight.value.double,
                (0...1).contains(share)
            else {
                throw .parameter("AdditionalVersionWeights takes one version, with a weight from 0.0 to 1.0.")
            }
        }
        change(address, respond) { [weights] edit throws(DeploymentFault) in
            let present = edit.deployment.aliases[name]
            if isNew, present != nil { throw .conflict("Alias already exists: \(address.arn):\(name)") }
            if !isNew, present == nil { throw .notFound("Alias not found: \(address.arn):\(name)") }
            guard revision == nil || revision == present?.revision else { throw .otherRevision }
            var alias = present ?? FunctionAlias()
            alias.version = version ?? alias.version
            alias.description = description ?? alias.description
            alias.weights = weights ?? alias.weights
            return try edit.put(alias, named: name).fields(name, of: address)
        }
    }

    private func listAliases(_ call: APICall) throws(AWSError) -> JSONObject? {
        var checker = ConstraintChecker(call.input)
        let (marker, limit) = Self.page(&checker)
        let version = checker.string("FunctionVersion", length: 1...1_024, pattern: .functionVersion)
        let address = try existingFunction(call, "ListAliases", &checker)
        let rest = (router.function(address)?.deployment?.aliases ?? [:])
            .filter { name, alias in name > marker && version.map { alias.versions.contains($0) } != false }
            .sorted { $0.key < $1.key }
        var output: JSONObject = [
            "Aliases": .array(rest.prefix(limit).map { .object($0.value.fields($0.key, of: address)) })
        ]
        if rest.count > limit { output["NextMarker"] = .string(rest[limit - 1].key) }
        return output
    }
}

extension FunctionAlias {
    fileprivate func fields(_ name: String, of function: FunctionAddress) -> JSONObject {
        var fields: JSONObject = [
            "AliasArn": .string("\(function.arn):\(name)"), "Name": .string(name), "FunctionVersion": .string(version),
            "Description": .string(description), "RevisionId": .string(revision),
        ]
        if !weights.members.isEmpty {
            fields["RoutingConfig"] = .object(["AdditionalVersionWeights": .object(weights)])
        }
        return fields
    }
}
