import AWSWire
import EventModel
import Functions

/// PublishVersion, and the operations on aliases.
extension FunctionService {
    private static let aliasPath: String = functionPath + "/aliases"
    private static let aliasFields: AuditMembers =
        "FunctionName Name FunctionVersion Description RoutingConfig RevisionId"

    private typealias Publication = (description: String?, hash: String?, revision: String?)
    private typealias AliasChange = (
        name: String, version: String?, description: String?, revision: String?, weights: JSONObject?
    )

    var versionOperations: [DeclaredOperation] {
        let one = Self.aliasPath + "/{Name}"
        return [
            onFunction(
                "PublishVersion",
                audit: .change(Self.deploymentFields, name: "PublishVersion20150331"),
                rest: RESTBinding("POST", Self.functionPath + "/versions", status: 201)
            ) { input -> Publication in
                (
                    input.string("Description", length: 0...256), input.string("CodeSha256", length: 0...128),
                    input.string("RevisionId")
                )
            }.run(publishVersion),
            aliasOperation("CreateAlias", RESTBinding("POST", Self.aliasPath, status: 201), isNew: true),
            aliasOperation("UpdateAlias", RESTBinding("PUT", one), isNew: false),
            onFunction("GetAlias", audit: .read, rest: RESTBinding("GET", one), decode: Self.aliasName).returning {
                [self] request throws(AWSError) in
                let (address, name) = (request.address, request.fields)
                guard let alias = try existing(address).deployment?.aliases[name] else {
                    throw AWSError(.functionNotFound, "Alias not found: \(address.arn):\(name)")
                }
                return alias.fields(name, of: address)
            },
            onFunction(
                "DeleteAlias",
                audit: .change(Self.aliasFields, name: "DeleteAlias20150331"),
                rest: RESTBinding("DELETE", one, status: 204),
                decode: Self.aliasName
            ).run { [self] request, respond in
                change(request.address, respond, usesReserve: true) { [name = request.fields] edit in
                    edit.deleteAlias(name)
                    return nil
                }
            },
            listAliases,
        ]
    }

    private static func aliasName(_ checker: inout ConstraintChecker) -> String {
        checker.string("Name", required: true, length: 1...128, pattern: .functionAlias) ?? ""
    }

    private func publishVersion(_ request: Request<FunctionAddress, Publication>, _ respond: @escaping Respond)
        throws(AWSError)
    {
        let (address, (description, hash, revision)) = (request.address, request.fields)
        try FunctionSettings.refuseUnsupported(in: request.call.input)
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

    private func aliasOperation(_ operation: String, _ rest: RESTBinding, isNew: Bool) -> DeclaredOperation {
        onFunction(operation, audit: .change(Self.aliasFields, name: operation + "20150331"), rest: rest) {
            input -> AliasChange in
            let name = Self.aliasName(&input)
            let version = input.string("FunctionVersion", required: isNew, length: 1...1_024, pattern: .functionVersion)
            let (description, revision) = (input.string("Description", length: 0...256), input.string("RevisionId"))
            var weights: JSONObject?
            input.object("RoutingConfig") { weights = $0.object("AdditionalVersionWeights") ?? JSONObject() }
            return (name, version, description, revision, weights)
        }
        .checking(.passRole, FunctionAuthority.receive, step: checkAlias)
        .checkingDestinations()
        .run { [self] request, respond in putAlias(request, isNew: isNew, respond) }
    }

    private func checkAlias(_ request: Request<FunctionAddress, AliasChange>) throws(AWSError) {
        let (address, (name, version, _, _, weights)) = (request.address, request.fields)
        for weight in weights?.members ?? [] {
            guard weights?.members.count == 1, weight.value.text.utf8.count <= 32, let share = weight.value.double,
                (0...1).contains(share)
            else {
                throw .parameter("AdditionalVersionWeights takes one version, with a weight from 0.0 to 1.0.")
            }
        }
        // The alias's invocations and mappings get the roles of its versions.
        let former = functions.function(address)?.deployment?.aliases[name]
        let added = (weights ?? former?.weights)?.members.first?.key
        for case let target? in [version ?? former?.version, added] {
            try authority.checkChange(of: FunctionReference(address, qualifier: target), request.access)
        }
    }

    private func putAlias(_ request: Request<FunctionAddress, AliasChange>, isNew: Bool, _ respond: @escaping Respond) {
        let (address, (name, version, description, revision, weights)) = (request.address, request.fields)
        change(address, respond) { edit throws(DeploymentFault) in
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

    private var listAliases: DeclaredOperation {
        let rest = RESTBinding("GET", Self.aliasPath, query: Self.pageFields + [WireMember("FunctionVersion")])
        return onFunction("ListAliases", audit: .read, rest: rest) { input throws(AWSError) in
            (
                try Page(&input, Self.pages),
                input.string("FunctionVersion", length: 1...1_024, pattern: .functionVersion)
            )
        }
        .returning { [self] request throws(AWSError) in
            let (address, (page, version)) = (request.address, request.fields)
            let all = try existing(address).deployment?.aliases ?? [:]
            let aliases = Array(all).filter { version.map($0.value.versions.contains) != false }
            return page.output(
                "Aliases",
                aliases,
                by: { $0.key },
                show: { .object($0.value.fields($0.key, of: address)) }
            )
        }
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
