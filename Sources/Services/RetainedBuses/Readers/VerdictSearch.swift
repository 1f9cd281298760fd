import BusFeeds
import EventModel
import EventPattern
import Router
import SansIO

/// Looks for events from the head of a log backwards, and tells what a subscriber's filter makes of them.
///
/// An event that the subscriber may not see is treated like one that does not exist.
final class VerdictSearch {
    private static let pageBytes: Int = 512 << 10
    /// How far it looks for one event, and for the latest events that do not match.
    private static let bytesForOne: Int = 64 << 20
    private static let bytesForLatest: Int = 1 << 20
    private static let reasonCharacters: Int = 1_024

    private let link: FeedLink
    /// The ID of an event or of its envelope, or a sequence; nil for the latest events that do not match.
    private let wanted: String?
    private let log: BusLog
    private let roster: ReaderRoster
    private let access: ReaderAccess
    private let past: PastReads
    private var scannedBytes: Int = 0
    /// The events that may be worth a verdict, in no order. They are judged at the end, under the policy of that moment.
    private var candidates: [RetainedEvent] = []

    init(
        _ wanted: String?,
        on link: FeedLink,
        in log: BusLog,
        _ roster: ReaderRoster,
        _ access: ReaderAccess,
        _ past: PastReads
    ) {
        (self.wanted, self.link, self.log) = (wanted, link, log)
        (self.roster, self.access, self.past) = (roster, access, past)
    }

    func run(completion: @escaping FeedCompletion<[FeedVerdict]>) {
        let head: UInt64 = log.head.next
        guard let sequence = wanted.flatMap({ UInt64($0) }) else { return search(before: head, count: 16, completion) }
        guard sequence >= log.first, sequence < head else { return completion(.success([])) }
        read(sequence..<sequence + 1, completion) { [self] in judge(completion) }
    }

    private func search(before end: UInt64, count: UInt64, _ completion: @escaping FeedCompletion<[FeedVerdict]>) {
        let isOver: Bool =
            wanted == nil ? scannedBytes >= Self.bytesForLatest : scannedBytes >= Self.bytesForOne || isFound
        guard end > log.first, !isOver else { return judge(completion) }
        let (start, former): (UInt64, Int) = (max(log.first, end - min(end, count)), scannedBytes)
        read(start..<end, completion) { [self] in
            let usual: Int = max(1, (scannedBytes - former) / Int(end - start))
            search(before: start, count: UInt64(max(1, min(2_048, Self.pageBytes / usual))), completion)
        }
    }

    /// The search goes on behind an event that is withheld, so that its duration does not tell that the event exists.
    private var isFound: Bool {
        guard !candidates.isEmpty, case .success(let found) = Result(catching: verdicts) else { return false }
        return !found.isEmpty
    }

    private func read(
        _ sequences: Range<UInt64>,
        _ completion: @escaping FeedCompletion<[FeedVerdict]>,
        then: @escaping () -> Void
    ) {
        let account: AccountID = link.subscriber.account
        past.run(for: account) { [self] release in
            log.read(from: sequences.lowerBound, bytes: Self.pageBytes, for: account) { [self] result in
                release()
                let page: LogPage
                switch result {
                case .failure(let error): return completion(.failure(FeedRefusal(error)))
                case .success(let found): page = found
                }
                for event in page.events where sequences.contains(event.sequence) {
                    scannedBytes += event.stored.count
                    if isCandidate(event) { candidates.append(event) }
                }
                guard page.next < sequences.upperBound, !page.events.isEmpty, scannedBytes < Self.bytesForOne else {
                    return then()
                }
                read(page.next..<sequences.upperBound, completion, then: then)
            }
        }
    }

    private func isCandidate(_ event: RetainedEvent) -> Bool {
        guard let wanted, UInt64(wanted) == nil else { return true }
        guard let document = event.document else { return false }
        // A consumer of `Data` sees only the ID in the envelope.
        return document[.eventID] == wanted
            || document.hasEnvelope
                && EnvelopeMember.id.text(in: event.stored, from: document.data.startIndex) == wanted
    }

    private func judge(_ completion: FeedCompletion<[FeedVerdict]>) { completion(Result(catching: verdicts)) }

    private func verdicts() throws(FeedRefusal) -> [FeedVerdict] {
        let reader: Reader = try roster.attached(link, to: try access.log(of: link.bus))
        var entitlement: Entitlement = try access.entitlement(of: reader)
        if let fault = log.keyFault { throw FeedRefusal(fault) }
        let filter: FeedFilter = reader.filter.filter
        let pattern: Pattern? = filter.isEmpty ? nil : try filter.pattern()
        let ofMetadata: Pattern? = filter.metadata == nil ? nil : try FeedFilter(metadata: filter.metadata).pattern()
        var wider: Entitlement? = ofMetadata == nil ? nil : access.entitlementWithoutMetadata(of: reader)
        let work: WorkBudget = access.context.work(about: link.subscriber.account)
        var found: [FeedVerdict] = []
        for event in candidates.sorted(by: { $0.sequence > $1.sequence }) {
            guard found.count < FeedVerdict.maximumCount, !work.isExhausted else { break }
            guard var shown = try entitlement.view(of: event).event else { continue }
            var verdict: FeedVerdict = FeedVerdict(shown)
            if let ofMetadata, !Self.reasons(of: ofMetadata, against: shown, work: work).isEmpty {
                guard let allowed = try wider?.view(of: event).event else { continue }
                (shown, verdict.lacksMetadata) = (allowed, true)
            }
            if filter.data != nil, !PageFilling.hasJSON(shown) {
                verdict.reasons = ["Data is not JSON, and the filter has a pattern for it"]
            } else if let pattern {
                verdict.reasons = Self.reasons(of: pattern, against: shown, work: work)
            }
            if wanted != nil || !verdict.reasons.isEmpty { found.append(verdict) }
        }
        return found
    }

    /// Empty for a match.
    private static func reasons(of pattern: Pattern, against event: RetainedEvent, work: WorkBudget) -> [String] {
        let explained: Result<PatternExplanation?, any Error> = Result {
            try pattern.explain(Array(event.document?.bytes ?? []), branches: FeedVerdict.maximumCount, work: work)
        }
        let undecided: [String] = ["the filter takes too many comparisons to explain"]
        guard case .success(let explanation?) = explained else { return undecided }
        guard !explanation.matches else { return [] }
        var reasons: [String] = []
        for case let failure? in explanation.branches.map(\.failure) {
            let text: String = CombiningMarks.limited(
                String(failure.description.unicodeScalars.prefix(reasonCharacters))
            )
            if !reasons.contains(text) { reasons.append(text) }
        }
        return reasons.isEmpty ? undecided : reasons
    }
}
