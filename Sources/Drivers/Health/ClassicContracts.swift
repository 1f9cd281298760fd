import EventModel
import EventShapes
import EventTransform
import Router
import RuleCatalog
import SansIO

/// Samples the classic buses that have subscriptions, and notes in their health records the fields that they have lost.
final class ClassicContracts {
    /// How many events of one kind may be sampled now.
    private final class Allowance {
        var credit: Int = ClassicContracts.burst
        var renewed: Timestamp

        init(at now: Timestamp) { renewed = now }
    }

    private final class Bus {
        let address: BusAddress
        var history: FieldHistory = FieldHistory()
        /// By the fingerprint of source and detail type.
        var allowances: [UInt64: Allowance] = [:]
        /// For the kinds beyond those that have their own.
        let rest: Allowance
        /// By rule: the lost fields that it reads, until an event shows whether it misses them.
        var suspected: [TextKey: [BrokenField]] = [:]

        init(_ address: BusAddress, at now: Timestamp) { (self.address, rest) = (address, Allowance(at: now)) }
    }

    /// A kind can have this many samples at once, and then one each second. A large event counts as several.
    private static let burst: Int = 256
    private static let bytesPerCredit: Int = 8 << 10
    private static let sweepInterval: Duration = .seconds(3_600)

    private unowned let monitor: HealthMonitor
    private var buses: [BusAddress: Bus] = [:]
    private var latest: Bus?
    private var isSweepDue: Bool = false

    init(_ monitor: HealthMonitor) { self.monitor = monitor }

    /// Is called for every event of such a bus, with its steady time.
    func note(_ event: ArrivingEvent, on address: BusAddress, at now: Timestamp) {
        if latest?.address != address { latest = buses[address] ?? add(address, at: now) }
        guard let bus = latest else { return }
        var (key, found): (UInt64, Int) = (0, 0)
        EnvelopeMember.visitTexts(of: event.bytes, from: event.start) { member, value in
            guard member == .source || member == .detailType else { return true }
            key ^= Fingerprint.of(event.bytes[value.range], after: UInt64(member.rawValue))
            found += 1
            return found < 2
        }
        let allowance: Allowance = bus.allowances[key] ?? add(key, to: bus, at: now)
        let seconds: Int64 = (now.milliseconds - allowance.renewed.milliseconds) / 1_000
        if seconds > 0 {
            (allowance.credit, allowance.renewed) = (min(Self.burst, allowance.credit + Int(seconds)), now)
        }
        guard allowance.credit > 0 else { return }
        allowance.credit -= 1 + event.bytes.count / Self.bytesPerCredit
        sample(event, on: bus)
    }

    /// Those of the broken fields of a rule's target that have not returned, unless the rule has changed.
    func lasting(_ fields: [BrokenField], of name: TargetName) -> [BrokenField] {
        guard !fields.isEmpty, let place = BusAddress.rule(arn: name.rule), name.definition(in: monitor.state) != nil,
            let pattern = monitor.state.rule(place.rule, on: place.bus)?.pattern
        else { return [] }
        return fields.filter { $0.lasts(under: Self.terms(of: pattern), in: buses[place.bus]?.history) }
    }

    private static func terms(of pattern: String) -> UInt32 { UInt32(truncatingIfNeeded: Fingerprint.of(pattern.utf8)) }

    private func add(_ key: UInt64, to bus: Bus, at now: Timestamp) -> Allowance {
        guard bus.allowances.count < FieldHistory.maximumKinds else { return bus.rest }
        let allowance: Allowance = Allowance(at: now)
        bus.allowances[key] = allowance
        return allowance
    }

    private func add(_ address: BusAddress, at now: Timestamp) -> Bus {
        let bus: Bus = Bus(address, at: now)
        buses[address] = bus
        scheduleSweep()
        return bus
    }

    private func subscribedRules(on bus: BusAddress) -> Set<String> {
        monitor.context.catalog.matcher(bus)?.subscribedRules ?? []
    }

    /// Forgets the buses without subscriptions, and the allowances of kinds that have gone.
    private func scheduleSweep() {
        guard !isSweepDue, !buses.isEmpty else { return }
        isSweepDue = true
        _ = monitor.context.clock.schedule(after: Self.sweepInterval, for: .node) { [weak monitor] in
            guard let contracts = monitor?.contracts else { return }
            contracts.buses = contracts.buses.filter { !contracts.subscribedRules(on: $0.key).isEmpty }
            for bus in contracts.buses.values { bus.allowances = [:] }
            (contracts.latest, contracts.isSweepDue) = (nil, false)
            contracts.scheduleSweep()
        }
    }

