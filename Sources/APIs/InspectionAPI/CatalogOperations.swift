import AWSWire
import AccessPolicy
import Authorization
import BusFeeds
import Cluster
import EventModel
import EventsV2API
import KeyManagement
import Membership
import Router
import SansIO

/// The catalog in the caller's cell, which asks the caller's own policies. The cell of a bus asks the policy of the bus.
struct CatalogOperations {
    private typealias Call = InspectionService.Call<CatalogBus>

    private static let tail: String = "busbar:TailEvents"
    private static let types: [String] = ["event-bus", RetainedScope.busType]
    private static let subscribing: [DeclaredAction] = [
        DeclaredAction("events:CreateSubscriber", on: [RetainedScope.busType], keys: ["events:ContentFilterPresent"]),
        DeclaredAction("events:PutRule", on: ["rule"]),
    ]

    unowned let service: InspectionService
    private var router: EventRouter { service.router }

    /// Answers for the buses of this cell.
    static func calls(_ router: EventRouter, _ scope: RetainedScope) -> CatalogCalls {
        CatalogCalls(router) { method, asker, input, then throws(AWSError) in
            let access: OwnerAccess = OwnerAccess(router: router, scope: scope, asker: asker)
            if method == .list {
                return BusOffers(access: access).list(search: input["search"]?.string) { then(.success($0)) }
            }
            let bus: CatalogBus = try parse(input["bus"]?.string ?? "")
            if method == .check { return try BreakCheck(of: bus, input, for: access).run(then: then) }
            try BusDescription(of: bus, input, for: access).run(then: then)
        }
    }

    var all: [DeclaredOperation] {
        let keys: [String] = ["events:source", "events:detail-type", "events:SystemMetadata/ContentType"]
        let checking: [DeclaredAction] = [
            DeclaredAction("events:PutEvents", on: Self.types, keys: keys),
            DeclaredAction("events:PutRawEvents", on: [RetainedScope.busType], keys: keys),
            DeclaredAction("events:ListSubscribers", on: [RetainedScope.busType]), .listRules,
        ]
        let described: [String] = ["bus", "source", "detailType", "from", "pattern", "schemas"]
        let describing: [DeclaredAction] = [DeclaredAction(Self.tail, on: Self.types)] + Self.subscribing
        return [
            service.operation("ListCatalog", on: .account, fields: ["search"], asking: Self.subscribing)
                .limited(calls: 2, bytes: 8 << 20).run(list),
            service.operation("DescribeCatalog", on: bus, fields: described, asking: describing)
                .limited(calls: 4, bytes: 16 << 20).run(describe),
            service.operation("TestEvents", on: bus, fields: ["bus", "events", "contentType"], asking: checking)
                .limited(calls: 4, bytes: 16 << 20).run(check),
        ]
    }

    /// Of another account's bus, the pipeline asks only the caller's own policies, and the call stays in this cell.
    private var bus: Resolver<CatalogBus> {
        Resolver(Self.types, field: "bus", length: 1...1_011) { [service] text, call throws(AWSError) in
            let bus: CatalogBus = try Self.parse(text)
            let resource: PolicyResource = bus.resource(service.router, service.retained)
            let caller: AccountID = call.caller.account
            return Resolved(
                address: bus,
                resource: bus.account == caller ? resource : resource.inRemoteCell.forIdentityPolicies(of: caller)
            )
        }
    }

    private static func parse(_ text: String) throws(AWSError) -> CatalogBus {
        guard let bus = CatalogBus(arn: text) else {
            throw .validation("The field bus must be an ARN that ends with event-bus/NAME or event-busv2/NAME/ID.")
        }
        return bus
    }

    /// A resource as the caller's cell asks about it.
    private static func seen(_ resource: PolicyResource, by caller: AccountID) -> PolicyResource {
        resource.account == caller ? resource : resource.inRemoteCell
    }

    /// What the caller needs in order to subscribe to a bus.
    private func subscribing(to bus: CatalogBus, as caller: AccountID)
        -> (action: String, resource: PolicyResource, keys: ConditionValues)
    {
        guard case .classic(let address) = bus else {
            let resource: PolicyResource = Self.seen(bus.resource(router, service.retained), by: caller)
            let rule = SubscriberRule(named: "*", of: caller, on: bus.arn, actions: SubscriberRule.creating)
            return ("events:CreateSubscriber", resource.defining(rule), [("events:ContentFilterPresent", ["false"])])
        }
        let rule: PolicyResource = router.resources.rule(OwnerAccess.ruleName(of: caller), on: address, caller: caller)
            .resource
        return ("events:PutRule", Self.seen(rule, by: caller), [])
    }

