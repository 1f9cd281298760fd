import AWSWire
import EventModel
import Partners
import Router

/// The customer's operations on partner event sources (spec: control §4.11).
extension EventService {
    var eventSourceOperations: [DeclaredOperation] {
        [("ActivateEventSource", true), ("DeactivateEventSource", false)].map { name, isActive in
            AWSOperation(name, on: eventSource(), audit: .change("Name")).run { [self] request, answer in
                partners.customers.setActive(isActive, request.address) { answer($0.response { nil }) }
            }
        } + [
            AWSOperation("DescribeEventSource", on: eventSource(), audit: .read).returning { request throws(AWSError) in
                guard let output = self.describeSource(request.address) else {
                    throw AWSError(PartnerError.notFound(request.address.name))
                }
                return output
            },
            AWSOperation("ListEventSources", on: .account, audit: .read) { input throws(AWSError) in
                (input.string("NamePrefix", length: 1...256, pattern: .busName), try Page(&input, .sources))
            }
            .returning(listEventSources),
        ]
    }

    /// The source whose name is in a field.
    func eventSource(_ field: String = "Name") -> Resolver<BusAddress> {
        Resolver(["event-source"]) {
            $0.sourceName(field) ?? ""
        } resolve: { [self] name, call in
            resources.eventSource(of: call.ownBus(name))
        }
    }

    private func describeSource(_ bus: BusAddress) -> JSONObject? {
        partners.customers.describe(bus)?.output(after: [
            "Arn": .string(bus.eventSourceARN), "Name": .string(bus.name),
            "CreatedBy": .string(SourceName.partner(of: bus.name)),
        ])
    }

    private func listEventSources(_ request: Request<AccountID, (String?, Page)>) -> JSONObject? {
        let (call, (prefix, page)) = (request.call, request.fields)
        let names = partners.customers.names(of: request.address, region: call.region)
        return page.output("EventSources", names, prefix: prefix) { describeSource(call.ownBus($0)) }
    }
}
