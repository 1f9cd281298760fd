import AWSWire
import Authorization
import EventModel
import Router
import SigV4

/// The `events` service: EventBridge's API of 2015-10-07 (spec: control §4).
public final class EventService: APIService {
    let router: EventRouter
    var catalog: Catalog { router.catalog }
    private var operations: [String: ServiceOperation] = [:]

    /// Creates the service in front of a router.
    public init(router: EventRouter) {
        self.router = router
        addBusOperations()
        addRuleOperations()
        addTargetOperations()
        addPermissionOperations()
        addTagOperations()
        addConnectionOperations()
        addDestinationOperations()
        addArchiveOperations()
        addReplayOperations()
        addEventSourceOperations()
        addPartnerOperations()
        addChange("PutEvents") { [unowned self] call, answer throws(AWSError) in try putEvents(call, answer) }
        operations["PutEvents"]?.readBody = { [unowned self] in putEvents(in: $0, $1 as? ParsedEntries) }
        addChange("TailEvents") { [unowned self] call, answer throws(AWSError) in try tailEvents(call, answer) }
        addImmediate("TestEventPattern") { [unowned self] call throws(AWSError) in try testEventPattern(call) }
    }

    /// The names and protocols of the service, without its operations.
    public static var outline: ServiceModel {
        var model: ServiceModel = ServiceModel(
            name: "events",
            protocols: [.json(version: "1.1", targetPrefix: "AWSEvents")],
            signatureDialect: .json
        )
        model.customRoutes = [CloudEventCall.route]
        model.bodyParsers = ["PutEvents": { ParsedEntries($0) }]
        return model
    }

    /// The service as data.
    public var model: ServiceModel {
        Self.outline.serving(operations, audit: AuditRule.events, ignoring: IgnoredField.events)
    }

    /// Adds an operation that answers at once or throws.
    func addImmediate(_ name: String, _ body: @escaping (APICall) throws(AWSError) -> JSONObject?) {
        addChange(name) { call, answer throws(AWSError) in answer(.success(try body(call))) }
    }

    /// Adds an operation that either throws, or answers when it is done.
    func addChange(
        _ name: String,
        _ body: @escaping (APICall, @escaping (APIResult) -> Void) throws(AWSError) -> Void
    ) {
        operations[name] = ServiceOperation(throwing: body)
    }

    /// The bus that a request names, which may belong to another account.
    func bus(_ reference: String?, _ call: APICall) throws(AWSError) -> Resolved<BusAddress> {
        guard let address = BusAddress(reference: reference, region: call.region, account: call.caller.account) else {
            throw .validation(
                "Parameter \(reference ?? "") is not valid. Reason: Provided Arn is not in correct format."
            )
        }
        return resources.bus(address)
    }
}

extension APICall {
    /// A bus of the caller's account; the default bus unless named.
    func ownBus(_ name: String?) -> BusAddress {
        BusAddress(region: region, account: caller.account, name: name ?? BusAddress.defaultName)
    }
}
