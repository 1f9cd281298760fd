import AWSWire
import BusFeeds
import EventModel
import EventsV2API
import RetainedBuses
import Router
import SansIO

/// Describes the events of a bus of this cell, as far as an asker may have them.
final class BusDescription {
    static let action: String = "busbar:DescribeCatalog"
    private static let maximumTypes: Int = 200
    private static let maximumFields: Int = 10_000
    private static let shownMatches: (count: Int, bytes: Int) = (10, 256 << 10)

    private let access: OwnerAccess
    private let bus: CatalogBus
    private let input: JSONObject
    private var matcher: BusMatcher?
    private var types: [EventType: TypeSummary] = [:]
    private var fieldCount: Int = 0
    private var isPartial: Bool = false
    private var oldest: Timestamp?
    private var matches: [JSONValue] = []
    private var matchedBytes: Int = 0

    /// `input` has the fields of DescribeCatalog, with `from` in milliseconds.
    init(of bus: CatalogBus, _ input: JSONObject, for access: OwnerAccess) {
        (self.bus, self.input, self.access) = (bus, input, access)
    }

    func run(then: @escaping CatalogCalls.Completion) throws(AWSError) {
        try access.requireActive(bus)
        switch bus {
        case .classic(let address): then(.success(try describe(address)))
        case .retained(let arn): try describe(arn, then: then)
        }
    }

    private func describe(_ address: BusAddress) throws(AWSError) -> JSONObject {
        if let text = access.refusal(toSubscribeTo: address, .any) {
            throw AWSError(.accessDenied, "The catalog of a classic bus is for those who may have every event. \(text)")
        }
        try access.require(Self.action, on: bus, needsAllow: false)
        try access.requireExisting(address)
        try access.requireKey(of: bus)
        let clock: SteadyClock = access.context.clock
        let sampled: (kinds: [SampledShapes.Kind], isPartial: Bool) = access.context.shapes.kinds(of: address)
        let summaries: [TypeSummary] = sampled.kinds.filter { isWanted(EventType($0.name)) }.map { TypeSummary($0) }
        var output: JSONObject = bus.json(description: access.router.catalog.state.bus(address)?.description)
        let mark: SteadyClock.Mark = clock.mark
        output["types"] = TypeSummary.json(summaries, now: mark.time, hasSchemas: input["schemas"] == true) {
            $0 + (mark.wall - mark.time)
        }
        output["isPartial"] = .bool(sampled.isPartial)
        return output
    }

    private func describe(_ arn: RetainedBusARN, then: @escaping CatalogCalls.Completion) throws(AWSError) {
        _ = try entitlement(on: arn)
        let description: String = try access.scope.existing(arn).description
        guard let log = access.scope.buses.log(of: arn) else {
            throw AWSError(.serviceUnavailable, "The events of \(arn.name) are not available now.")
        }
        if let pattern = input["pattern"]?.string {
            let filter: FeedFilter = FeedFilter(data: pattern)
            do throws(FeedRefusal) { try filter.validate(work: access.work) } catch { throw .validation(error.message) }
            matcher = BusMatcher(pattern: filter.patternText, of: arn.account)
        }
        let (policy, since): (String?, Int?) = (access.scope.buses.record(arn)?.policy, input["from"]?.integer)
        LogSample.read(log, since: since.map { Timestamp(milliseconds: Int64($0)) }, for: access) { [self] in
            take($0, weight: $1, of: arn, next: $2)
        } completion: { [self] error in
            if let error { return then(.failure(error)) }
            // What was read under a former grant must not leave.
            guard policy.hasSameTexts(as: access.scope.buses.record(arn)?.policy) else {
                return then(.failure(AWSError(.serviceUnavailable, "The policy of the bus has changed. Try again.")))
            }
            do throws(AWSError) { _ = try entitlement(on: arn) } catch { return then(.failure(error)) }
            then(.success(output(description: description)))
        }
    }

    private func entitlement(on arn: RetainedBusARN) throws(AWSError) -> Entitlement {
        let entitlement: Entitlement = try access.entitlement(on: arn)
        try access.require(Self.action, on: bus, needsAllow: false)
        try access.requireKey(of: bus)
        return entitlement
    }

    /// An entitlement holds for one turn, so each piece of a run has its own.
    private func take(
        _ events: [RetainedEvent],
        weight: Double,
        of arn: RetainedBusARN,
        next: @escaping (AWSError?) -> Void
    ) {
        let pieces: [ArraySlice<RetainedEvent>] = stride(from: 0, to: events.count, by: 16).map {
            events[$0...].prefix(16)
        }
        var failure: AWSError?
        access.context.clock.inPieces(pieces[...], for: access.payer, of: 4) { [self] piece in
            guard failure == nil else { return }
            do throws(FeedRefusal) {
                var entitlement: Entitlement = try access.scope.readers.entitlement(of: access.asker.author, on: arn)
                for event in piece {
                    if let shown = try entitlement.view(of: event).event { add(shown, weight: weight) }
                }
            } catch {
                failure = OwnerAccess.error(error)
            }
        } then: {
            next(failure)
        }
    }

    private func add(_ event: RetainedEvent, weight: Double) {
        guard let document = event.document else { return }
        oldest = event.time
        let type: EventType = EventType(document)
        guard isWanted(type) else { return }
        guard types[type] != nil || types.count < Self.maximumTypes else { return isPartial = true }
        var summary: TypeSummary = types.removeValue(forKey: type) ?? TypeSummary(type, lastSeen: event.time)
        defer { types[type] = summary }
        let former: Int = summary.fieldCount
        summary.add(document, at: event.time, weight: weight, room: max(0, Self.maximumFields - fieldCount))
        fieldCount += summary.fieldCount - former
        guard let matcher else { return }
        let counted: (sampled: Int, estimated: Double) = summary.matches ?? (0, 0)
        let isMatch: Bool = matcher.match(Array(document.bytes), work: access.work).matchedRules > 0
        summary.matches = isMatch ? (counted.sampled + 1, counted.estimated + weight) : counted
        guard isMatch, matches.count < Self.shownMatches.count,
            matchedBytes + document.bytes.count <= Self.shownMatches.bytes
        else { return }
        matches.append(.string(String(decoding: document.bytes, as: UTF8.self)))
        matchedBytes += document.bytes.count
    }

    private func isWanted(_ type: EventType) -> Bool {
        let named: JSONObject = type.json
        return ["source", "detailType"].allSatisfy { input[$0] == nil || input[$0] == named[$0] }
    }

    private func output(description: String) -> JSONObject {
        var output: JSONObject = bus.json(description: description)
        let summaries: [TypeSummary] = types.values.map {
            var summary: TypeSummary = $0
            summary.since = oldest ?? summary.since
            return summary
        }
        let now: Timestamp = access.context.clock.wall
        output["types"] = TypeSummary.json(summaries, now: now, hasSchemas: input["schemas"] == true) { $0 }
        output["isPartial"] = .bool(isPartial)
        if matcher != nil { output["events"] = .array(matches) }
        return output
    }
}
