import AWSWire
import EventModel
import Partners
import Router
import SansIO

/// Operations on event buses (spec: control §4.1).
extension EventService {
    func addBusOperations() {
        addChange("CreateEventBus") { [unowned self] call, answer throws(AWSError) in try createBus(call, answer) }
        addChange("UpdateEventBus") { [unowned self] call, answer throws(AWSError) in try updateBus(call, answer) }
        addChange("DeleteEventBus") { [unowned self] call, answer throws(AWSError) in try deleteBus(call, answer) }
        addImmediate("DescribeEventBus") { [unowned self] call throws(AWSError) in try describeBus(call) }
        addImmediate("ListEventBuses") { [unowned self] call throws(AWSError) in try listBuses(call) }
    }

    private func createBus(_ call: APICall, _ answer: @escaping (APIResult) -> Void) throws(AWSError) {
        var checker = ConstraintChecker(call.input)
        let name = checker.string("Name", required: true, length: 1...256, pattern: .busName) ?? ""
        let source = checker.sourceName("EventSourceName", required: false)
        let attributes = BusAttributes(&checker)
        let tags = TagList(&checker)
        try checker.finish()
        try checkBusName(name, source: source)
        let resolved = resources.bus(call.ownBus(name))
        let address = try authorize(call, "events:CreateEventBus", on: resolved, context: tags.tags.requestContext)
        try authorizeTagging(tags, call, on: resolved)
        var bus = Bus(created: call.now)
        attributes.apply(to: &bus)
        bus.tags = try tags.checked()
        let output = { (bus: Bus) -> JSONObject? in
            var output: JSONObject = ["EventBusArn": .string(address.arn)]
            bus.putAttributes(into: &output)
            return output
        }
        if source != nil {
            try authorize(
                call,
                "events:CreateEventBus",
                on: resources.eventSource(of: address),
                context: tags.tags.requestContext
            )
        }
        binding(address.keyed, on: address, isNew: true, call, answer) { [self] answer in
            guard source != nil else { return catalog.createBus(bus, at: address) { answer($0.answer(output)) } }
            router.partners.customers.createBus(bus, at: address) { answer($0.response(output)) }
        }
    }

    private func checkBusName(_ name: String, source: String?) throws(AWSError) {
        if let source {
            guard name == source else { throw .validation("Event bus name must match the event source name.") }
        } else if name.utf8.contains(UInt8(ascii: "/")) {
            throw .validation("Event bus name must not contain '/'.")
        } else if name.utf8.starts(with: "aws.".utf8) {
            throw .validation("EventBus name starting with 'aws.' is not valid.")
        }
    }

    private func updateBus(_ call: APICall, _ answer: @escaping (APIResult) -> Void) throws(AWSError) {
        var checker = ConstraintChecker(call.input)
        let name = checker.string("Name", length: 1...256, pattern: .busName)
        let attributes = BusAttributes(&checker)
        try checker.finish()
        let address = try authorize(call, "events:UpdateEventBus", on: resources.bus(call.ownBus(name)))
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

    private func deleteBus(_ call: APICall, _ answer: @escaping (APIResult) -> Void) throws(AWSError) {
        var checker = ConstraintChecker(call.input)
        let name = checker.string("Name", required: true, length: 1...256, pattern: .busName) ?? ""
        try checker.finish()
        let address = try authorize(call, "events:DeleteEventBus", on: resources.bus(call.ownBus(name)))
        let answer = releasing(address.keyed, answer)
        guard !SourceName.isWellFormed(name) else {
            return router.partners.customers.deleteBus(address) { answer($0.response { nil }) }
        }
        catalog.deleteBus(address) { result in
            answer(result.emptyAnswer)
        }
    }

    private func describeBus(_ call: APICall) throws(AWSError) -> JSONObject? {
        var checker = ConstraintChecker(call.input)
        let name = checker.string("Name", length: 1...1_600, pattern: .busNameOrARN)
        try checker.finish()
        let address = try authorize(call, "events:DescribeEventBus", on: bus(name, call))
        let bus = try asking { () throws(CatalogError) in try catalog.state.existingBus(address) }
        var output: JSONObject = ["Name": .string(address.name), "Arn": .string(address.arn)]
        output.put("CreationTime", bus.created.jsonSeconds)
        output.put("LastModifiedTime", bus.modified.jsonSeconds)
        bus.putAttributes(into: &output)
        output.put("Policy", bus.policy)
        return output
    }

    private func listBuses(_ call: APICall) throws(AWSError) -> JSONObject? {
        var checker = ConstraintChecker(call.input)
        let prefix = checker.string("NamePrefix", length: 1...256, pattern: .busName)
        let page = try Page(&checker)
        try checker.finish()
        try authorizeWithoutResource(call, "events:ListEventBuses")
        let names = catalog.state.busNames(of: call.caller.account, region: call.region)
        let (shown, token) = page.cut(names, prefix: prefix)
        let list = shown.compactMap { name -> JSONValue? in
            guard let bus = catalog.state.bus(call.ownBus(name)) else { return nil }
            var item: JSONObject = ["Name": .string(name), "Arn": .string(call.ownBus(name).arn)]
            item.put("Description", bus.description)
            item.put("Policy", bus.policy)
            item.put("CreationTime", bus.created.jsonSeconds)
            item.put("LastModifiedTime", bus.modified.jsonSeconds)
            return .object(item)
        }
        var output: JSONObject = ["EventBuses": .array(list)]
        output.put("NextToken", token)
        return output
    }
}

/// The members that creating and updating a bus share.
private struct BusAttributes: Sendable {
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
