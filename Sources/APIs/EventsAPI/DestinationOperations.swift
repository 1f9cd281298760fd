import AWSWire
import Authorization
import EventModel
import HTTPTargets
import ServiceKit

/// Operations on API destinations (spec: control §4.9).
extension EventService {
    func addDestinationOperations() {
        addChange("CreateApiDestination") { [unowned self] call, answer throws(AWSError) in
            let (key, change) = try authorizedDestination(call, isCreation: true)
            router.endpoints.createDestination(key, change) { [self] in answer($0.answer { outline($0, key) }) }
        }
        addChange("UpdateApiDestination") { [unowned self] call, answer throws(AWSError) in
            let (key, change) = try authorizedDestination(call, isCreation: false)
            router.endpoints.updateDestination(key, change) { [self] in answer($0.answer { outline($0, key) }) }
        }
        addChange("DeleteApiDestination") { [unowned self] call, answer throws(AWSError) in
            let key = try authorize(call, "events:DeleteApiDestination", on: resourceKey(.apiDestination, call))
            router.endpoints.deleteDestination(key) { result in answer(result.answer { _ in JSONObject() }) }
        }
        addImmediate("DescribeApiDestination") { [unowned self] call throws(AWSError) in
            let key = try authorize(call, "events:DescribeApiDestination", on: resourceKey(.apiDestination, call))
            guard let destination = router.endpoints.destination(key) else {
                throw AWSError(
                    .resourceNotFound,
                    "Failed to describe the api-destination(s). An api-destination '\(key.name)' does not exist."
                )
            }
            var output = summary(destination, key)
            output.put("Description", destination.description)
            return output
        }
        addImmediate("ListApiDestinations") { [unowned self] call throws(AWSError) in try listDestinations(call) }
    }

    private func readDestination(
        _ call: APICall,
        isCreation: Bool
    ) throws(AWSError) -> (Resolved<ResourceKey>, Endpoints.DestinationChange) {
        var change = Endpoints.DestinationChange()
        let key = try resourceKey(.apiDestination, call) { checker throws(AWSError) in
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
        }
        return (key, change)
    }

    /// Reads a change, and checks the policies for the destination and for the connection whose secrets go to a new place.
    private func authorizedDestination(
        _ call: APICall,
        isCreation: Bool
    ) throws(AWSError) -> (ResourceKey, Endpoints.DestinationChange) {
        let action = isCreation ? "events:CreateApiDestination" : "events:UpdateApiDestination"
        let (resolved, given) = try readDestination(call, isCreation: isCreation)
        let key = try authorize(call, action, on: resolved)
        var change = given
        if let text = given.connection {
            change.connection = try authorizeOwn(call, action, on: connection(text)).description
        } else if let present = router.endpoints.destination(key), present.movesSecrets(given) {
            try authorizeOwn(call, action, on: connection(present.connection))
            change.authorizedConnection = present.connection
        }
        return (key, change)
    }

    private func connection(_ arn: String) throws(AWSError) -> Resolved<ARN> {
        guard let connection = resources.connection(arn: arn) else {
            throw AWSError(.resourceNotFound, "Connection '\(arn)' does not exist.")
        }
        return connection
    }

    private func listDestinations(_ call: APICall) throws(AWSError) -> JSONObject? {
        var checker = ConstraintChecker(call.input)
        let prefix = checker.string("NamePrefix", length: 1...64, pattern: .name) ?? ""
        let connection = checker.string("ConnectionArn", length: 1...1_600, pattern: .connectionARN)
        let page = try Page(&checker)
        try checker.finish()
        try authorizeWithoutResource(call, "events:ListApiDestinations")
        let key = { (name: String) in
            ResourceKey(.apiDestination, region: call.region, account: call.caller.account, name: name)
        }
        let all = router.endpoints.names(.apiDestination, of: call.caller.account, region: call.region)
        let canonical = { [resources] (arn: String?) in arn.flatMap(resources.connection)?.resource.arn ?? arn }
        let wanted = canonical(connection)
        let names = all.filter { name in
            name.utf8.starts(with: prefix.utf8)
                && (wanted == nil || canonical(router.endpoints.destination(key(name))?.connection) == wanted)
        }
        let (shown, token) = page.cut(names)
        let items = shown.compactMap { name in
            router.endpoints.destination(key(name)).map { JSONValue.object(summary($0, key(name))) }
        }
        var output: JSONObject = ["ApiDestinations": .array(items)]
        output.put("NextToken", token)
        return output
    }

    /// What the answers of changes have.
    private func outline(_ destination: APIDestination, _ key: ResourceKey) -> JSONObject {
        var output: JSONObject = ["ApiDestinationArn": .string(destination.arn(key))]
        output.put("ApiDestinationState", router.endpoints.isActive(destination) ? "ACTIVE" : "INACTIVE")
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
