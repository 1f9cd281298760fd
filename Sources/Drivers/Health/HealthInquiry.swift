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

    var bytes: [UInt8] { JSONValue.object(["rule": .string(rule), "id": .string(id)]).bytes }
}

extension HealthInquiry {
    init?(untrusted bytes: [UInt8]) {
        guard bytes.count <= 2_048, let object = JSONObject(untrusted: bytes), let rule = object["rule"]?.string,
            let id = object["id"]?.string
        else { return nil }
        self.init(rule: rule, id: id)
    }
}
