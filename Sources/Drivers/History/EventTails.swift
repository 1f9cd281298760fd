import Arrivals
import EventModel
import EventPattern
import RuleCatalog
import SansIO

/// An accepted event that somebody watches.
package struct WatchedEvent {
    package var bus: BusAddress
    var bytes: [UInt8]
    /// The offset of the envelope in the bytes.
    var start: Int

    package init(_ event: ArrivingEvent, on bus: BusAddress) {
        self.bus = bus
        bytes = event.bytes
        start = event.start
    }
}

/// Lets people watch the events of buses as they are accepted.
///
/// A **tail** keeps the events that its watcher has not asked for yet, up to a limit, and counts the others. So a slow watcher
/// loses events, and never slows a bus. A tail that nobody asks any more ends by itself.
public final class EventTails {
    /// Events for a watcher.
    public struct Page: Sendable, Equatable {
        /// The envelopes, oldest first.
        public var events: [ArraySlice<UInt8>] = []
        /// Events that came behind these and were not kept.
        public var lost = 0
    }

    /// Why a tail cannot begin.
    public enum Fault: Error, Sendable, Equatable {
        /// The pattern is not valid.
        case pattern(String)
        /// As many as this node allows are there.
        case tooMany(Int)

        /// The text for a person.
        public var text: String {
            switch self {
            case .pattern(let text): text
            case .tooMany(let most): "\(most) others watch already, and this node allows no more."
            }
        }
    }

    private final class Tail {
        let bus: BusAddress
        let pattern: String?
        let matcher: BusMatcher?
        var events: [ArraySlice<UInt8>] = []
        var bytes = 0
        var lost = 0
        /// The watcher's question, while there is nothing to answer.
        var answer: ((Page) -> Void)?
        /// Answers the question, or ends the tail if nobody asks again.
        var timer: TimerToken?
        /// Whether events have come since the question.
        var isDue = false
        var isBusy: Bool = false

        init(_ bus: BusAddress, _ pattern: String?) {
            self.bus = bus
            self.pattern = pattern
            matcher = pattern.map { BusMatcher(pattern: $0, of: bus.account) }
        }
    }

    private let clock: any ClockPort
    private var tails: [UInt64: Tail] = [:]
    private var byBus: [BusAddress: [UInt64]] = [:]
    /// The most tails of a node, and of the buses of one account.
    private static let (most, mostOfAccount) = (64, 16)
    /// What a tail keeps.
    private static let (keptEvents, keptBytes) = (2_000, 1 << 20)
    /// What one answer has. Whoever leaves members out reads all of it on the shard.
    private static let (pageEvents, pageBytes) = (100, 128 << 10)
    /// How long events gather, so that a busy bus needs few answers.
    private static let gathering = Duration.milliseconds(100)
    /// How long a tail waits for the next question.
    private static let patience = Duration.seconds(15)

    package init(_ clock: any ClockPort) { self.clock = clock }

    package func isWatching(_ bus: BusAddress) -> Bool { !byBus.isEmpty && byBus[bus] != nil }

    /// Begins a tail of a bus, which a random number names. A pattern chooses events.
    package func begin(_ id: UInt64, on bus: BusAddress, pattern: String?, work: WorkBudget) throws(Fault) {
        if let pattern {
            let parsed: Pattern
            do throws(PatternError) { parsed = try Pattern.parse(pattern, mode: .new, work: work) } catch {
                throw .pattern(error.message)
            }
            if let refusal = PatternExpansion(parsed).refusal { throw .pattern(refusal) }
        }
        guard tails.count < Self.most else { throw .tooMany(Self.most) }
        let own = tails.values.count { $0.bus.account == bus.account }
        guard own < Self.mostOfAccount else { throw .tooMany(Self.mostOfAccount) }
        let tail = Tail(bus, pattern)
        tails[id] = tail
        byBus[bus, default: []].append(id)
        rest(tail, id)
    }

    /// The bus of a tail; nil when there is no such tail.
    public func bus(of id: UInt64) -> BusAddress? { tails[id]?.bus }

    /// The pattern of a tail; nil for all events.
    public func pattern(of id: UInt64) -> String? { tails[id]?.pattern }