    @inline(never)
    private func sample(_ event: ArrivingEvent, on bus: Bus) {
        // A replay shows what the publisher sent earlier.
        guard
            let fields = JSONFields(["source", "detail-type", "replay-name"], in: Array(event.bytes[event.start...])),
            !fields.has("replay-name"),
            let kind = SampledKind(source: fields.string("source"), detailType: fields.string("detail-type")),
            let sample = FieldSample(event.bytes, from: event.start)
        else { return }
        let change: FieldHistory.Change = bus.history.add(sample, of: kind)
        if change.hasGain { monitor.review(bus.address.account, within: HealthPace.unsettled) }
        let suspects: [String] = bus.suspected.filter { $0.value.contains { $0.kind == kind } }.map(\.key.text)
        let names: [String] = change.losses.isEmpty ? suspects.sorted() : subscribedRules(on: bus.address).sorted()
        guard !names.isEmpty else { return }
        let sampled: SampledEvent = SampledEvent(kind: kind, fields: sample, bytes: event.bytes[event.start...])
        let (clock, account): (SteadyClock, AccountID) = (monitor.context.clock, bus.address.account)
        clock.yield(for: .account(account), as: "health") { [weak monitor] in
            clock.inPieces(names[...], for: .account(account), of: 8) {
                monitor?.contracts.note(change.losses, in: sampled, forRule: $0, on: bus)
            } then: {
            }
        }
    }

    private func note(_ losses: [FieldLoss], in event: SampledEvent, forRule name: String, on bus: Bus) {
        let (address, kind): (BusAddress, SampledKind) = (bus.address, event.kind)
        var suspected: [BrokenField] = bus.suspected.removeValue(forKey: TextKey(name)) ?? []
        guard let rule = monitor.state.rule(name, on: address), let text = rule.pattern, rule.state != .disabled else {
            return
        }
        let (work, terms): (WorkBudget, UInt32) = (monitor.context.work(of: address.account), Self.terms(of: text))
        let reliance: Reliance = Reliance(pattern: text, work: work)
        let known: [(name: String, value: TextKey?)] = [("source", kind.source), ("detail-type", kind.detailType)]
        if !losses.isEmpty, let pattern = reliance.pattern,
            let read = ReadFields.of(pattern, knowing: known, work: work)
        {
            BrokenField.note(losses, among: read, of: kind, at: monitor.now, terms: terms, in: &suspected)
        }
        suspected.removeAll { !$0.lasts(under: terms, in: bus.history) }
        var found: [BrokenField] = []
        reliance.confirm(&suspected, as: &found, by: [event], at: monitor.now, work: work)
        if !suspected.isEmpty { bus.suspected[TextKey(name)] = suspected }
        guard !found.isEmpty else { return }
        for target in rule.targets where monitor.state.subscription(of: target, rule: name, on: address) != nil {
            guard mayLeave(kind, through: address.ruleARN(name), of: address.account, to: target),
                let revision = monitor.state.revision(target.key),
                let entry = monitor.entry(TargetName(revision), target: target.arn)
            else { continue }
            let former: [BrokenField] = lasting(entry.condition.brokenFields, of: entry.name)
            let new: [BrokenField] = found.filter { field in
                !former.contains { $0.name == field.name && $0.kind == kind }
            }
            entry.condition.brokenFields = Array((former + new).prefix(BrokenField.maximumCount))
            monitor.review(address.account, within: HealthPace.soon)
        }
    }

    /// A subscriber learns nothing of the events that a guardrail keeps from it.
    private func mayLeave(_ kind: SampledKind, through rule: String, of owner: AccountID, to target: Target) -> Bool {
        guard let destination = BusAddress(arn: target.arn) else { return true }
        let hop: BusHop = BusHop(rule: rule, of: owner, to: destination)
            .carrying(sources: [kind.source?.text ?? ""], detailTypes: [kind.detailType?.text ?? ""])
        return hop.refusalToLeave(in: monitor.context, work: monitor.context.work(of: owner)) == nil
    }
}
