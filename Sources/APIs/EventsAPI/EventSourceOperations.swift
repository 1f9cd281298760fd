import AWSWire
import Authorization
import EventModel
import Partners
import Router
import SansIO

/// The customer's operations on partner event sources (spec: control §4.11).
extension EventService {
    func addEventSourceOperations() {
        for (name, isActive) in [("ActivateEventSource", true), ("DeactivateEventSource", false)] {
            addChange(name) { [unowned self] call, answer throws(AWSError) in
                let bus = try eventSource(call, "events:\(name)")
                router.partners.customers.setActive(isActive, bus) { answer($0.response { nil }) }
            }
        }
        addImmediate("DescribeEventSource") { [unowned self] call throws(AWSError) in
            let bus = try eventSource(call, "events:DescribeEventSource")
            guard let output = describeSource(bus) else { throw AWSError(PartnerError.notFound(bus.name)) }
            return output
        }
        addImmediate("ListEventSources") { [unowned self] call throws(AWSError) in try listEventSources(call) }
    }

    /// Authorizes a request whose only field is the name of a source.
    func eventSource(_ call: APICall, _ action: String) throws(AWSError) -> BusAddress {
        var checker = ConstraintChecker(call.input)
        let name = checker.sourceName("Name") ?? ""
        try checker.finish()
        return try authorize(call, action, on: resources.eventSource(of: call.ownBus(name)))
    }

    private func describeSource(_ bus: BusAddress) -> JSONObject? {
        router.partners.customers.describe(bus)?.output(after: [
            "Arn": .string(bus.eventSourceARN), "Name": .string(bus.name),
            "CreatedBy": .string(SourceName.partner(of: bus.name)),
        ])
    }

    private func listEventSources(_ call: APICall) throws(AWSError) -> JSONObject {
        var checker = ConstraintChecker(call.input)
        let prefix = checker.string("NamePrefix", length: 1...256, pattern: .busName) ?? ""
        let page = try Page(&checker)
        try checker.finish()
        try authorizeWithoutResource(call, "events:ListEventSources")
        let names = router.partners.customers.names(of: call.caller.account, region: call.region)
        return page.list("EventSources", of: names, prefix: prefix) { describeSource(call.ownBus($0)) }
    }
}
