/// A fact about an event, with the number of its ID, as a list reads it from a block.
package struct HistoryEntry {
    package let fingerprint: UInt64
    /// Its position among the facts of its block, from 1.
    package let ordinal: Int
    package let fact: HistoryFact

    /// The events that the chosen buses have taken in, in their order. `isWanted` is asked once for each ARN.
    package static func arrivals(in block: [UInt8], on isWanted: (String) -> Bool) -> [HistoryEntry] {
        var arrivals = ArrivalReader()
        var verdicts: [Int: Bool] = [:]
        return entries(of: .event, in: block) { reader, names in
            let event: HistoryFact.Event? = arrivals.next(&reader, names) { _, bus in
                if let known = verdicts[bus] { return known }
                let verdict: Bool = isWanted(names[bus])
                verdicts[bus] = verdict
                return verdict
            }
            return event.map(HistoryFact.event)
        }
    }

    /// The deliveries that were given up, in their order.
    package static func ends(in block: [UInt8]) -> [HistoryEntry] {
        entries(of: .ended, in: block) { reader, names in
            guard reader.fixed() != nil, let sequence = reader.number() else { return nil }
            return HistoryFact.End(of: sequence, &reader, names).map(HistoryFact.ended)
        }
    }

    private static func entries(
        of wanted: HistoryFact.Kind,
        in block: [UInt8],
        _ read: (inout HistoryReader, [String]) -> HistoryFact?
    ) -> [HistoryEntry] {
        block.withUnsafeBytes { bytes in
            var reader = HistoryReader(bytes)
            var names: [String] = []
            var found: [HistoryEntry] = []
            var ordinal: Int = 0
            while let kind = reader.next() {
                ordinal += 1
                if kind == .name { names.append(reader.text() ?? "") }
                guard kind == wanted else { continue }
                var ahead: HistoryReader = reader
                guard let fingerprint = ahead.fixed(), let fact = read(&reader, names) else { continue }
                found.append(HistoryEntry(fingerprint: fingerprint, ordinal: ordinal, fact: fact))
            }
            return found
        }
    }
}
