import AccessPolicy
import BusFeeds
import EventModel
import EventShapes
import Router
import SansIO

/// Samples the logs of buses, and notes for each subscriber the fields that it reads and that events have lost.
///
/// It reads a log a moment after its events, so publishing pays nothing. Subscribers with limited grants have samples of their
/// own, which contain only what they may see. The patterns of grants are compared with whole events, and only the owner is told.
final class ContractWatch {
    /// The subscribers that see the same of each event.
    private struct Audience: Hashable {
        var limits: [EventLimit] = []
        /// Set if the limits can differ between authors for single events.
        var author: TextKey?

        /// Those who see whole events.
        init() {}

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

    /// What one read of the log has shown.
    private struct Round {
        var findings: [Finding] = []
        var events: ArraySlice<SampledEvent> = []
    }

    private static let delay: Duration = .seconds(2)
    /// So many of the newest events can be sampled at once, also after a restart, and then `samplesPerSecond`.
    private static let burst: UInt64 = 1_024
    private static let samplesPerSecond: UInt64 = 32
    private static let bytesPerRound: Int = 512 << 10
    /// How many events the subscribers of one audience are tried on in a round, together.
    private static let trialsPerRound: Int = 2_048

    private let roster: ReaderRoster
    private let access: ReaderAccess
    private var buses: [RetainedBusARN: Bus] = [:]

    init(_ roster: ReaderRoster, access: ReaderAccess) { (self.roster, self.access) = (roster, access) }