    private func list(_ request: InspectionService.Call<AccountID>, respond: @escaping Respond) throws(AWSError) {
        var fields: ConstraintChecker = ConstraintChecker(request.call.input)
        var input: JSONObject = [:]
        input.put("search", fields.string("search", length: 1...256))
        try fields.finish()
        let calls: CatalogCalls = service.catalogCalls
        calls.askHere(.list, input, by: request.call) { [input] here in
            guard case .success(let local) = here else { return respond(here.map { $0 }) }
            calls.listOtherCells(input, by: request.call) { cells in
                var offers: [JSONValue] = local["buses"]?.array ?? []
                var (silent, isPartial): ([JSONValue], Bool) = ([], local["isPartial"] == true)
                for (cell, result) in cells {
                    switch result {
                    case .failure(let error):
                        silent.append(.object(["cell": .string(cell.cell), "reason": .string(error.message)]))
                    case .success(let list):
                        offers += (list["buses"]?.array ?? []).prefix(BusOffers.maximumBuses).filter {
                            isOffer($0, of: cell)
                        }
                        isPartial = isPartial || list["isPartial"] == true
                    }
                }
                keepAllowed(offers, request) { buses in
                    let shown: JSONValue = .array(Array(buses.prefix(BusOffers.maximumBuses)))
                    isPartial = isPartial || buses.count > BusOffers.maximumBuses
                    respond(.success(["buses": shown, "silentCells": .array(silent), "isPartial": .bool(isPartial)]))
                }
            }
        }
    }

    /// A cell offers only the buses of its own accounts.
    private func isOffer(_ offer: JSONValue, of cell: CellIdentity) -> Bool {
        guard let bus = offer.object?["bus"]?.string.flatMap({ CatalogBus(arn: $0) }) else { return false }
        return router.context.isRemote(bus.account) && router.forwarder?.cell(hosting: bus.account) == cell
    }

    /// Those to which the caller's own policies let it subscribe, in the order of their ARNs.
    private func keepAllowed(
        _ offers: [JSONValue],
        _ request: InspectionService.Call<AccountID>,
        then: @escaping ([JSONValue]) -> Void
    ) {
        var kept: [TextKey: JSONValue] = [:]
        router.clock.inPieces(offers.compactMap(\.object)[...], for: .account(request.address), of: 32) { offer in
            guard let bus = offer["bus"]?.string.flatMap({ CatalogBus(arn: $0) }) else { return }
            let needed = subscribing(to: bus, as: request.address)
            guard
                request.access.forBackgroundStep.refusal(
                    of: needed.action,
                    on: needed.resource,
                    conditions: needed.keys
                ) == nil
            else { return }
            kept[TextKey(bus.arn)] = .object(bus.json(description: offer["description"]?.string))
        } then: {
            then(kept.sorted { $0.key < $1.key }.map(\.value))
        }
    }

    private func describe(_ request: Call, respond: @escaping Respond) throws(AWSError) {
        var fields: ConstraintChecker = ConstraintChecker(request.call.input)
        var input: JSONObject = ["bus": .string(request.address.arn)]
        input.put("source", fields.string("source", length: 1...256))
        input.put("detailType", fields.string("detailType", length: 1...256))
        input.put("pattern", fields.string("pattern", length: 1...FeedFilter.maximumBytes))
        input["from"] = fields.time("from").map { .integer($0.milliseconds) }
        input["schemas"] = fields.bool("schemas").map(JSONValue.bool)
        try fields.finish()
        if case .classic = request.address, input["pattern"] != nil || input["from"] != nil {
            throw .validation("A classic bus keeps no events, so its catalog takes neither a pattern nor a time.")
        }
        try requireEvents(request, request.access)
        service.catalogCalls.ask(.describe, input, of: request.address.account, by: request.call) { result in
            do throws(AWSError) {
                let output: JSONObject = try result.get()
                if let text = request.refusalAfterWait(on: request.resource) { throw AWSError(.accessDenied, text) }
                try requireEvents(request, request.access.forBackgroundStep)
                respond(.success(try admitted(output, request)))
            } catch {
                respond(.failure(error))
            }
        }
    }

