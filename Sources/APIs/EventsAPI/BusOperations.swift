import AWSWire
import AccessPolicy
import Authorization
import EventModel
import Partners
import Router
import SansIO

/// Operations on event buses (spec: control §4.1).
extension EventService {
    private struct NewBus {
        let source: String?
        let attributes: BusAttributes
        let tags: TagList
        /// Not a field of AWS. With it, a bus never exists without its Denies.
        let policy: String?
    }

    var busOperations: [DeclaredOperation] {
        let ignored = [
            IgnoredField("DeadLetterConfig.Arn", "only the dead-letter queues of targets get events")
        ]
        let created: AuditMembers =
            "Name EventSourceName Description KmsKeyIdentifier DeadLetterConfig LogConfig Tags InitialPolicy"
        let updated: AuditMembers = "Name Description KmsKeyIdentifier DeadLetterConfig LogConfig"
        return [
            AWSOperation("CreateEventBus", on: ownBus("Name", required: true), audit: .change(created)) {
                NewBus(
                    source: $0.sourceName("EventSourceName", required: false),
                    attributes: BusAttributes(&$0),
                    tags: Self.tags.read(&$0),
                    policy: $0.string("InitialPolicy")
                )
            }
            .validating { request throws(AWSError) in
                try Self.checkBusName(request.address.name, source: request.fields.source)
                guard request.fields.source == nil || request.fields.policy == nil else {
                    throw .validation("The bus of an event source cannot have a policy.")
                }
            }
            .validating { request throws(AWSError) in try Self.checkOrder(in: request.fields.tags.tags, isOfRule: false)
            }
            .tagging(as: "events:TagResource") { $0.fields.tags }
            .requiring("events:PutPermission", on: "event-bus") { $0.fields.policy == nil ? nil : $0.resource }
            .checking(
                .init("events:CreateEventBus", on: ["event-source"], keys: TagList.conditionKeys),
                step: checkSource
            )
            .checking(Self.vending, Self.logging) { [self] request throws(AWSError) in
                try checkLogging(request.fields.attributes, of: request.address, request.access)
            }
            .ignoring(ignored).run(createBus),
            AWSOperation("UpdateEventBus", on: ownBus("Name"), audit: .change(updated)) { BusAttributes(&$0) }
                .checking(Self.vending, Self.logging) { [self] request throws(AWSError) in
                    try checkLogging(request.fields, of: request.address, request.access)
                }
                .ignoring(ignored).run(updateBus),
            AWSOperation("DeleteEventBus", on: ownBus("Name", required: true), audit: .change("Name")).run(deleteBus),
            AWSOperation("DescribeEventBus", on: anyBus("Name"), audit: .read).returning(describeBus),
            AWSOperation("ListEventBuses", on: .account, audit: .read) { input throws(AWSError) in
                (input.string("NamePrefix", length: 1...256, pattern: .busName), try Page(&input))
            }
            .returning(listBuses),
        ]
    }

    private func checkSource(_ request: Request<BusAddress, NewBus>) throws(AWSError) {
        guard request.fields.source != nil else { return }
        let source = resources.eventSource(of: request.address).resource
        try request.access.require("events:CreateEventBus", on: source, conditions: request.fields.tags.conditions)
    }

    private func createBus(_ request: Request<BusAddress, NewBus>, _ answer: @escaping Respond) throws(AWSError) {
        let (call, address, source) = (request.call, request.address, request.fields.source)
        var bus = Bus(created: call.now)
        request.fields.attributes.apply(to: &bus)
        bus.tags = request.fields.tags.tags
        if let text = request.fields.policy {
            let policy: PolicyDocument = try asking { () throws(CatalogError) in try router.policy(text, for: address) }
            // A Deny of PutPermission that tests the bus's tags could not refuse an Allow here.
            guard policy.statements.allSatisfy({ $0.effect == .deny }) else {
                throw .validation("InitialPolicy can only deny. Add Allows with PutPermission.")
            }
            bus.policy = policy.text
        }
        let output = { [router] (bus: Bus) -> JSONObject? in
            if let policy = bus.policy { router.reportDoubts(aboutPolicy: policy, on: address) }
            var output: JSONObject = ["EventBusArn": .string(address.arn)]
            bus.putAttributes(into: &output)
            return output
        }
        binding(address.keyed, on: address, isNew: true, call, answer) { [self] answer in
            guard source != nil else { return catalog.createBus(bus, at: address) { answer($0.answer(output)) } }
            partners.customers.createBus(bus, at: address) { answer($0.response(output)) }
        }
    }