    private var context: RouterContext { access.context }
    private var now: Timestamp { context.clock.wall }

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
            guard let reader = roster.reader(at: key), !reader.isRevoked else { return }
            if reader.limits == nil, reader.progress.withdrawn == nil { _ = access.refusal(of: reader) }
            guard let limits = reader.limits else { return }
            var own: [Audience] = reader.readsFields ? [Audience(reader)] : []
            if limits.contains(where: { $0.events != nil }) { own.append(Audience()) }
            for audience in own {
                let place: Int = places[audience] ?? audiences.count
                if place == audiences.count { audiences.append((audience, [])) }
                places[audience] = place
                audiences[place].readers.append(reader)
            }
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
            var round: Round = add(events, to: sampling, for: audience, as: readers[0])
            let tried: Int =
                round.findings.isEmpty
                ? readers.count(where: { !$0.suspected.own.isEmpty || !$0.suspected.ofGrant.isEmpty }) : readers.count
            round.events = round.events.suffix(max(1, Self.trialsPerRound / max(1, tried)))
            context.clock.inPieces(readers[...], for: .account(log.bus.account), of: tried == 0 ? 1_024 : 8) {
                [self, round] reader in
                guard roster[reader.link] === reader, reader.limits != nil else { return }
                if Audience(reader) == audience {
                    update(reader, with: round, in: sampling.history)
                } else if audience == Audience() {
                    updateGrant(of: reader, with: round, in: sampling.history)
                }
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
        -> Round
    {
        var round: Round = Round()
        do throws(FeedRefusal) {
            var grant: Entitlement? = audience.limits.isEmpty ? nil : try access.limits(of: reader)
            guard grant?.limits ?? [] == audience.limits else { return round }
            for event in events {
                guard let shown = (try grant?.view(of: event) ?? .shown(event)).event, let document = shown.document,
                    let kind = SampledKind(source: document[.source], detailType: document[.detailType]),
                    document.data.first != UInt8(ascii: "\""),
                    let sample = FieldSample(shown.stored, from: document.bytes.startIndex)
                else { continue }
                let losses: [FieldLoss] = sampling.history.add(sample, of: kind).losses
                round.events.append(SampledEvent(kind: kind, fields: sample, bytes: document.bytes))
                if !losses.isEmpty { round.findings.append(Finding(losses: losses, kind: kind, event: event)) }
            }
        } catch {
            // The policy cannot be asked now, and later events will do as samples.
        }
        return round
    }

    private func update(_ reader: Reader, with round: Round, in history: FieldHistory) {
        var suspected: [BrokenField] = reader.suspected.own
        guard !round.findings.isEmpty || !suspected.isEmpty || !reader.progress.brokenFields.isEmpty else { return }
        let (attachment, terms): (FeedAttachment, UInt32) = (reader.record.attachment, reader.terms)
        var broken: [BrokenField] = reader.brokenFields.filter { $0.lasts(under: terms, in: history) }
        if !round.findings.isEmpty || !suspected.isEmpty {
            let work: WorkBudget = context.work(about: reader.link.subscriber.account)
            let reliance: Reliance = Reliance(
                pattern: filterText(of: reader),
                choices: attachment.readFields,
                work: work
            )
            let limits: [EventLimit]? = reader.limits
            for finding in findings(of: reader, in: round) {
                let names: [TextKey] = fields(of: reliance, in: finding.kind, work: work) ?? []
                BrokenField.note(finding.losses, among: names, of: finding.kind, at: now, terms: terms, in: &suspected)
            }
            guard reader.limits == limits else { return }
            suspected.removeAll { !$0.lasts(under: terms, in: history) }
            reliance.confirm(&suspected, as: &broken, by: round.events, at: now, work: work)
        }
        (reader.suspected.own, reader.progress.brokenFields) = (suspected, broken)
        noteChange(of: reader)
    }

    private func updateGrant(of reader: Reader, with round: Round, in history: FieldHistory) {
        guard !round.findings.isEmpty || !reader.suspected.ofGrant.isEmpty || !reader.progress.grantFields.isEmpty,
            let terms = reader.grantTerms
        else { return }
        let work: WorkBudget = context.work(about: reader.link.subscriber.account)
        var broken: [BrokenField] = reader.grantFields.filter { $0.lasts(under: terms, in: history) }
        var open: [BrokenField] = []
        let wanted: [Finding] = findings(of: reader, in: round).filter {
            fields(of: Reliance(pattern: filterText(of: reader), work: work), in: $0.kind, work: work) != nil
        }
        for text in (reader.limits ?? []).compactMap(\.patternText) {
            let reliance: Reliance = Reliance(pattern: text, work: work)
            let read: [TextKey] = reliance.pattern.map { ReadFields.of($0) } ?? []
            var suspected: [BrokenField] = reader.suspected.ofGrant.filter { read.contains($0.name) }
            for finding in wanted {
                let names: [TextKey] = fields(of: reliance, in: finding.kind, work: work) ?? []
                BrokenField.note(finding.losses, among: names, of: finding.kind, at: now, terms: terms, in: &suspected)
            }
            suspected.removeAll { !$0.lasts(under: terms, in: history) }
            reliance.confirm(&suspected, as: &broken, by: round.events, at: now, work: work)
            for field in suspected where !open.contains(where: { $0.name == field.name && $0.kind == field.kind }) {
                open.append(field)
            }
        }
        for index in broken.indices { broken[index].isOfGrant = true }
        (reader.suspected.ofGrant, reader.progress.grantFields) = (open, broken)
        noteChange(of: reader)
    }

    private func noteChange(of reader: Reader) {
        roster.saveLater(reader)
        context.observer?.noteContract(of: reader.link.subscriber, on: reader.link.bus)
    }

    private func filterText(of reader: Reader) -> String? {
        reader.record.attachment.filter.isEmpty ? nil : reader.filter.key.text
    }

    /// Those about kinds that a subscriber may have. What has happened before its last change breaks nothing that it has relied on.
    private func findings(of reader: Reader, in round: Round) -> [Finding] {
        guard !round.findings.isEmpty, reader.progress.position != .finished else { return [] }
        do throws(FeedRefusal) {
            var entitlement: Entitlement = try access.entitlement(of: reader)
            var found: [Finding] = []
            for finding in round.findings where finding.event.time >= reader.record.modified {
                if try entitlement.includes(finding.event) { found.append(finding) }
            }
            return found
        } catch {
            // One that is refused learns nothing of the events.
            return []
        }
    }

    /// The fields that are read in events of a kind; nil if the pattern matches no such event.
    private func fields(of reliance: Reliance, in kind: SampledKind, work: WorkBudget) -> [TextKey]? {
        let named: [TextKey] = Array(reliance.choices.joined())
        guard let pattern = reliance.pattern else { return named }
        var known: [(name: String, value: TextKey?)] = [
            ("SystemMetadata.aws:Source", kind.source), ("SystemMetadata.aws:DetailType", kind.detailType),
        ]
        if kind.source != nil { known += [("Data.source", kind.source), ("Data.detail-type", kind.detailType)] }
        return ReadFields.of(pattern, knowing: known, work: work).map { $0 + named }
    }
}
