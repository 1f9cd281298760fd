import AccessPolicy
import BusFeeds
import EventModel
import EventPattern
import EventShapes
import Router
import SansIO

/// Samples the logs of buses, and notes for each subscriber the fields that it reads and that events have lost.
///
/// It reads a log a moment after its events, so publishing pays nothing. Subscribers with limited grants have samples of their
/// own, which contain only what they may see.
final class ContractWatch {
    /// The subscribers that see the same of each event.
    private struct Audience: Hashable {
        var limits: [EventLimit] = []
        /// Set if the limits can differ between authors for single events.
        var author: TextKey?

        init(_ reader: Reader) {
            limits = reader.limits ?? []
            if limits.contains(where: \.dependsOnKind) { author = TextKey(reader.record.attachment.author.principal) }
        }
    }

    private final class Sampling {
        var history: FieldHistory = FieldHistory()
        /// The next sequence to read, unless the head is further ahead than the credit allows.
        var cursor: UInt64 = 0
        var credit: UInt64 = ContractWatch.burst
        var renewed: Timestamp

        init(at now: Timestamp) { renewed = now }
    }

    private final class Bus {
        let log: BusLog
        var samplings: [Audience: Sampling] = [:]
        /// Whether a round is scheduled or running, and whether another must follow.
        var (isBusy, isStale): (Bool, Bool) = (false, false)

        init(_ log: BusLog) { self.log = log }
    }

    /// The fields that one event has shown to be lost.
    private struct Finding {
        let losses: [FieldLoss]
        let kind: SampledKind
        let event: RetainedEvent
    }

    private static let delay: Duration = .seconds(2)
    /// So many of the newest events can be sampled at once, also after a restart, and then `samplesPerSecond`.
    private static let burst: UInt64 = 1_024
    private static let samplesPerSecond: UInt64 = 32
    private static let bytesPerRound: Int = 512 << 10

    private let roster: ReaderRoster
    private let access: ReaderAccess
    private var buses: [RetainedBusARN: Bus] = [:]

    init(_ roster: ReaderRoster, access: ReaderAccess) { (self.roster, self.access) = (roster, access) }

    private var context: RouterContext { access.context }

    /// Called when a bus has new events, or has lost a subscriber.
    func noteChange(of address: RetainedBusARN) {
        if let bus = buses[address], bus.isBusy { return bus.isStale = true }
        guard roster.count(on: address) > 0, let log = access.buses.log(of: address) else {
            return buses[address] = nil
        }
        let bus: Bus = buses[address].flatMap { $0.log === log ? $0 : nil } ?? Bus(log)
        (buses[address], bus.isBusy) = (bus, true)
        _ = context.clock.schedule(after: Self.delay, for: .account(address.account)) { [weak self] in self?.begin(bus)
        }
    }

    private func isCurrent(_ bus: Bus) -> Bool {
        context.isServing && !context.isPaused(bus.log.bus.account) && access.buses.log(of: bus.log.bus) === bus.log
            && bus.log.keyFault == nil
    }

    private func begin(_ bus: Bus) {
        bus.isStale = false
        var audiences: [(audience: Audience, readers: [Reader])] = []
        var places: [Audience: Int] = [:]
        let address: RetainedBusARN = bus.log.bus
        context.clock.inPieces(roster.keys(of: address)[...], for: .account(address.account)) { [self] key in
            guard let reader = roster.reader(at: key), reader.readsFields, !reader.isRevoked else { return }
            if reader.limits == nil, reader.progress.withdrawn == nil { _ = access.refusal(of: reader) }
            guard reader.limits != nil else { return }
            let audience: Audience = Audience(reader)
            if let place = places[audience] { return audiences[place].readers.append(reader) }
            places[audience] = audiences.count
            audiences.append((audience, [reader]))
        } then: { [self] in
            bus.samplings = bus.samplings.filter { places[$0.key] != nil }
            sample(bus, for: audiences[...])
        }
    }

