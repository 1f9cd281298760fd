import AWSWire
import AccessPolicy
import BusFeeds
import EventModel
import EventsV2API
import RetainedBuses
import Router
import SansIO
import StorePorts

/// Finds the subscribers of a bus of this cell that sample events would break.
///
/// The result depends only on the recent events and fields that the asker may see, and for each subscriber on those that it may see too.
final class BreakCheck {
    private typealias Changes = [EventType: TypeChange]

    /// The subscribers that see the same of each event.
    private struct Audience: Hashable {
        let limits: [EventLimit]
        /// Set if the limits can differ between authors for single events.
        let author: TextKey?
    }

    static let action: String = "busbar:TestEvents"
    private static let mostNamed: Int = 1_000
    private static let mostFieldsOfEach: Int = 10

    private let access: OwnerAccess
    private let bus: CatalogBus
    private let samples: [SampleEvent]
    private let types: Set<EventType>
    /// Whether the asker may list the subscribers. Only the owner's cell can say so.
    private let isNaming: Bool
    /// The recent events of these types on a retained bus, whole, and the newest first.
    private var recent: [RetainedEvent] = []
    /// As the asker may see the recent events.
    private var changes: Changes = [:]
    /// Whether the asker's own subscribers get less than it is compared with. They then do not count, or they could probe the rest.
    private var skipsOwn: Bool = false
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
        changes = emptyChanges()
        let finish: () -> Void = { [self] in then(failure.map { .failure($0) } ?? .success(output())) }
        switch bus {
        case .classic(let address):
            try access.requireExisting(address)
            compare(on: address, then: finish)
        case .retained(let arn):
            _ = try access.scope.existing(arn)
            guard let log = access.scope.buses.log(of: arn) else {
                throw AWSError(.serviceUnavailable, "The events of \(arn.name) are not available now.")
            }
            if let fault = log.keyFault { throw AWSError(.illegalStatus, fault.message) }
            LogSample.read(log, since: nil, for: access) { [self] events, _, next in
                recent += events.filter { $0.document.map { types.contains(EventType($0)) } == true }
                next(nil)
            } completion: { [self] error in
                if let error { then(.failure(error)) } else { compare(on: arn, then: finish) }
            }
        }
    }

    private func emptyChanges() -> Changes {
        Dictionary(samples.map { ($0.type, TypeChange(first: $0)) }) { first, _ in first }
    }

    private static func sorted(_ changes: Changes) -> [TypeChange] {
        changes.values.sorted { $0.first.index < $1.first.index }
    }

    private func compare(on address: BusAddress, then: @escaping () -> Void) {
        skipsOwn = access.refusal(toSubscribeTo: address, .any) != nil
        let isLimited: Bool = skipsOwn && access.maySubscribe(to: bus)
        for kind in access.context.shapes.kinds(of: address).kinds {
            let type: EventType = EventType(kind.name)
            guard let change = changes[type], !isLimited || access.refusal(toSubscribeTo: address, type.choice) == nil
            else { continue }
            change.set(recent: kind.shape)
        }
        clock.inPieces(samples[...], for: access.payer, of: 32) { [self] sample in
            changes[sample.type]?.add(sample)
        } then: { [self] in
            let names: [String] = access.router.catalog.state.ruleNames(on: address)
            clock.inPieces(names[...], for: access.payer, of: 16, { self.check($0, on: address) }, then: then)
        }
    }

    private func check(_ name: String, on address: BusAddress) {
        guard let rule = access.router.catalog.state.rule(name, on: address), rule.state != .disabled,
            rule.pattern != nil, !rule.targets.isEmpty, !skipsOwn || rule.createdBy != access.asker.account
        else { return }
        let work: WorkBudget = access.work
        let consumer: Consumer = Consumer(rule, work: work)
        let breaks: [Consumer.Break] = Self.sorted(changes).flatMap { consumer.breaks(by: $0, work: work) }
        count(breaks, of: address.ruleARN(name), in: rule.createdBy, work: work)
    }

    private func compare(on arn: RetainedBusARN, then: @escaping () -> Void) {
        var audiences: [[ReaderView]] = []
        var places: [Audience: Int] = [:]
        fill(changes, for: nil, on: arn) { [self] in
            let readers: [ReaderView] = access.scope.readers.readers(of: arn, limit: .max)
            clock.inPieces(readers[...], for: access.payer, of: 16) { [self] reader in
                guard !reader.isRevoked, reader.withdrawn == nil,
                    !skipsOwn || reader.link.subscriber.account != access.asker.account
                else { return }
                asking { () throws(FeedRefusal) in
                    let found: [EventLimit] = try limits(of: reader).limits
                    guard !found.isEmpty else { return try check(reader, changes) }
                    let author: TextKey = TextKey(reader.attachment.author.principal)
                    let audience: Audience = .init(
                        limits: found,
                        author: found.contains(where: \.dependsOnKind) ? author : nil
                    )
                    let place: Int = places[audience] ?? audiences.count
                    if place == audiences.count { audiences.append([]) }
                    places[audience] = place
                    audiences[place].append(reader)
                }
            } then: { [self] in
                check(audiences[...], on: arn, then: then)
            }
        }
    }

    private func check(_ audiences: ArraySlice<[ReaderView]>, on arn: RetainedBusARN, then: @escaping () -> Void) {
        guard failure == nil, let readers = audiences.first else { return then() }
        let shown: Changes = emptyChanges()
        fill(shown, for: readers[0], on: arn) { [self] in
            clock.inPieces(readers[...], for: access.payer, of: 16) { [self] reader in
                asking { () throws(FeedRefusal) in try check(reader, shown) }
            } then: { [self] in
                clock.yield(for: access.payer) { [self] in check(audiences.dropFirst(), on: arn, then: then) }
            }
        }
    }

    /// Adds the recent events and the samples, as the asker and a subscriber see them. An entitlement holds for one turn.
    private func fill(_ changes: Changes, for reader: ReaderView?, on arn: RetainedBusARN, then: @escaping () -> Void) {
        let pieces: [ArraySlice<RetainedEvent>] = stride(from: 0, to: recent.count, by: 16).map {
            recent[$0...].prefix(16)
        }
        clock.inPieces(pieces[...], for: access.payer, of: 2) { [self] piece in
            asking { () throws(FeedRefusal) in try add(piece, to: changes, for: reader, on: arn) }
        } then: { [self] in
            clock.inPieces(samples[...], for: access.payer, of: 32) { [self] sample in
                guard let change = changes[sample.type] else { return }
                guard let reader else { return change.add(sample) }
                asking { () throws(FeedRefusal) in
                    var grant: Entitlement = try limits(of: reader)
                    guard let shown = try grant.view(of: sample.event).event else { return }
                    // Without recent events, a hidden field would count as removed.
                    change.add(
                        change.isKnown ? SampleEvent(index: sample.index, type: sample.type, event: shown) : sample
                    )
                }
            } then: {
                then()
            }
        }
    }

    private func add(
        _ events: ArraySlice<RetainedEvent>,
        to changes: Changes,
        for reader: ReaderView?,
        on arn: RetainedBusARN
    )
        throws(FeedRefusal)
    {
        var own: Entitlement = try sight(on: arn)
        var grant: Entitlement? = try reader.map(limits(of:))
        for event in events {
            guard let document = event.document, let change = changes[EventType(document)], change.needsEvents,
                let seen = try own.view(of: event).event,
                let shown = (try grant?.view(of: event) ?? .shown(seen)).event,
                var fields = EventFields(shown)
            else { continue }
            if seen != event, seen != shown {
                guard let visible = EventFields(seen) else { continue }
                fields.keep(alsoIn: visible)
            }
            change.add(recent: fields)
        }
    }

    /// What the asker may see. If it may not subscribe without a filter, only the limits of grants hold.
    private func sight(on arn: RetainedBusARN) throws(FeedRefusal) -> Entitlement {
        do throws(FeedRefusal) { return try access.scope.readers.entitlement(of: access.asker.author, on: arn) } catch {
            guard error.code == .denied else { throw error }
            skipsOwn = arn.account != access.asker.account
            return try access.scope.readers.limits(of: access.asker.author, on: arn)
        }
    }

    private func limits(of reader: ReaderView) throws(FeedRefusal) -> Entitlement {
        try access.scope.readers.limits(
            of: reader.attachment.author,
            on: reader.link.bus,
            filter: reader.attachment.filter
        )
    }

    /// A subscriber that the policies refuse does not count.
    private func asking(_ step: () throws(FeedRefusal) -> Void) {
        do throws(FeedRefusal) { try step() } catch {
            guard error.code != .denied else { return }
            failure = AWSError(.serviceUnavailable, "The policies cannot decide about a subscriber now. Try again.")
        }
    }

    /// `shown` is what its grant shows it. The patterns of that grant see events before they are cut.
    private func check(_ reader: ReaderView, _ shown: Changes) throws(FeedRefusal) {
        let (attachment, work): (FeedAttachment, WorkBudget) = (reader.attachment, access.work)
        let filter: FeedFilter = attachment.filter
        var entitlement: Entitlement = try access.scope.readers.entitlement(
            of: attachment.author,
            on: reader.link.bus,
            filter: filter
        )
        let consumer: Consumer = Consumer(
            filter: filter.isEmpty ? nil : filter.patternText,
            choices: attachment.readFields,
            work: work
        )
        let grants: [Consumer] = entitlement.limits.compactMap(\.patternText).map { Consumer(filter: $0, work: work) }
        var found: [Consumer.Break] = []
        for whole in Self.sorted(changes) where try entitlement.includes(whole.first.event) {
            found += shown[whole.first.type].map { consumer.breaks(by: $0, work: work) } ?? []
            let ofGrants: [Consumer.Break] = grants.flatMap { $0.breaks(by: whole, work: work) }
            guard !ofGrants.isEmpty, consumer.wants(whole, work: work) else { continue }
            found += ofGrants.map { Consumer.Break(name: $0.name, change: $0.change, reader: "grant") }
        }
        count(found, of: reader.link.subscriber.description, in: reader.link.subscriber.account, work: work)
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

    private func output() -> JSONObject {
        var output: JSONObject = [
            "bus": .string(bus.arn), "broken": .integer(broken),
            "newTypes": .array(Self.sorted(changes).filter { !$0.isKnown }.map { .object($0.first.type.json) }),
        ]
        guard isNaming else { return output }
        output["checked"] = .integer(checked)
        output["subscribers"] = .array(named)
        return output
    }
}
