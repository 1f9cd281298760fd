import AWSWire
import AccessPolicy
import BusFeeds
import EventModel
import EventShapes
import EventsV2API
import RetainedBuses
import Router
import SansIO
import StorePorts

/// Finds the subscribers of a bus of this cell that sample events would break.
final class BreakCheck {
    static let action: String = "busbar:TestEvents"
    /// The newest events of each type with which the samples are compared.
    private static let comparedEvents: Int = 100
    private static let mostNamed: Int = 1_000
    private static let mostFieldsOfEach: Int = 10

    private let access: OwnerAccess
    private let bus: CatalogBus
    private let samples: [SampleEvent]
    private let types: Set<EventType>
    /// Whether the asker may list the subscribers. Only the owner's cell can say so.
    private let isNaming: Bool
    private var recent: [EventType: EventShape] = [:]
    private var checked: Int = 0
    private var broken: Int = 0
    private var named: [JSONValue] = []
    private var failure: AWSError?

    init(of bus: CatalogBus, _ input: JSONObject, for access: OwnerAccess) throws(AWSError) {
        (self.bus, self.access) = (bus, access)
        samples = try SampleEvent.all(in: input, by: access.asker.account, to: bus, at: access.context.clock.wall)
        types = Set(samples.map(\.type))
        isNaming = bus.account == access.asker.account && input["isNaming"] == true
    }

    private var clock: any ClockPort { access.context.clock }

    func run(then: @escaping CatalogCalls.Completion) throws(AWSError) {
        try access.requireActive(bus)
        try access.require(Self.action, on: bus, needsAllow: false)
        for (action, keys) in types.sorted().map(\.publishing) {
            try access.require(action, on: bus, keys: keys, needsAllow: true)
        }
        switch bus {
        case .classic(let address):
            try access.requireExisting(address)
            for kind in access.context.shapes.kinds(of: address).kinds where types.contains(EventType(kind.name)) {
                recent[EventType(kind.name)] = kind.shape
            }
            compare(then: then)
        case .retained(let arn):
            _ = try access.scope.existing(arn)
            guard let log = access.scope.buses.log(of: arn) else {
                throw AWSError(.serviceUnavailable, "The events of \(arn.name) are not available now.")
            }
            if let fault = log.keyFault { throw AWSError(.illegalStatus, fault.message) }
            LogSample.read(log, since: nil, for: access) { [self] events, _, next in
                clock.inPieces(events[...], for: access.payer, of: 32, note) { next(nil) }
            } completion: { [self] error in
                if let error { then(.failure(error)) } else { compare(then: then) }
            }
        }
    }

    private func note(_ event: RetainedEvent) {
        guard let document = event.document, case let type = EventType(document), types.contains(type),
            recent[type]?.events ?? 0 < Self.comparedEvents, let value = document.data.sampledValue
        else { return }
        recent[type, default: EventShape(keepsExamples: false)].add(value, at: event.time)
    }

    private func compare(then: @escaping CatalogCalls.Completion) {
        var changes: [EventType: TypeChange] = [:]
        clock.inPieces(samples[...], for: access.payer, of: 32) { [self] sample in
            changes[sample.type, default: TypeChange(first: sample, recent: recent[sample.type])].add(sample)
        } then: { [self] in
            let all: [TypeChange] = changes.values.sorted { $0.first.index < $1.first.index }
            let finish: () -> Void = { [self] in then(failure.map { .failure($0) } ?? .success(output(all))) }
            let risky: [TypeChange] = all.filter(\.mayBreak)
            switch bus {
            case .classic(let address):
                let names: [String] = access.router.catalog.state.ruleNames(on: address)
                clock.inPieces(
                    names[...],
                    for: access.payer,
                    of: 16,
                    { self.check($0, on: address, risky) },
                    then: finish
                )
            case .retained(let arn):
                let readers: [ReaderView] = access.scope.readers.readers(of: arn, limit: .max)
                clock.inPieces(readers[...], for: access.payer, of: 16, { self.check($0, risky) }, then: finish)
            }
        }
    }