    private func sample(_ bus: Bus, for audiences: ArraySlice<(audience: Audience, readers: [Reader])>) {
        let (log, now): (BusLog, Timestamp) = (bus.log, context.clock.now)
        guard isCurrent(bus), let (audience, readers) = audiences.first else {
            bus.isBusy = false
            if !isCurrent(bus) { buses[log.bus] = nil } else if bus.isStale { noteChange(of: log.bus) }
            return
        }
        let sampling: Sampling = bus.samplings[audience] ?? Sampling(at: now)
        bus.samplings[audience] = sampling
        let earned: UInt64 = UInt64(max(0, now.milliseconds - sampling.renewed.milliseconds)) * Self.samplesPerSecond
        (sampling.credit, sampling.renewed) = (min(Self.burst, sampling.credit + earned / 1_000), now)
        let head: UInt64 = log.head.next
        let first: UInt64 = max(sampling.cursor, log.first, head - min(head, sampling.credit))
        let goOn: () -> Void = { [self] in
            context.clock.yield(for: .account(log.bus.account)) { [self] in sample(bus, for: audiences.dropFirst()) }
        }
        guard first < head else { return goOn() }
        log.read(from: first, bytes: Self.bytesPerRound, for: log.bus.account) { [self] result in
            // The reads of the subscribers report a store that fails.
            guard case .success(let page) = result, isCurrent(bus) else { return goOn() }
            let events: ArraySlice<RetainedEvent> = page.events.prefix(Int(sampling.credit))
            sampling.cursor = events.last.map { $0.sequence + 1 } ?? page.next
            sampling.credit -= UInt64(events.count)
            if sampling.cursor < head { bus.isStale = true }
            let findings: [Finding] = add(events, to: sampling, for: audience, as: readers[0])
            context.clock.inPieces(readers[...], for: .account(log.bus.account), of: findings.isEmpty ? 1_024 : 8) {
                [self] in
                update($0, of: audience, with: findings, in: sampling.history)
            } then: {
                goOn()
            }
        }
    }

    private func add(
        _ events: ArraySlice<RetainedEvent>,
        to sampling: Sampling,
        for audience: Audience,
        as reader: Reader
    )
        -> [Finding]
    {
        var findings: [Finding] = []
        do throws(FeedRefusal) {
            var grant: Entitlement = try access.limits(of: reader)
            guard grant.limits == audience.limits else { return [] }
            for event in events {
                guard let shown = try grant.view(of: event).event, let document = shown.document,
                    let kind = SampledKind(source: document[.source], detailType: document[.detailType]),
                    document.data.first != UInt8(ascii: "\""),
                    let sample = FieldSample(shown.stored, from: document.bytes.startIndex)
                else { continue }
                let losses: [FieldLoss] = sampling.history.add(sample, of: kind).losses
                if !losses.isEmpty { findings.append(Finding(losses: losses, kind: kind, event: event)) }
            }
        } catch {
            // The policy cannot be asked now, and later events will do as samples.
        }
        return findings
    }

    private func update(_ reader: Reader, of audience: Audience, with findings: [Finding], in history: FieldHistory) {
        guard roster[reader.link] === reader, !findings.isEmpty || !reader.progress.brokenFields.isEmpty else { return }
        var known: [BrokenField] = reader.brokenFields
        // What has happened before the subscriber's last change breaks nothing that it has relied on.
        for finding in findings where finding.event.time >= reader.record.modified {
            let (names, now): ([TextKey], Timestamp) = (fields(of: reader, in: finding), context.clock.wall)
            BrokenField.note(finding.losses, among: names, of: finding.kind, at: now, terms: reader.terms, in: &known)
        }
        guard Audience(reader) == audience else { return }
        reader.progress.brokenFields = known.filter { $0.lasts(under: reader.terms, in: history) }
        roster.saveLater(reader)
        context.observer?.noteContract(of: reader.link.subscriber, on: reader.link.bus)
    }

    /// The fields that a subscriber reads in events of a kind; none if it does not get such events.
    private func fields(of reader: Reader, in finding: Finding) -> [TextKey] {
        let (attachment, kind): (FeedAttachment, SampledKind) = (reader.record.attachment, finding.kind)
        var known: [(name: String, value: TextKey?)] = [
            ("SystemMetadata.aws:Source", kind.source), ("SystemMetadata.aws:DetailType", kind.detailType),
        ]
        let work: WorkBudget = context.work(about: reader.link.subscriber.account)
        if kind.source != nil { known += [("Data.source", kind.source), ("Data.detail-type", kind.detailType)] }
        do throws(FeedRefusal) {
            var entitlement: Entitlement = try access.entitlement(of: reader)
            guard reader.progress.position != .finished, try entitlement.includes(finding.event) else { return [] }
            guard !attachment.filter.isEmpty else { return attachment.readFields }
            return ReadFields.of(try attachment.filter.pattern(), knowing: known, work: work).map {
                $0 + attachment.readFields
            }
                ?? []
        } catch {
            // One that is refused learns nothing of the events.
            return []
        }
    }
}
