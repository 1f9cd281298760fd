/// Tallies that count no more. They are handed out and released a few at a time, because there may be hundreds of thousands.
public final class TakenTallies {
    private var numbered: SplitDictionary<Tallies.Place, Tally>
    private var named: SplitDictionary<MetricSubject, Tally>
    /// The next tally is the last one.
    private var rest: [Tally]

    init(
        _ all: consuming [Tally],
        numbered: SplitDictionary<Tallies.Place, Tally>,
        named: SplitDictionary<MetricSubject, Tally>
    ) {
        self.numbered = numbered
        self.named = named
        rest = all
        rest.reverse()
    }

    /// Whether all tallies were handed out.
    public var isEmpty: Bool { rest.isEmpty }

    /// Hands out the next tallies, in the order in which they began to count. As long as large indexes are left, a call releases a part
    /// of them instead.
    public func next(atMost count: Int) -> [Tally] {
        var removed = 0
        while removed <= count * 8 {
            let more = numbered.removeSome() + named.removeSome()
            guard more > 0 else { return (0..<min(count, rest.count)).compactMap { _ in rest.popLast() } }
            removed += more
        }
        return []
    }
}