    /// The owner's principals must be allowed to watch the bus, and those of other accounts to subscribe to it.
    private func requireEvents(_ request: Call, _ access: CallAuthorizer) throws(AWSError) {
        let (bus, caller): (CatalogBus, AccountID) = (request.address, request.call.caller.account)
        if access.hidesFields(on: request.resource) {
            throw AWSError(
                .accessDenied,
                "A policy hides fields with busbar:Member, and the catalog shows whole events."
            )
        }
        try access.require(Self.tail, on: request.resource, needsAllow: bus.account == caller)
        guard bus.account != caller else {
            return try service.access(of: request).requireKey(of: bus.keyed, for: .bus(bus.arn))
        }
        var needed = subscribing(to: bus, as: caller)
        try access.require(needed.action, on: needed.resource, conditions: needed.keys)
        needed.resource.policy = nil
        try access.requireNoDenial(of: needed.action, forAnyEventOf: needed.resource, conditions: needed.keys)
        if let key = router.keys.key(of: bus.keyed),
            let text = router.keys.denial(of: .receive, to: key, for: .bus(bus.arn), by: request.call.keyUser)
        {
            throw AWSError(.accessDenied, text)
        }
        guard case .classic(let address) = bus else { return }
        let destination: BusAddress = OwnerAccess.destination(of: caller, from: address)
        let hop: BusHop = BusHop(rule: needed.resource.arn, of: address.account, to: destination)
        if let text = hop.refusalToEnter(as: nil, in: router.context, work: access.work) {
            throw AWSError(.accessDenied, text)
        }
    }

    /// Without the types of events that the guardrails of the caller's account keep out.
    private func admitted(_ output: JSONObject, _ request: Call) throws(AWSError) -> JSONObject {
        let caller: AccountID = request.call.caller.account
        guard case .retained(let bus) = request.address, bus.account != caller, router.decider.isGuarded(caller) else {
            return output
        }
        let subscriber: SubscriberARN = SubscriberARN(region: bus.region, account: caller, name: "*", id: "*")
        let hop: FeedHop = FeedHop(FeedLink(bus: bus, subscriber: subscriber), in: router.context)
        let work: WorkBudget = request.call.work
        if let text = hop.refusalToEnter(.some, work: work) { throw AWSError(.accessDenied, text) }
        func enters(_ type: EventType) -> Bool { hop.refusalToEnter(type.choice, work: work) == nil }
        var kept: JSONObject = output
        kept["types"] = .array((output["types"]?.array ?? []).filter { enters(EventType($0.object ?? [:])) })
        kept["events"] = output["events"]?.array.map { events in
            .array(
                events.filter {
                    RetainedDocument(Array(($0.string ?? "").utf8)[...]).map { enters(EventType($0)) } == true
                }
            )
        }
        return kept
    }

    private func check(_ request: Call, respond: @escaping Respond) throws(AWSError) {
        let (bus, caller): (CatalogBus, AccountID) = (request.address, request.call.caller.account)
        var fields: ConstraintChecker = ConstraintChecker(request.call.input)
        var input: JSONObject = ["bus": .string(bus.arn)]
        input["events"] = fields.strings("events", element: 0...Quotas.maximumEventBytes).map {
            .array($0.map(JSONValue.string))
        }
        input.put("contentType", fields.string("contentType", length: 1...256))
        try fields.finish()
        if bus.account == caller {
            let listing: String = if case .classic = bus { "events:ListRules" } else { "events:ListSubscribers" }
            input["isNaming"] = .bool(request.access.refusal(of: listing, on: request.resource) == nil)
        } else {
            let samples: [SampleEvent] = try SampleEvent.all(in: input, by: caller, to: bus, at: request.call.now)
            let resource: PolicyResource = bus.resource(router, service.retained).inRemoteCell
            for (action, keys) in Set(samples.map(\.type)).sorted().map(\.publishing) {
                try request.access.require(action, on: resource, conditions: keys)
            }
        }
        service.catalogCalls.ask(.check, input, of: bus.account, by: request.call) { respond($0.map { $0 }) }
    }
}
