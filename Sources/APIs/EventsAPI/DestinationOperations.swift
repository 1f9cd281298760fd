import AWSWire
import Authorization
import EventModel
import HTTPTargets
import ServiceKit

/// Operations on API destinations (spec: control §4.9).
extension EventService {
    private typealias DestinationRequest = Request<ResourceKey, Endpoints.DestinationChange>

    private var destination: Resolver<ResourceKey> { endpoints.resolver(.apiDestination) }

    var destinationOperations: [DeclaredOperation] {
        [
            putDestination(isCreation: true), putDestination(isCreation: false),
            AWSOperation("DeleteApiDestination", on: destination, audit: .change("Name")).run {
                [self] request, answer in
                endpoints.deleteDestination(request.address) { answer($0.answer { _ in JSONObject() }) }
            },
            AWSOperation("DescribeApiDestination", on: destination, audit: .read)
                .requiring("events:DescribeApiDestination", on: "connection", needsAllow: false) { [self] request in
                    endpoints.destination(request.address).flatMap { resources.connection(arn: $0.connection) }?
                        .resource.forIdentityPolicies(of: request.address.account)
                }
                .returning(describeDestination),
            AWSOperation("ListApiDestinations", on: .account, audit: .read) { input throws(AWSError) in
                let prefix = input.string("NamePrefix", length: 1...64, pattern: .name)
                return (
                    prefix, input.string("ConnectionArn", length: 1...1_600, pattern: .connectionARN), try Page(&input)
                )
            }
            .returning(listDestinations),
        ]
    }

    private func putDestination(isCreation: Bool) -> DeclaredOperation {
        let name = isCreation ? "CreateApiDestination" : "UpdateApiDestination"
        // Addresses of webhooks often contain a token.
        let audited: AuditMembers =
            "Name Description ConnectionArn -InvocationEndpoint HttpMethod InvocationRateLimitPerSecond"
        return AWSOperation(name, on: destination, audit: .change(audited)) { checker -> Endpoints.DestinationChange in
            var change = Endpoints.DestinationChange()
            change.description = checker.string("Description", length: 0...512)
            change.connection = checker.string(
                "ConnectionArn",
                required: isCreation,
                length: 1...1_600,
                pattern: .connectionARN
            )
            change.endpoint = checker.string(
                "InvocationEndpoint",
                required: isCreation,
                length: 1...2_048,
                pattern: .httpsEndpoint
            )
            change.method = checker.string("HttpMethod", required: isCreation, oneOf: EndpointConstraints.methods)
            change.rate = checker.integer("InvocationRateLimitPerSecond", range: 1...1_000_000)
            return change
        }
        .requiring("events:\(name)", on: "connection") { [self] request throws(AWSError) in
            guard let arn = request.fields.connection ?? movedConnection(request) else { return nil }
            return try connection(arn).resource.forIdentityPolicies(of: request.address.account)
        }
        .checking { [self] request throws(AWSError) in
            guard let arn: String = request.fields.connection ?? movedConnection(request) else { return }
            try checkDecrypting(connection: arn, request.access)
        }
        .run { [self] request, answer throws(AWSError) in
            var change = request.fields
            change.authorizedConnection = movedConnection(request)
            if let arn = change.connection { change.connection = try connection(arn).address.description }
            let put = isCreation ? endpoints.createDestination : endpoints.updateDestination
            put(request.address, change) { [self] in answer($0.answer { outline($0, request.address) }) }
        }
    }

    /// The present connection, if the request keeps it and sends its secrets to a new place.
    private func movedConnection(_ request: DestinationRequest) -> String? {
        guard request.fields.connection == nil, let present = endpoints.destination(request.address) else {
            return nil
        }
        return present.movesSecrets(request.fields) ? present.connection : nil
    }

    private func describeDestination(_ request: Request<ResourceKey, Void>) throws(AWSError) -> JSONObject? {
        let key = request.address
        guard let destination = endpoints.destination(key) else {
            let text = "Failed to describe the api-destination(s). An api-destination '\(key.name)' does not exist."
            throw AWSError(.resourceNotFound, text)
        }
        var output = summary(destination, key)
        output.put("Description", destination.description)
        return output
    }

    private func connection(_ arn: String) throws(AWSError) -> Resolved<ARN> {
        guard let connection = resources.connection(arn: arn) else {
            throw AWSError(.resourceNotFound, "Connection '\(arn)' does not exist.")
        }
        return connection
    }

    private func listDestinations(_ request: Request<AccountID, (String?, String?, Page)>) -> JSONObject? {
        let (account, region, (prefix, connection, page)) = (request.address, request.call.region, request.fields)
        let canonical = { [resources] (arn: String) in resources.connection(arn: arn)?.resource.arn ?? arn }
        let (wanted, names) = (
            connection.map(canonical), endpoints.names(.apiDestination, of: account, region: region)
        )
        return page.output("ApiDestinations", names, prefix: prefix) { name in
            let key = ResourceKey(.apiDestination, region: region, account: account, name: name)
            guard let found = endpoints.destination(key), wanted == nil || canonical(found.connection) == wanted
            else { return nil }
            return summary(found, key)
        }
    }

    /// What the answers of changes have.
    private func outline(_ destination: APIDestination, _ key: ResourceKey) -> JSONObject {
        var output: JSONObject = ["ApiDestinationArn": .string(destination.arn(key))]
        output.put("ApiDestinationState", endpoints.isActive(destination) ? "ACTIVE" : "INACTIVE")
        output.put("CreationTime", destination.created.jsonSeconds)
        output.put("LastModifiedTime", destination.modified.jsonSeconds)
        return output
    }

    private func summary(_ destination: APIDestination, _ key: ResourceKey) -> JSONObject {
        var output = outline(destination, key)
        output.put("Name", key.name)
        output.put("ConnectionArn", destination.connection)
        output.put("InvocationEndpoint", destination.endpoint)
        output.put("HttpMethod", destination.method)
        output.put("InvocationRateLimitPerSecond", .integer(destination.rate))
        if destination.pause.isOn { output["Paused"] = true }
        return output
    }
}

extension TextPattern {
    fileprivate static let connectionARN = TextPattern(
        "^arn:aws([a-z]|\\-)*:events:([a-z]|\\d|\\-)*:([0-9]{12})?:connection\\/[\\.\\-_A-Za-z0-9]+\\/[\\-A-Za-z0-9]+$"
    ) { value in
        guard let arn = ARN(value), arn.service == "events", arn.partition.hasPrefix("aws") else { return false }
        let parts = arn.resource.split(separator: "/", omittingEmptySubsequences: false)
        return parts.count == 3 && parts[0] == "connection" && TextPattern.name.matches(String(parts[1]))
            && TextPattern.name.matches(String(parts[2]))
    }
}