    static func checkBusName(_ name: String, source: String?) throws(AWSError) {
        if let source {
            guard name == source else { throw .validation("Event bus name must match the event source name.") }
        } else if name.utf8.contains(UInt8(ascii: "/")) {
            throw .validation("Event bus name must not contain '/'.")
        } else if name.utf8.starts(with: "aws.".utf8) {
            throw .validation("EventBus name starting with 'aws.' is not valid.")
        }
    }

    private func updateBus(_ request: Request<BusAddress, BusAttributes>, _ answer: @escaping Respond) {
        let (call, address, attributes) = (request.call, request.address, request.fields)
        let former = catalog.state.bus(address)?.kmsKeyIdentifier
        binding(address.keyed, on: address, isNew: false, former: former, call, answer) { [self] answer in
            catalog.updateBus(address) { bus in
                var bus = bus
                attributes.apply(to: &bus)
                bus.modified = call.now
                return bus
            } completion: { result in
                answer(
                    result.answer { bus in
                        var output: JSONObject = ["Arn": .string(address.arn), "Name": .string(address.name)]
                        bus.putAttributes(into: &output)
                        return output
                    }
                )
            }
        }
    }

    private func deleteBus(_ request: Request<BusAddress, Void>, _ answer: @escaping Respond) {
        router.preserveHiddenFields(of: request.address, work: request.call.work) { [self] error in
            if let error { answer(.failure(AWSError(error))) } else { removeBus(request.address, answer) }
        }
    }

    private func removeBus(_ address: BusAddress, _ answer: @escaping Respond) {
        let answer = releasing(address.keyed, answer)
        guard !SourceName.isWellFormed(address.name) else {
            return partners.customers.deleteBus(address) { answer($0.response { nil }) }
        }
        catalog.deleteBus(address) { result in
            answer(result.emptyAnswer)
        }
    }

    private func describeBus(_ request: Request<BusAddress, Void>) throws(AWSError) -> JSONObject? {
        let address = request.address
        let bus = try asking { () throws(CatalogError) in try catalog.state.existingBus(address) }
        var output: JSONObject = ["Name": .string(address.name), "Arn": .string(address.arn)]
        output.put("CreationTime", bus.created.jsonSeconds)
        output.put("LastModifiedTime", bus.modified.jsonSeconds)
        bus.putAttributes(into: &output)
        output.put("Policy", bus.policy)
        return output
    }

    private func listBuses(_ request: Request<AccountID, (String?, Page)>) -> JSONObject? {
        let (call, (prefix, page)) = (request.call, request.fields)
        let names = catalog.state.busNames(of: request.address, region: call.region)
        return page.output("EventBuses", names, prefix: prefix) { name in
            guard let bus = catalog.state.bus(call.ownBus(name)) else { return nil }
            var item: JSONObject = ["Name": .string(name), "Arn": .string(call.ownBus(name).arn)]
            item.put("Description", bus.description)
            item.put("Policy", bus.policy)
            item.put("CreationTime", bus.created.jsonSeconds)
            item.put("LastModifiedTime", bus.modified.jsonSeconds)
            return item
        }
    }
}

/// The members that creating and updating a bus share.
struct BusAttributes: Sendable {
    let description: String?
    let kmsKeyIdentifier: String?
    let deadLetterConfig: JSONObject?
    let logConfig: JSONObject?

    init(_ checker: inout ConstraintChecker) {
        description = checker.string("Description", length: 0...512)
        kmsKeyIdentifier = checker.string("KmsKeyIdentifier", length: 0...2_048, pattern: .kmsKey)
        deadLetterConfig = checker.object("DeadLetterConfig") {
            _ = $0.string("Arn", length: 1...1_600, pattern: .deadLetterQueue)
        }
        logConfig = checker.object("LogConfig") { checker in
            _ = checker.string("IncludeDetail", oneOf: ["NONE", "FULL"])
            _ = checker.string("Level", oneOf: ["INFO", "ERROR", "TRACE", "OFF"])
        }
    }

    /// Members sent replace; empty ones clear; absent ones keep what is there (spec: control §4.1).
    func apply(to bus: inout Bus) {
        if let description { bus.description = description.isEmpty ? nil : description }
        if let kmsKeyIdentifier { bus.kmsKeyIdentifier = kmsKeyIdentifier.isEmpty ? nil : kmsKeyIdentifier }
        if let deadLetterConfig {
            bus.deadLetterConfig = deadLetterConfig.members.isEmpty ? nil : deadLetterConfig
        }
        if let logConfig { bus.logConfig = logConfig.members.isEmpty ? nil : logConfig }
    }
}

extension Bus {
    fileprivate func putAttributes(into output: inout JSONObject) {
        output.put("Description", description)
        output.put("KmsKeyIdentifier", kmsKeyIdentifier)
        output.put("DeadLetterConfig", deadLetterConfig.map(JSONValue.object))
        output.put("LogConfig", logConfig.map(JSONValue.object))
    }
}
