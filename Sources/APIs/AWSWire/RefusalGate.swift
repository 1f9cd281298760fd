import EventModel
import SansIO

/// Limits the records of refusals: of those that are alike, the first few of a minute are recorded, and the others are counted.
///
/// So a flood of refused calls neither fills the file nor costs the node more than looking up a number.
struct RefusalGate {
    /// Refusals that are alike.
    struct Kind: Hashable {
        /// The principal, or the address of a client that has proven nothing.
        var who: String
        var what: String
        var code: String
    }

    private struct Count {
        var recorded = 0
        var latest: AuditRecord?
        var others = 0
    }

    /// After this time, the numbers of those that were only counted are recorded.
    static let period = Duration.seconds(60)
    private static let recorded = 3
    /// The most kinds at a time. Further ones are counted together.
    private static let maximumKinds = 50
    private static let rest = Kind(who: "", what: "", code: "")

    private var counts: [Kind: Count] = [:]

    var isEmpty: Bool { counts.isEmpty }

    /// Returns the record if it is to be kept now.
    mutating func take(_ kind: Kind, _ record: () -> AuditRecord) -> AuditRecord? {
        let isKnown = counts[kind] != nil || counts.count < Self.maximumKinds
        let kind = isKnown ? kind : Self.rest
        if isKnown, counts[kind, default: Count()].recorded < Self.recorded {
            counts[kind, default: Count()].recorded += 1
            return record()
        }
        if counts[kind]?.latest == nil { counts[kind, default: Count()].latest = record() }
        counts[kind]?.others += 1
        return nil
    }

    /// Ends a period. Returns a record for each kind of which some refusals were only counted.
    mutating func close() -> [AuditRecord] {
        let closed = counts.sorted { ($0.key.who, $0.key.what, $0.key.code) < ($1.key.who, $1.key.what, $1.key.code) }
        counts = [:]
        return closed.compactMap { kind, count in
            guard var record = count.latest else { return nil }
            record.additional = [
                "refusals": .integer(count.others), "seconds": .integer(Self.period.milliseconds / 1_000),
                "alike": .bool(kind != Self.rest),
            ]
            return record
        }
    }
}
