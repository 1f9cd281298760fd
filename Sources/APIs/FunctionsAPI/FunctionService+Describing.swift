import AWSWire
import EventModel
import Functions
import Router
import SansIO

/// The operations that describe and list functions and their versions.
extension FunctionService {
    static let pageFields: [WireMember] = [WireMember("Marker"), WireMember("MaxItems", .literal)]

    func addDescribingOperations() {
        let qualifier = [WireMember("Qualifier")]
        add("GetFunction", RESTBinding("GET", Self.functionPath, query: qualifier)) {
            [unowned self] call throws(AWSError) in try getFunction(call)
        }
        add("GetFunctionConfiguration", RESTBinding("GET", Self.functionPath + "/configuration", query: qualifier)) {
            [unowned self] call throws(AWSError) in
            var checker = ConstraintChecker(call.input)
            return try configuration(authorise(call, "GetFunctionConfiguration", reference(call, &checker)))
        }
        let query = Self.pageFields + [WireMember("FunctionVersion"), WireMember("MasterRegion")]
        add("ListFunctions", RESTBinding("GET", "/2015-03-31/functions", query: query)) {
            [unowned self] call throws(AWSError) in try listFunctions(call)
        }
        add("ListVersionsByFunction", RESTBinding("GET", Self.functionPath + "/versions", query: Self.pageFields)) {
            [unowned self] call throws(AWSError) in
            var checker = ConstraintChecker(call.input)
            let (marker, limit) = Self.page(&checker)
            let address = try existingFunction(call, "ListVersionsByFunction", &checker)
            return try list([address], withVersions: true, after: marker, limit: limit, as: "Versions")
        }
    }

    /// AWS returns at most 50 items at a time.
    static func page(_ checker: inout ConstraintChecker) -> (marker: String, limit: Int) {
        (checker.string("Marker") ?? "", min(50, checker.integer("MaxItems", range: 1...10_000) ?? 50))
    }

    private func getFunction(_ call: APICall) throws(AWSError) -> JSONObject? {
        var checker = ConstraintChecker(call.input)
        let reference = try authorise(call, "GetFunction", reference(call, &checker))
        var output: JSONObject = ["Configuration": .object(try configuration(reference)), "Code": .object([:])]
        guard reference.qualifier == nil, let deployment = router.function(reference.function)?.deployment else {
            return output
        }
        if !deployment.tags.isEmpty, (try? wholeFunction(call, "ListTags", &checker)) != nil {
            output["Tags"] = Self.json(deployment.tags)
        }
        output["Concurrency"] = deployment.concurrency.map { .object(Self.concurrency($0)) }
        return output
    }

    private func listFunctions(_ call: APICall) throws(AWSError) -> JSONObject? {
        var checker = ConstraintChecker(call.input)
        let (marker, limit) = Self.page(&checker)
        let withVersions = checker.string("FunctionVersion", oneOf: ["ALL"]) != nil
        try checker.finish()
        try ask(call, "lambda:ListFunctions", call.anyResource)
        let all = router.functions(of: call.caller.account, region: call.region)
        return try list(all, withVersions: withVersions, after: marker, limit: limit, as: "Functions")
    }

    /// One page. A marker is `NAME` or `NAME:VERSION`, and `$LATEST` counts as version 0.
    private func list(
        _ functions: [FunctionAddress],
        withVersions: Bool,
        after marker: String,
        limit: Int,
        as field: String
    ) throws(AWSError) -> JSONObject {
        let parts = marker.split(separator: ":")
        let after = (String(parts.first ?? ""), parts.dropFirst().first.flatMap { Int($0) } ?? 0)
        var items: [JSONValue] = []
        var last = ""
        for address in functions where address.name >= after.0 {
            let numbers = withVersions ? router.catalog.state.versions(of: address).keys.sorted() : []
            for number in [0] + numbers where (address.name, number) > after {
                guard items.count < limit else { return [field: .array(items), "NextMarker": .string(last)] }
                let qualifier = number > 0 ? String(number) : withVersions ? FunctionVersion.latest : nil
                items.append(.object(try configuration(FunctionReference(address, qualifier: qualifier))))
                last = number > 0 ? "\(address.name):\(number)" : address.name
            }
        }
        return [field: .array(items)]
    }

    /// What is known of a function, in the fields that AWS has for it.
    func configuration(_ reference: FunctionReference) throws(AWSError) -> JSONObject {
        let reason = router.functions.isServed(reference.function) ? nil : router.functions.whyUnserved(reference)
        if let (name, version) = router.catalog.state.version(reference) {
            // The state is Active even without a worker, because deployment tools wait for that.
            var fields = version.configuration(reference, name: name)
            fields.put("StateReason", reason)
            return fields
        }
        guard let function = router.function(reference.function), function.deployment == nil else {
            throw .missingFunction(reference)
        }
        let workers = router.functions.summary(of: reference.function)
        var fields = reference.fields(version: FunctionVersion.latest, modified: function.modified)
        fields["Timeout"] = workers.timeout.map { .integer($0.components.seconds) }
        fields.put("Handler", workers.handler)
        fields["State"] = reason == nil ? "Active" : "Inactive"
        fields.put("StateReason", reason)
        if reason != nil { fields["StateReasonCode"] = "Idle" }
        return fields
    }
}

extension FunctionReference {
    fileprivate func fields(version: String, modified: Timestamp) -> JSONObject {
        [
            "FunctionName": .string(function.name), "FunctionArn": .string(arn), "Version": .string(version),
            "LastModified": .string(CivilTime(modified).iso8601Milliseconds.dropLast() + "+0000"),
        ]
    }
}

extension FunctionVersion {
    /// Lambda's `FunctionConfiguration`. The version's name is the qualifier unless given.
    func configuration(_ reference: FunctionReference, name: String? = nil) -> JSONObject {
        var fields = reference.fields(version: name ?? reference.qualifier ?? Self.latest, modified: modified)
        let facts: JSONObject = [
            "CodeSha256": .string(code.sha256), "CodeSize": .integer(code.size), "RevisionId": .string(revision),
            "PackageType": "Zip", "State": "Active", "LastUpdateStatus": "Successful",
        ]
        fields.members += settings.members + facts.members
        if settings["Environment"]?.object?["Variables"]?.object?.members.isEmpty == true {
            fields["Environment"] = nil
        }
        return fields
    }
}
