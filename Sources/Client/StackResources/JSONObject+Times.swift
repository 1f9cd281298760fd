import EventModel
import SansIO

extension JSONObject {
    /// Turns the seconds that a service returns into the text that a template has.
    mutating func spellTimes(in fields: String...) {
        // The year 9999.
        let latest: Double = 253_402_300_799
        for field in fields {
            guard let seconds = self[field]?.double, (0...latest).contains(seconds) else { continue }
            self[field] = .string(CivilTime(Timestamp(milliseconds: Int64(seconds * 1_000 + 0.5))).iso8601Milliseconds)
        }
    }
}
