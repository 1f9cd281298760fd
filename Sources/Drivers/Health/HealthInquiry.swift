import EventModel
import SansIO

/// A subscriber's question whether the owner still stands by its last report. An owner that was restored has forgotten it.
struct HealthInquiry {
    static let method: String = "events.confirmHealth"

    enum Answer: String {
        /// The owner has a record, and reports its changes.
        case reporting
        /// The subscriber has the target, and nothing is wrong with it.
        case fine
        /// Also the answer for every account that has not subscribed.
        case gone
    }

    let rule: String
    let id: String
    /// Whether a letter from the subscriber's own queue has reached the target, which the owner cannot see.
    var hasRedriven: Bool = false

    var bytes: [UInt8] {
        JSONValue.object(["rule": .string(rule), "id": .string(id), "redriven": .bool(hasRedriven)]).bytes
    }
}

extension HealthInquiry {
    init?(untrusted bytes: [UInt8]) {
        guard bytes.count <= 2_048, let object = JSONObject(untrusted: bytes), let rule = object["rule"]?.string,
            let id = object["id"]?.string
        else { return nil }
        self.init(rule: rule, id: id, hasRedriven: object["redriven"]?.bool == true)
    }
}
