import AWSWire
import Accounting
import Authorization
import Delivery
import EventModel
import EventsV2API
import Explain
import Health
import Router
import SansIO
import ServiceKit
import StorePorts
import Subscribers

/// The subscriptions of an account to buses of either kind, each over its whole way. The console and the commands show this.
struct SubscriptionViews {
    private typealias Call = InspectionService.Call<AccountID>

    /// How long a call waits for the cells of the owners.
    private static let patience: Duration = .seconds(5)

    private static let paging: PageDialect = PageDialect {
        $0.limitField = "limit"
        $0.tokenField = "after"
        $0.tokenLength = 1...8_192
        $0.nextField = "cursor"
        $0.defaultLimit = 50
    }

    unowned let service: InspectionService
    private var router: EventRouter { service.router }

    var all: [DeclaredOperation] {
        let readers: [DeclaredAction] = [
            .describeBus, .listRules, .listTargets, .describeSubscriber, .queue("GetQueueAttributes"),
            .init("events:DescribeRule", on: ["rule"]),
        ]
        let subscriber: Resolver<SubscriberARN> = service.retained.subscriberResolver
        return [
            service.operation("ListSubscriptions", on: .account, fields: ["name", "after", "limit"], asking: readers)
                .run(list),
            service.operation("RetryRule", .change("bus rule"), on: service.ownRule, fields: ["bus", "rule"])
                .returning { [router] request throws(AWSError) in
                    let (name, bus): (String, BusAddress) = request.address
                    guard router.catalog.state.rule(name, on: bus) != nil else {
                        throw AWSError(.resourceNotFound, "Rule \(name) does not exist on event bus \(bus.name).")
                    }
                    return retry(of: bus.account) { $0.bus == bus && $0.rule == name }
                },
            service.operation("RetrySubscriber", .change("subscriber"), on: subscriber, fields: ["subscriber"])
                .returning { [service] request throws(AWSError) in
                    let arn: SubscriberARN = try service.retained.existing(request.address).arn
                    return retry(of: arn.account) { $0.subscriber == arn }
                },
        ]
    }

    /// Ends the backoff of targets, also of their former definitions.
    private func retry(of account: AccountID, where isMeant: (TargetRevision) -> Bool) -> JSONObject {
        let state: CatalogState = router.catalog.state
        let keys: [UInt64] = state.index.revisions(of: account).filter { state.revision($0).map(isMeant) ?? false }
        router.targets.delivery.retryNow(keys.sorted())
        return [:]
    }

    private func list(_ request: Call, respond: @escaping Respond) throws(AWSError) {
        var input: ConstraintChecker = ConstraintChecker(request.call.input)
        let name: String? = input.string("name", length: 1...1_600)
        let page: Page = try Page(&input, Self.paging)
        try input.finish()
        let access: CallerAccess = service.access(of: request)
        let (chosen, last): ([SubscriptionWay], String?) = {
            let ways: [TextKey: SubscriptionWay] = ways(named: name, on: page, for: access)
            let places: [String] = ways.keys.sorted().compactMap { ways[$0]?.place }
            return page.cut(places) { ways[TextKey($0)] }
        }()
        ask(about: chosen, as: request.call) { answers in
            var views: [JSONValue] = []
            let names: [TargetName] = service.explainer.health.names(of: request.address)
            Array(chosen.indices)[...].forEachInTurn { index, next in
                let (way, answer): (SubscriptionWay, APIResult) = (chosen[index], answers[index])
                // Only the owner knows of a rule that has left no trace in the account.
                if !way.isKnown, case .failure(let error) = answer { return next(.failure(error)) }
                router.clock.yield(for: .account(request.address)) {
                    SubscriptionView(way, access: access, names: names).write(answer) { view in
                        if let view { views.append(.object(view)) }
                        next(.success(()))
                    }
                }
            } completion: { (result: Result<Void, AWSError>) in
                respond(result.map { page.output("subscriptions", views, continuingAfter: last) })
            }
        }
    }

