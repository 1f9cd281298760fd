import Authorization
import BusFeeds
import EventModel
import Router
import RuleCatalog
import SansIO
import ServiceKit
import StorePorts

/// The owners' side of the subscribers of retained buses: their records, permissions, filters and holds.
///
/// A request proves only that its sender speaks for the account of the subscriber.
package final class BusReaders: OwnerFeed {
    /// How old the latest review of a bus may be when its hold is asked for. Conditions on time change without notice.
    private static let reviewInterval: Duration = .seconds(600)

    private let access: ReaderAccess
    private let roster: ReaderRoster
    private let requests: FeedRequests
    private let scanner: FeedScanner
    private let silent: SilentReaders
    private let stalled: StalledReaders
    private let contracts: ContractWatch
    /// The buses whose review has not begun.
    private var unreviewed: Set<RetainedBusARN> = []
    private var reviewed: [RetainedBusARN: Timestamp] = [:]

    /// Adds its tables to the router's services.
    package init(_ router: EventRouter, buses: RetainedBusCatalog) {
        let past = PastReads(router.context.clock)
        access = ReaderAccess(buses: buses, context: router.context)
        roster = ReaderRoster(router.context)
        requests = FeedRequests(roster, access: access, past: past)
        scanner = FeedScanner(roster, access: access, past: past)
        silent = SilentReaders(router, roster: roster)
        stalled = StalledReaders(roster, access: access)
        contracts = ContractWatch(roster, access: access)
        router.context.subscribers.brokenFields = { [weak self] arn, owner in
            SubscriberARN(arn).flatMap { self?.reader($0, owner: owner) }?.brokenFields ?? []
        }
        router.context.subscribers.logHold = { [weak self] arn, owner in
            SubscriberARN(arn).flatMap { self?.find($0, owner: owner) }.flatMap { self?.stalled.hold(of: $0) }
        }
        router.durableServices.add(roster.revocations, roster.table)
        roster.onChange = { [weak self] in self?.noteChange(of: $0) }
        roster.table.onChange = { [weak self] in self?.watch($0.account) }
        roster.table.onAccountChange = { [weak self] key in
            self?.watch(key.account)
            if let bus = self?.roster.table[key]?.link.bus { self?.review(bus) }
        }
        buses.onAppend = { [weak self] bus, _ in
            self?.scanner.noteAppend(to: bus)
            self?.contracts.noteChange(of: bus)
        }
        buses.onChange = { [weak self] in self?.review($0) }
        buses.hold = { [weak self] in self?.hold(on: $0, isShortOfSpace: $1) }
        buses.isInUse = { [weak roster] in roster?.count(on: $0) ?? 0 > 0 }
        router.metrics.backlogSources.append { [weak self] sample, then in
            guard let self else { return then() }
            ReaderGauge(roster: roster, access: access, sample: sample).measure(then: then)
        }
        router.decider.changeObservers.append { [weak self] account in
            for bus in self?.roster.buses(of: account) ?? [] { self?.review(bus) }
        }
    }

    private var context: RouterContext { access.context }

    package func perform(_ request: FeedRequest, on link: FeedLink, completion: @escaping FeedCompletion<FeedStatus>) {
        roster[link]?.hear()
        let account: AccountID? = [link.subscriber.account, link.bus.account].first(where: context.hosts)
        context.clock.yield(for: roster[link]?.payer ?? .account(account), as: "a request of a subscriber") {
            [weak self] in
            self?.requests.perform(request, on: link, completion: completion)
        }
    }

    package func read(_ read: FeedRead, completion: @escaping FeedCompletion<FeedPage>) {
        roster[read.link]?.hear()
        scanner.begin(read, completion: completion)
    }

    package func cancelRead(on link: FeedLink) { scanner.cancel(link) }

    package func mayHandOver(_ page: FeedPage, on link: FeedLink) -> Bool {
        do throws(FeedRefusal) {
            let log: BusLog = try access.log(of: link.bus)
            var entitlement: Entitlement = try access.entitlement(of: roster.attached(link, to: log))
            for event in page.events where try !entitlement.includes(event) { return false }
            return log.keyFault == nil && page.limits == entitlement.limits
        } catch {
            // The next read tells the subscriber why.
            return false
        }
    }

    /// What an author would get with a new subscriber. Throws if the policy of the bus or a guardrail of its owner would refuse that.
    package func entitlement(of author: Subscription, on bus: RetainedBusARN, filter: FeedFilter = FeedFilter())
        throws(FeedRefusal) -> Entitlement
    {
        try access.entitlement(ofNew: author, filter: filter, on: access.link(of: author, to: bus))
    }

    /// Only the limits of that, for a reader whom another action lets see the events.
    package func limits(of author: Subscription, on bus: RetainedBusARN, filter: FeedFilter = FeedFilter())
        throws(FeedRefusal) -> Entitlement
    {
        try access.limits(of: author, keys: try filter.conditionKeys(), on: bus)
    }

    /// What the tail of an author may show.
    package func tail(by author: Subscription, on bus: RetainedBusARN) throws(FeedRefusal) -> Entitlement {
        try access.tail(by: author, on: bus)
    }

    /// The ways of events out of an account's buses, for the dry run of a guardrail. Each function returns those of one subscriber.
    package func routes(of owner: AccountID) -> [() -> [StoredRoute]] {
        roster.table.keys(of: owner).map { key in
            { [self] in roster.reader(at: key).map(access.routes) ?? [] }
        }
    }

    /// A page of the subscribers of a bus, revoked ones included, in the order of their ARNs' text.
    package func readers(of bus: RetainedBusARN, after last: SubscriberARN? = nil, limit: Int) -> [ReaderView] {
        roster.keys(of: bus, after: last, limit: limit).compactMap(roster.reader).compactMap(view)
    }

    /// A subscriber on one of the buses of an account.
    package func reader(_ subscriber: SubscriberARN, owner: AccountID) -> ReaderView? {
        find(subscriber, owner: owner).flatMap(view)
    }

    private func find(_ subscriber: SubscriberARN, owner: AccountID) -> Reader? {
        roster.buses(of: owner).lazy.compactMap { [roster] in roster[FeedLink(bus: $0, subscriber: subscriber)] }.first
    }

    /// Ends a subscriber of one of an account's buses for ever. It can be repeated, and works on a full disk.
    ///
    /// It fails with `notFound` if no bus of the account knows the subscriber.
    package func revoke(
        _ subscriber: SubscriberARN,
        owner: AccountID,
        completion: @escaping (Result<Void, ResourceError>) -> Void
    ) {
        let key: ResourceKey = Revocation.key(of: subscriber, by: owner)
        roster.write(
            of: owner,
            { [self] () throws(ResourceError) in
                guard roster.revocations[key] == nil else { return [] }
                guard reader(subscriber, owner: owner) != nil else { throw .notFound(key) }
                return try roster.prepareRevocation(at: key)
            },
            completion: completion
        )
    }

    private func watch(_ owner: AccountID) {
        guard context.hosts(owner) else { return }
        silent.watch(owner)
        stalled.watch(owner)
    }

    private func noteChange(of link: FeedLink) {
        scanner.restart(link)
        guard !context.isPaused(link.bus.account) else { return }
        context.observer?.noteContract(of: link.subscriber, on: link.bus)
        guard roster[link]?.isRevoked ?? true else { return }
        contracts.noteChange(of: link.bus)
        access.buses.reviewRetention(of: link.bus)
    }

    private func view(of reader: Reader) -> ReaderView? {
        guard let log = access.buses.log(of: reader.link.bus) else { return nil }
        let position: BusPosition = log.shown(reader.progress.position)
        return ReaderView(
            link: reader.link,
            attachment: reader.record.attachment,
            created: reader.record.created,
            modified: reader.record.modified,
            position: position,
            lag: log.head.next - position.next,
            isRevoked: reader.isRevoked,
            withdrawn: reader.progress.withdrawn.map(context.clock.wallTime(of:)),
            isHolding: reader.isHolding(at: context.clock.now, isShortOfSpace: false),
            lastMatch: reader.progress.lastMatch,
            brokenFields: Array((reader.brokenFields + reader.grantFields).prefix(BrokenField.maximumCount))
        )
    }

    private func hold(on bus: RetainedBusARN, isShortOfSpace: Bool) -> UInt64? {
        var lowest: UInt64? = requests.lowestClaim(on: bus)
        guard roster.count(on: bus) > 0, let log = access.buses.log(of: bus) else { return lowest }
        let now: Timestamp = context.clock.now
        if reviewed[bus].map({ now - $0 >= Self.reviewInterval }) ?? true { review(bus) }
        for reader in roster.allReaders(of: bus) where reader.isHolding(at: now, isShortOfSpace: isShortOfSpace) {
            lowest = min(lowest ?? .max, log.resolve(reader.progress.position).next)
        }
        return lowest
    }

    /// Ends the waiting reads of a bus that cannot go on, and notes which subscribers are withdrawn, also paused ones.
    private func review(_ bus: RetainedBusARN) {
        guard roster.hasReaders(on: bus) else { return reviewed[bus] = nil }
        guard unreviewed.insert(bus).inserted else { return }
        let payer: WorkOwner = .account(context.hosts(bus.account) ? bus.account : nil)
        context.clock.yield(for: payer, as: "reviewing subscribers") { [weak self] in
            guard let self else { return }
            unreviewed.remove(bus)
            let keys: [ResourceKey] = roster.keys(of: bus)
            let isGone: Bool = access.buses.record(bus) == nil
            reviewed[bus] = keys.isEmpty || isGone ? nil : context.clock.now
            // The row of a bus that cannot be decoded may be repaired.
            if isGone, !keys.isEmpty, roster.count(on: bus) == 0, !context.isPaused(bus.account) {
                roster.removeRows(of: bus)
            }
            context.clock.inPieces(keys[...], for: payer) { [weak self] in
                if let reader = self?.roster.reader(at: $0) { self?.review(reader) }
            } then: {
            }
        }
    }

    private func review(_ reader: Reader) {
        guard !reader.isRevoked else { return }
        defer {
            if !reader.progress.grantFields.isEmpty {
                context.observer?.noteContract(of: reader.link.subscriber, on: reader.link.bus)
            }
        }
        do throws(FeedRefusal) {
            let log: BusLog = try access.log(of: reader.link.bus)
            defer { roster.saveLater(reader) }
            _ = try access.entitlement(of: reader)
            _ = try roster.attached(reader.link, to: log)
            if let fault = log.keyFault { throw FeedRefusal(fault) }
        } catch {
            scanner.restart(reader.link)
        }
    }
}