    private func check(_ name: String, on address: BusAddress, _ changes: [TypeChange]) {
        guard let rule = access.router.catalog.state.rule(name, on: address), rule.state != .disabled,
            rule.pattern != nil, !rule.targets.isEmpty
        else { return }
        let work: WorkBudget = access.work
        let breaks: [Consumer.Break] = changes.isEmpty ? [] : Consumer(rule).breaks(by: changes, work: work)
        count(breaks, of: address.ruleARN(name), in: rule.createdBy, work: work)
    }

    private func check(_ reader: ReaderView, _ changes: [TypeChange]) {
        guard !reader.isRevoked, reader.withdrawn == nil else { return }
        let (attachment, work): (FeedAttachment, WorkBudget) = (reader.attachment, access.work)
        var breaks: [Consumer.Break] = []
        do throws(FeedRefusal) {
            if !changes.isEmpty { breaks = try self.breaks(of: attachment, on: reader.link.bus, changes, work: work) }
        } catch {
            guard error.code != .denied else { return }
            failure = AWSError(.serviceUnavailable, "The policies cannot decide about a subscriber now. Try again.")
        }
        count(breaks, of: reader.link.subscriber.description, in: reader.link.subscriber.account, work: work)
    }

    private func breaks(
        of attachment: FeedAttachment,
        on arn: RetainedBusARN,
        _ changes: [TypeChange],
        work: WorkBudget
    )
        throws(FeedRefusal) -> [Consumer.Break]
    {
        let filter: FeedFilter = attachment.filter
        var entitlement: Entitlement = try access.scope.readers.entitlement(
            of: attachment.author,
            on: arn,
            filter: filter
        )
        let consumer: Consumer = Consumer(
            filter: filter.isEmpty ? nil : filter.patternText,
            expressionFields: attachment.readFields
        )
        // The subscriber gets only what these match, so they rely on fields as its filter does.
        let grants: [Consumer] = entitlement.limits.compactMap { $0.fields == nil ? $0.events : nil }
            .filter(\.isNegated).flatMap(\.patterns).map {
                Consumer(
                    filter: FeedFilter(data: String(decoding: $0, as: UTF8.self)).patternText,
                    expressionFields: []
                )
            }
        var found: [Consumer.Break] = []
        for change in changes where try entitlement.includes(change.first.event) {
            guard grants.isEmpty || grants.contains(where: { $0.wants(change, work: work) }) || !change.isKnown
            else { continue }
            found += consumer.breaks(by: [change], work: work)
            let ofGrants: [Consumer.Break] = grants.flatMap { $0.breaks(by: [change], work: work) }
            guard !ofGrants.isEmpty, consumer.wants(change, work: work) else { continue }
            found += ofGrants.map { Consumer.Break(name: $0.name, change: $0.change, reader: "grant") }
        }
        return found
    }

    private func count(_ breaks: [Consumer.Break], of arn: String, in account: AccountID, work: WorkBudget) {
        if work.isExhausted { failure = .workExceeded }
        checked += 1
        guard !breaks.isEmpty else { return }
        broken += 1
        guard isNaming, named.count < Self.mostNamed else { return }
        let fields: JSONValue = .array(breaks.prefix(Self.mostFieldsOfEach).map(\.json))
        named.append(.object(["subscriber": .string(arn), "account": .string(account.description), "fields": fields]))
    }

    private func output(_ changes: [TypeChange]) -> JSONObject {
        var output: JSONObject = [
            "bus": .string(bus.arn), "broken": .integer(broken),
            "newTypes": .array(changes.filter { !$0.isKnown }.map { .object($0.first.type.json) }),
        ]
        guard isNaming else { return output }
        output["checked"] = .integer(checked)
        output["subscribers"] = .array(named)
        return output
    }
}
