import SansIO
import Synchronization

/// Shared working memory for callers that cannot keep their own.
///
/// No thread waits for it: if it is in use, a thread allocates its own memory for this event.
public final class SharedMatchScratch: Sendable {
    private let scratch = Mutex(MatchScratch())

    /// Creates working memory.
    public init() {}

    /// The numbers of the rules that an event matches, ascending.
    ///
    /// - Parameters:
    ///   - bytes: contains the event's JSON text, which ``JSONReader`` accepts, from `start` to the end.
    ///   - start: the offset of the text.
    ///   - matcher: the rules.
    /// - Returns: the numbers of the rules; nil if the scan detects that the text is not a JSON object.
    public func matching(_ bytes: [UInt8], from start: Int = 0, _ matcher: RuleMatcher) -> [UInt32]? {
        matching(bytes, from: start, matcher, work: nil)
    }

    /// The same, and writes an excerpt of the event with what the rules read.
    public func matching(
        _ bytes: [UInt8],
        from start: Int,
        _ matcher: RuleMatcher,
        excerpt: inout EventExcerpt
    ) -> [UInt32]? {
        matching(bytes, from: start, matcher, excerpt: &excerpt, work: nil)
    }

    /// Matches within a budget, which replaces ``RuleMatcher/limitsWork``. The result is also nil if it runs out.
    package func matching(_ bytes: [UInt8], from start: Int, _ matcher: RuleMatcher, work: WorkBudget?) -> [UInt32]? {
        withScratch { Self.matching(bytes, start, matcher, &$0, work) }
    }

    package func matching(
        _ bytes: [UInt8],
        from start: Int,
        _ matcher: RuleMatcher,
        excerpt: inout EventExcerpt,
        work: WorkBudget?
    ) -> [UInt32]? {
        withScratch { Self.matching(bytes, start, matcher, &$0, &excerpt, work) }
    }

    private func withScratch(_ body: (inout MatchScratch) -> [UInt32]?) -> [UInt32]? {
        if let rules = scratch.withLockIfAvailable({ body(&$0) }) { return rules }
        var own = MatchScratch()
        return body(&own)
    }

    private static func matching(
        _ bytes: [UInt8],
        _ start: Int,
        _ matcher: RuleMatcher,
        _ scratch: inout MatchScratch,
        _ excerpt: inout EventExcerpt,
        _ work: WorkBudget?
    ) -> [UInt32]? {
        let isReadable = bytes.withUnsafeBufferPointer { text in
            let event = UnsafeBufferPointer(rebasing: text[start...])
            scratch.wantsExcerpt = true
            scratch.cuts.count = 0
            defer { scratch.wantsExcerpt = false }
            guard matcher.match(event, scratch: &scratch, work: work) else { return false }
            excerpt.write(event, without: UnsafeBufferPointer(start: scratch.cuts.base, count: scratch.cuts.count))
            return true
        }
        return isReadable ? Array(scratch.matches) : nil
    }

    private static func matching(
        _ bytes: [UInt8],
        _ start: Int,
        _ matcher: RuleMatcher,
        _ scratch: inout MatchScratch,
        _ work: WorkBudget?
    ) -> [UInt32]? {
        let isReadable = bytes.withUnsafeBufferPointer { text in
            matcher.match(UnsafeBufferPointer(rebasing: text[start...]), scratch: &scratch, work: work)
        }
        return isReadable ? Array(scratch.matches) : nil
    }
}
