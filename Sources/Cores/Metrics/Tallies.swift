/// The tallies that have counted something since the figures were last taken.
///
/// Whoever counts finds its tally by a number, and describes the subject only if there is no tally yet. Belongs to one shard.
public final class Tallies {
    /// What a tally is found by.
    public enum Place: Hashable {
        /// A target, by the key of its revision.
        case target(UInt64)
        /// A queue, by its number in the store.
        case queue(UInt64)
        /// The mark of a rule, which ``Tallies`` keeps as long as the tally.
        case rule(ObjectIdentifier)
    }

    private var numbered = SplitDictionary<Place, Tally>()
    private var named = SplitDictionary<MetricSubject, Tally>()
    /// All tallies, in the order in which they began to count.
    private var all: [Tally] = []
    private var marks: [AnyObject] = []

    /// Creates an empty collection.
    public init() {}

    /// The tally of a place.
    public func tally(_ place: Place, _ subject: () -> MetricSubject) -> Tally {
        if let tally = numbered[place] { return tally }
        let tally = Tally(subject())
        numbered.insert(tally, for: place)
        all.append(tally)
        return tally
    }

    /// The tally of a rule that has a mark of its own.
    public func tally(of mark: AnyObject, _ subject: () -> MetricSubject) -> Tally {
        tally(.rule(ObjectIdentifier(mark))) {
            marks.append(mark)
            return subject()
        }
    }

    /// The tally of a subject without a number.
    public func tally(_ subject: MetricSubject) -> Tally {
        if let tally = named[subject] { return tally }
        let tally = Tally(subject)
        named.insert(tally, for: subject)
        all.append(tally)
        return tally
    }

    /// Takes all tallies out, so that new ones begin.
    public func take() -> TakenTallies {
        var taken: [Tally] = []
        swap(&taken, &all)
        defer { (numbered, named, marks) = (SplitDictionary(), SplitDictionary(), []) }
        return TakenTallies(taken, numbered: numbered, named: named)
    }
}
