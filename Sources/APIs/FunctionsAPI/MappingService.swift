import AWSWire
import Authorization
import Delivery
import EventModel
import Mappings
import Polling
import Queues
import Router
import SansIO
import ServiceKit
import StorePorts

/// The operations of `lambda` for event source mappings (spec: pipes §10). A change takes effect before its response.
package struct MappingService {
    typealias Respond = (APIResult) -> Void

    private static let pageSize: Int = 100

    let router: EventRouter
    var table: ResourceTable<Mapping> { router.mappings.table }

    package init(router: EventRouter) { self.router = router }

    package var model: ServiceModel {
        let (all, one) = ("/2015-03-31/event-source-mappings", "/2015-03-31/event-source-mappings/{UUID}")
        let query = ["EventSourceArn", "FunctionName", "Marker"].map { WireMember($0) }
        let listing = RESTBinding("GET", all, query: query + [WireMember("MaxItems", .literal)])
        let operations: [String: ServiceOperation] = [
            "CreateEventSourceMapping": ServiceOperation(rest: RESTBinding("POST", all, status: 202), throwing: create),
            "UpdateEventSourceMapping": ServiceOperation(rest: RESTBinding("PUT", one, status: 202), throwing: update),
            "DeleteEventSourceMapping": .init(rest: RESTBinding("DELETE", one, status: 202), throwing: delete),
            "GetEventSourceMapping": ServiceOperation(rest: RESTBinding("GET", one), throwing: get),
            "ListEventSourceMappings": ServiceOperation(rest: listing, throwing: list),
            "ListTags": ServiceOperation(rest: nil, throwing: listTags),
            "TagResource": ServiceOperation(rest: nil, throwing: tag),
            "UntagResource": ServiceOperation(rest: nil, throwing: untag),
        ]
        let fields: AuditMembers = """
            UUID EventSourceArn FunctionName Enabled BatchSize MaximumBatchingWindowInSeconds FunctionResponseTypes \
            ScalingConfig.MaximumConcurrency Tags{} -FilterCriteria
            """
        let audit = ["Create", "Update", "Delete"].map { verb in
            ("\(verb)EventSourceMapping", AuditRule(.change, fields, name: "\(verb)EventSourceMapping20150331"))
        }
        return FunctionService.outline.serving(operations, audit: Dictionary(uniqueKeysWithValues: audit))
    }

    private func get(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        let (key, mapping) = try existing(call, "GetEventSourceMapping")
        respond(.success(json(mapping, at: key)))
    }

    private func list(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        var checker = ConstraintChecker(call.input)
        let source = checker.string("EventSourceArn")
        let marker = checker.string("Marker") ?? ""
        let limit = min(checker.integer("MaxItems", range: 1...10_000) ?? .max, Self.pageSize)
        try checker.finish()
        let function = try function(in: call)?.resource.arn
        try authorize(call, "ListEventSourceMappings", on: call.anyResource)
        let queue = source.flatMap { ARN($0) }.flatMap { QueueKey($0) }
        let names = table.names(of: call.caller.account, region: call.region)
        var page: [JSONValue] = []
        var output = JSONObject()
        for name in names[names.orderedIndex { $0 <= marker }...] {
            let key = table.key(name, of: call.caller.account, region: call.region)
            guard let mapping = table[key], source == nil || mapping.queue == queue,
                function == nil || mapping.function == function
            else { continue }
            guard page.count < limit else {
                output["NextMarker"] = page.last?.object?["UUID"]
                break
            }
            page.append(.object(json(mapping, at: key)))
        }
        output["EventSourceMappings"] = .array(page)
        respond(.success(output))
    }

    /// The function in `FunctionName`; nil if the field is absent.
    func function(in call: APICall) throws(AWSError) -> FunctionFacts? {
        var checker = ConstraintChecker(call.input)
        let name = checker.string("FunctionName", length: 1...256, pattern: .function)
        try checker.finish()
        guard let name else { return nil }
        guard let facts = router.functionPort?.function(named: name, region: call.region, account: call.caller.account),
            facts.resource.account == call.caller.account, facts.resource.region == call.region
        else { throw AWSError(.functionParameter, "The function must be in the account and region of the mapping.") }
        return facts
    }

    /// The mapping in `UUID`, if the caller may perform the action on it.
    func existing(_ call: APICall, _ action: String) throws(AWSError) -> (key: ResourceKey, mapping: Mapping) {
        var checker = ConstraintChecker(call.input)
        let uuid = checker.string("UUID", required: true, length: 1...64) ?? ""
        try checker.finish()
        let key = table.key(uuid, of: call.caller.account, region: call.region)
        try authorize(call, action, on: router.mappings.resolve(key).resource, function: table[key]?.function)
        guard let mapping = table[key] else { throw MappingFailure(.notFound(key)).error }
        return (key, mapping)
    }

    func authorize(
        _ call: APICall,
        _ action: String,
        on resource: PolicyResource,
        function: String? = nil,
        context: ConditionValues = []
    ) throws(AWSError) {
        let named: ConditionValues = function.map { [("lambda:FunctionArn", [$0])] } ?? []
        var request = AccessRequest(
            subject: call.caller.subject,
            action: "lambda:\(action)",
            resource: resource,
            context: context + named + call.conditionContext
        )
        // Tag keys that differ only in case share a condition key, and must not hide each other.
        request.contextAliases += context.filter { $0.key.hasPrefix("aws:RequestTag/") }
        if let function {
            // A Deny on a function also holds for its versions and aliases.
            let unqualified = function.split(separator: ":").prefix(7).joined(separator: ":")
            request.contextAliases.append(("lambda:FunctionArn", [function, unqualified]))
        }
        if case .denied(let text) = router.decider.decide(request) { throw AWSError(.functionAccessDenied, text) }
    }

    func json(_ mapping: Mapping, at key: ResourceKey, state: String? = nil) -> JSONObject {
        var fields: JSONObject = [
            "UUID": .string(key.name), "EventSourceMappingArn": .string(key.mappingARN),
            "EventSourceArn": .string(mapping.queue.description), "FunctionArn": .string(mapping.function),
            "BatchSize": .integer(mapping.batchSize), "MaximumBatchingWindowInSeconds": .integer(mapping.windowSeconds),
            "FunctionResponseTypes": .array(mapping.reportsItemFailures ? ["ReportBatchItemFailures"] : []),
            "State": .string(state ?? (mapping.isEnabled ? "Enabled" : "Disabled")),
            "StateTransitionReason": "USER_INITIATED", "LastModified": mapping.modified.jsonSeconds,
        ]
        let filters = mapping.patterns.map { JSONValue.object(["Pattern": .string($0)]) }
        if !filters.isEmpty { fields["FilterCriteria"] = .object(["Filters": .array(filters)]) }
        if mapping.requestsMetrics { fields["MetricsConfig"] = .object(["Metrics": .array(["EventCount"])]) }
        fields["ScalingConfig"] = mapping.maximumConcurrency.map { .object(["MaximumConcurrency": .integer($0)]) }
        let problem = router.pollers[key.mappingARN]?.problem
        fields.put("LastProcessingResult", problem.map { "PROBLEM: \($0.code): \($0.message)" })
        return fields
    }
}

/// A refused change of a mapping, with the error codes of `lambda`.
struct MappingFailure: ResourceFailure {
    let error: AWSError

    init(error: AWSError) { self.error = error }

    init(_ cause: ResourceError) {
        error =
            switch cause {
            case .notFound(let key): AWSError(.functionNotFound, "The event source mapping \(key.name) does not exist.")
            case .quotaExceeded:
                AWSError(.functionParameter, "An account can have \(MappingCatalog.quota) mappings in a region.")
            case .tooManyTags: AWSError(.functionParameter, "A mapping can have \(Mapping.maximumTags) tags.")
            case .tooLarge(let text): AWSError(.functionParameter, text)
            case .undecodable, .noSealingKey: AWSError(.functionParameter, "The mapping cannot be stored.")
            case .store(let error):
                AWSError(
                    error.code == .full || error.code == .conflict ? .functionThrottled : .functionFailure,
                    "The change could not be stored: \(error.reason)"
                )
            }
    }
}