    /// Asks a tail for events: answers at once if there are some, else when some have come, or without any after `wait`. A tail
    /// answers one question at a time.
    public func next(_ id: UInt64, wait: Duration, completion: @escaping (Page) -> Void) {
        guard let tail = tails[id] else { return completion(Page()) }
        if tail.answer != nil { reply(tail, id) }
        if let timer = tail.timer { clock.cancel(timer) }
        tail.answer = completion
        tail.isDue = false
        guard tail.events.isEmpty, tail.lost == 0, wait > .zero else { return reply(tail, id) }
        tail.timer = clock.schedule(after: wait, for: .account(tail.bus.account)) { [weak self] in self?.reply(tail, id)
        }
    }

    /// Answers the question that waits, if there is one.
    package func endWait(_ id: UInt64) {
        if let tail = tails[id] { reply(tail, id) }
    }

    /// While the last page of a tail is still being prepared, further questions get no events. That bounds their memory.
    ///
    /// The watcher cannot ask again before it has that page, so the tail does not end meanwhile.
    package func setBusy(_ isBusy: Bool, _ id: UInt64) {
        guard let tail = tails[id] else { return }
        tail.isBusy = isBusy
        if tail.answer == nil { rest(tail, id) }
    }

    /// Starts the wait for the next question again, for a watcher whose own cell is still preparing the last page.
    package func prolong(_ id: UInt64) {
        if let tail = tails[id], tail.answer == nil { rest(tail, id) }
    }

    /// Ends a tail. A question that waits gets no answer.
    public func end(_ id: UInt64) {
        guard let tail = tails.removeValue(forKey: id) else { return }
        if let timer = tail.timer { clock.cancel(timer) }
        tail.answer = nil
        byBus[tail.bus]?.removeAll { $0 == id }
        if byBus[tail.bus]?.isEmpty == true { byBus[tail.bus] = nil }
    }

    package func show(_ event: WatchedEvent, work: WorkBudget) {
        for id in byBus[event.bus] ?? [] {
            guard let tail = tails[id] else { continue }
            let outcome = tail.matcher?.match(event.bytes, from: event.start, work: work)
            let isUndecided = outcome?.isReadable == false
            if outcome?.matchedRules == 0, !isUndecided { continue }
            let envelope = CloudEventField.removed(from: event.bytes[event.start...])
            // Once one is lost, the following ones are too until the next answer, so that its number has a place.
            if isUndecided || tail.lost > 0 || tail.events.count >= Self.keptEvents
                || tail.bytes + envelope.count > Self.keptBytes
            {
                tail.lost += 1
            } else {
                tail.events.append(envelope)
                tail.bytes += envelope.count
            }
            guard tail.answer != nil, !tail.isDue else { continue }
            tail.isDue = true
            if let timer = tail.timer { clock.cancel(timer) }
            tail.timer = clock.schedule(after: Self.gathering, for: .account(tail.bus.account)) { [weak self] in
                self?.reply(tail, id)
            }
        }
    }

    private func reply(_ tail: Tail, _ id: UInt64) {
        guard let answer = tail.answer else { return }
        tail.answer = nil
        var page = Page()
        var bytes = 0
        let count = tail.events.prefix(tail.isBusy ? 0 : Self.pageEvents).prefix { event in
            defer { bytes += event.count }
            return bytes < Self.pageBytes
        }.count
        page.events = Array(tail.events.prefix(count))
        tail.bytes -= page.events.reduce(0) { $0 + $1.count }
        tail.events.removeFirst(count)
        if tail.events.isEmpty { (page.lost, tail.lost) = (tail.lost, 0) }
        rest(tail, id)
        answer(page)
    }

    /// Ends the tail after a while, unless its watcher asks again.
    private func rest(_ tail: Tail, _ id: UInt64) {
        if let timer = tail.timer { clock.cancel(timer) }
        tail.timer = nil
        guard !tail.isBusy else { return }
        tail.timer = clock.schedule(after: Self.patience, for: .account(tail.bus.account)) { [weak self] in
            self?.end(id)
        }
    }
}
