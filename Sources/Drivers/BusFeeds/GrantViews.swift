import AccessPolicy
import Authorization
import EventModel
import EventPattern
import RetainedModel
import RuleCatalog
import SansIO

/// What a subscriber gets of an event.
package enum EventView: Equatable {
    case shown(RetainedEvent)
    case withheld
    /// It would take too much work to find out, so the subscriber gets nothing.
    case undecided

    package var event: RetainedEvent? { if case .shown(let event) = self { event } else { nil } }
}

/// Applies the limits in the policies of buses to events. Subscribers with the same limits share the work and the bytes.
package final class GrantViews {
    /// Limits that are prepared for events.
    final class Grant {
        fileprivate let number: UInt64
        fileprivate let parts: [Part]
        fileprivate let bytes: Int

        fileprivate init(_ limits: [EventLimit], number: UInt64) {
            (self.number, parts) = (number, limits.map(Part.init))
            bytes = parts.reduce(0) { $0 + $1.bytes }
        }
    }

    fileprivate struct Part {
        /// Nil for all events.
        var events: (matcher: RuleMatcher, isNegated: Bool)?
        /// Nil for whole events.
        var cut: FieldCut?
        var bytes: Int = 1 << 10

        /// A limit that cannot be read withholds every event.
        init(_ limit: EventLimit) {
            guard
                case .success(let patterns) = Result(catching: { try limit.patterns(mode: .stored, work: .unlimited) })
            else { return }
            var matcher: RuleMatcher = RuleMatcher()
            for (index, found) in patterns.enumerated() {
                matcher.add(UInt32(index), found.pattern)
                bytes += found.bytes
            }
            events = limit.events.map { (matcher, $0.isNegated) }
            cut = limit.fields.map(FieldCut.init)
            bytes += limit.fields.map { (64 << 10) + 256 * $0.count } ?? 0
        }
    }

    private struct Key: Hashable {
        let grant: UInt64
        let sequence: UInt64
        let time: Int64
    }

    private let scratch: SharedMatchScratch = SharedMatchScratch()
    private var grants: GenerationCache<[EventLimit], Grant> = GenerationCache(limit: 32 << 20)
    private var views: GenerationCache<Key, (source: RetainedEvent, view: EventView)> = GenerationCache(limit: 2 << 20)
    private var lastNumber: UInt64 = 0

    package init() {}

    func grant(of limits: [EventLimit], work: WorkBudget) -> Grant {
        if let known = grants.find(limits, cost: \.bytes) { return known }
        lastNumber += 1
        let grant: Grant = Grant(limits, number: lastNumber)
        work.charge(grant.bytes)
        grants.insert(limits, grant, cost: grant.bytes)
        return grant
    }

    func view(of event: RetainedEvent, under grant: Grant, work: WorkBudget) -> EventView {
        guard !grant.parts.isEmpty else { return .shown(event) }
        let key: Key = Key(grant: grant.number, sequence: event.sequence, time: event.time.milliseconds)
        let cost: Int = 2 * event.stored.count
        if let known = views.find(key, cost: cost), known.source == event { return known.view }
        let view: EventView = apply(grant, to: event, work: work)
        views.insert(key, (event, view), cost: cost)
        return view
    }

    /// The owner's patterns see the whole event, whatever is hidden.
    private func apply(_ grant: Grant, to event: RetainedEvent, work: WorkBudget) -> EventView {
        var cuts: [FieldCut] = []
        for part in grant.parts {
            if let (matcher, isNegated) = part.events {
                guard let isMatch = matches(event, matcher, work: work) else { return .undecided }
                guard isMatch != isNegated else { continue }
            }
            guard let cut = part.cut else { return .withheld }
            cuts.append(cut)
        }
        return cuts.reduce(.shown(event)) { view, cut in view.event.map { cut.view(of: $0, work: work) } ?? view }
    }

    private func matches(_ event: RetainedEvent, _ matcher: RuleMatcher, work: WorkBudget) -> Bool? {
        guard let data = event.document?.data.drop(while: { $0 <= UInt8(ascii: " ") }) else { return nil }
        guard data.first == UInt8(ascii: "{") else { return false }
        let budget: WorkBudget = work.successor()
        defer { work.charge(budget.spent + data.count) }
        let found: [UInt32]? = budget.matching(eventBytes: data.count) {
            scratch.matching(Array(data), from: 0, matcher, work: $0)
        }
        return found.map { !$0.isEmpty }
    }
}

extension EventLimit {
    /// Its patterns as one over a ``RetainedDocument``; nil if it has none.
    package var patternText: String? {
        let texts: [String] = (events?.patterns ?? []).map { String(decoding: $0, as: UTF8.self) }
        guard let first = texts.first else { return nil }
        return FeedFilter(data: texts.count == 1 ? first : "{\"$or\":[\(texts.joined(separator: ","))]}").patternText
    }

    /// Throws a refusal with the code `invalid` unless the limit can be applied.
    package func validate(work: WorkBudget) throws(FeedRefusal) {
        guard try patterns(mode: .new, work: work).reduce(0, { $0 + $1.bytes }) > FeedFilter.maximumFootprint else {
            return
        }
        throw FeedRefusal(.invalid, "with $or expanded, its patterns are too large")
    }

    /// Its patterns, with the memory of their compiled forms.
    fileprivate func patterns(mode: Pattern.Mode, work: WorkBudget) throws(FeedRefusal) -> [(
        pattern: Pattern, bytes: Int
    )] {
        if let fault { throw FeedRefusal(.invalid, fault) }
        return try (events?.patterns ?? []).map { bytes throws(FeedRefusal) in
            let text: String = String(decoding: bytes, as: UTF8.self)
            do throws(PatternError) {
                let pattern: Pattern = try Pattern.parse(text, mode: mode, work: work)
                return (pattern, PatternExpansion.footprint(of: pattern, text: text))
            } catch {
                throw FeedRefusal(.invalid, "its event pattern is not valid: \(error.message)")
            }
        }
    }
}
