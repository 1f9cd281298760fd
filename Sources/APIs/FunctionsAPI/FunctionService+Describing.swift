import AWSWire
import Authorization
import EventModel
import Functions
import Router
import SansIO

/// The operations that describe and list functions and their versions.
extension FunctionService {
    static let pageFields: [WireMember] = [WireMember("Marker"), WireMember("MaxItems", .literal)]

    /// AWS returns at most 50 functions, versions or aliases at a time.
    static let pages: PageDialect = pages(of: 50)

    static func pages(of size: Int) -> PageDialect {
        PageDialect {
            ($0.limitField, $0.limits, $0.defaultLimit, $0.maximumItems) = ("MaxItems", 1...10_000, size, size)
            ($0.tokenField, $0.tokenLength, $0.nextField, $0.coding) = ("Marker", nil, "NextMarker", .plain)
        }
    }

    var describingOperations: [DeclaredOperation] {
        let whole = RESTBinding("GET", Self.functionPath, query: Self.qualifier)
        let settings = RESTBinding("GET", Self.functionPath + "/configuration", query: Self.qualifier)
        let query = Self.pageFields + [WireMember("FunctionVersion"), WireMember("MasterRegion")]
        let all = RESTBinding("GET", "/2015-03-31/functions", query: query)
        let versions = RESTBinding("GET", Self.functionPath + "/versions", query: Self.pageFields)
        return [
            AWSOperation("GetFunction", on: anyFunction, audit: .read, rest: whole)
                .checking(DeclaredAction("lambda:ListTags", on: ["function"])).returning(getFunction),
            AWSOperation("GetFunctionConfiguration", on: anyFunction, audit: .read, rest: settings)
                .returning { [self] request throws(AWSError) in try configuration(request.address) },
            AWSOperation("ListFunctions", on: .account, audit: .read, rest: all) { input throws(AWSError) in
                (page: try Page(&input, Self.pages), versions: input.string("FunctionVersion", oneOf: ["ALL"]))
            }
            .ignoring([IgnoredField("MasterRegion", "all functions of the request's region are listed")])
            .returning { [self] request throws(AWSError) in
                let all = functions.functions(of: request.address, region: request.call.region)
                return try list(all, withVersions: request.fields.versions != nil, request.fields.page, as: "Functions")
            },
            onFunction("ListVersionsByFunction", audit: .read, rest: versions) { input throws(AWSError) in
                try Page(&input, Self.pages)
            }
            .returning { [self] request throws(AWSError) in
                try existing(request.address)
                return try list([request.address], withVersions: true, request.fields, as: "Versions")
            },
        ]
    }

    private func getFunction(_ request: Request<FunctionReference, Void>) throws(AWSError) -> JSONObject? {
        let reference = request.address
        var output: JSONObject = ["Configuration": .object(try configuration(reference)), "Code": .object([:])]
        guard reference.qualifier == nil, let deployment = functions.function(reference.function)?.deployment else {
            return output
        }
        if !deployment.tags.isEmpty, request.access.refusal(of: "lambda:ListTags", on: request.resource) == nil {
            output["Tags"] = Self.tags.json(deployment.tags)
        }
        output["Concurrency"] = deployment.concurrency.map { .object(Self.concurrency($0)) }
        return output
    }

    /// One page. A marker is `NAME` or `NAME:VERSION`, and `$LATEST` counts as version 0.
    private func list(_ functions: [FunctionAddress], withVersions: Bool, _ page: Page, as field: String)
        throws(AWSError) -> JSONObject
    {
        let parts = (page.after ?? "").split(separator: ":")
        let after = (String(parts.first ?? ""), parts.dropFirst().first.flatMap { Int($0) } ?? 0)
        var items: [JSONValue] = []
        var size: PageSize = PageSize()
        var last = ""
        for address in functions where address.name >= after.0 {
            let numbers = withVersions ? router.catalog.state.versions(of: address).keys.sorted() : []
            for number in [0] + numbers where (address.name, number) > after {
                guard items.count < page.limit, !size.isFull else {
                    return page.output(field, items, continuingAfter: last)
                }
                let qualifier = number > 0 ? String(number) : withVersions ? FunctionVersion.latest : nil
                items.append(size.add(.object(try configuration(FunctionReference(address, qualifier: qualifier)))))
                last = number > 0 ? "\(address.name):\(number)" : address.name
            }
        }
        return page.output(field, items, continuingAfter: nil)
    }

    /// What is known of a function, in the fields that AWS has for it.
    func configuration(_ reference: FunctionReference) throws(AWSError) -> JSONObject {
        let reason = functions.workers.isServed(reference.function) ? nil : functions.workers.whyUnserved(reference)
        if let (name, version) = router.catalog.state.version(reference) {
            // The state is Active even without a worker, because deployment tools wait for that.
            var fields = version.configuration(reference, name: name)
            fields.put("StateReason", reason)
            return fields
        }
        guard let function = functions.function(reference.function), function.deployment == nil else {
            throw .missingFunction(reference)
        }
        let workers = functions.workers.summary(of: reference.function)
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