    /// At least those of the page and the next one, by their places. A rule that is named by its ARN may send to any region.
    private func ways(named name: String?, on page: Page, for access: CallerAccess) -> [TextKey: SubscriptionWay] {
        let (account, region): (AccountID, String) = (access.call.caller.account, access.call.region)
        var ways: [TextKey: SubscriptionWay] = [:]
        func add(_ way: SubscriptionWay?) {
            guard let way, way.bus.account != account || way.record != nil else { return }
            let isNamed: Bool = name.map { TextKey($0) == TextKey(way.arn) } ?? false
            let isHere: Bool = way.inbox?.region ?? region == region
            if isNamed || isHere && name.map({ TextKey($0) == TextKey(way.name) }) ?? true {
                ways[TextKey(way.place)] = way
            }
        }
        add(name.flatMap { SubscriptionWay(rule: $0, inbox: nil) })
        for binding in router.context.roleBindings.all(of: account) {
            add(SubscriptionWay(rule: binding.rule, inbox: BusAddress(arn: binding.bus)))
        }
        let buses: [String] = router.catalog.state.busNames(of: account, region: region)
        for bus in buses where bus.hasBytePrefix(SubscriptionInbox.prefix) {
            let inbox: BusAddress = BusAddress(region: region, account: account, name: bus)
            add(SubscriptionWay(inbox: inbox, description: router.catalog.state.bus(inbox)?.description))
        }
        let table: ResourceTable<SubscriberRecord> = service.retained.subscribers.table
        for own in subscribers(named: name, on: page, of: account, region: region) {
            add(table[table.key(own, of: account, region: region)].map(SubscriptionWay.init))
        }
        return ways
    }

    /// The names of the subscribers that a page can have, and one more. An account may have 50,000, so no others are read.
    private func subscribers(named name: String?, on page: Page, of account: AccountID, region: String) -> [String] {
        if let name { return [SubscriberARN(name)?.name ?? name] }
        let names: [String] = service.retained.subscribers.table.names(of: account, region: region)
        let after: TextKey = TextKey(page.after ?? "")
        let start: Int = names.orderedIndex { (own: String) -> Bool in
            TextKey(SubscriptionWay.place(ofSubscriber: own, of: account, region: region)) <= after
        }
        return Array(names[start...].prefix(page.limit + 1))
    }

    /// Makes the caller's own DescribeSubscription or GetSubscriberStatus for each, so that their checks apply.
    private func ask(about ways: [SubscriptionWay], as origin: APICall, then: @escaping ([APIResult]) -> Void) {
        guard !ways.isEmpty else { return then([]) }
        let silence: APIResult = .failure(AWSError(.serviceUnavailable, "The cell of the bus does not respond."))
        var answers: [APIResult] = ways.map { _ in silence }
        var missing: Int = ways.count
        let timer: TimerToken = router.clock.schedule(after: Self.patience, for: .account(origin.caller.account)) {
            missing = 0
            then(answers)
        }
        let model: ServiceModel? = service.front.services[InspectionService.name]?.model
        for (index, way) in ways.enumerated() {
            let (operation, field): (String, String) =
                way.record == nil ? ("DescribeSubscription", "rule") : ("GetSubscriberStatus", "subscriber")
            let region: String = way.record == nil ? way.bus.region : origin.region
            let work: WorkBudget = service.front.ledger[origin.caller.account].work.budget()
            let call: APICall = service.front.call(like: origin, [field: .string(way.arn)], in: region, work: work)
            model?.operations[operation]?.run(call) { [router] result in
                guard missing > 0 else { return }
                answers[index] = result
                missing -= 1
                guard missing == 0 else { return }
                router.clock.cancel(timer)
                then(answers)
            }
        }
    }
}

/// What an account itself knows of one of its subscriptions.
struct SubscriptionWay {
    /// Of the rule on the owner's bus, or of the subscriber.
    let arn: String
    let name: String
    let bus: (arn: String, account: AccountID, region: String)
    /// The account's own bus on which the events of a classic bus arrive.
    let inbox: BusAddress?
    /// Nil for a classic bus.
    let record: SubscriberRecord?

    var isKnown: Bool { inbox != nil || record != nil }

    /// What lists are ordered by.
    var place: String {
        guard let subscriber = record?.arn else { return arn }
        return Self.place(ofSubscriber: subscriber.name, of: subscriber.account, region: subscriber.region)
    }

    /// The ARN without its ID, so that subscribers have the order of their names.
    static func place(ofSubscriber name: String, of account: AccountID, region: String) -> String {
        ARN(service: "events", region: region, account: "\(account)", resource: "subscriber/\(name)").description
    }

    init?(rule: String, inbox: BusAddress?) {
        guard let place = BusAddress.rule(arn: rule) else { return nil }
        (arn, name, self.inbox, record) = (rule, place.rule, inbox, nil)
        bus = (place.bus.arn, place.bus.account, place.bus.region)
    }

    /// The description of an inbox names the rule.
    init?(inbox: BusAddress, description: String?) {
        guard inbox.name.hasBytePrefix(SubscriptionInbox.prefix),
            let rule = description?.split(separator: " ").first(where: { $0.hasPrefix("arn:") })
        else { return nil }
        self.init(rule: String(rule), inbox: inbox)
    }

    init(_ record: SubscriberRecord) {
        (arn, name, inbox, self.record) = (record.arn.description, record.arn.name, nil, record)
        bus = (record.bus.description, record.bus.account, record.bus.region)
    }
}
