import Delivery
import EventModel
import SansIO
import XMLReader

/// An operation that takes several events in one call, and answers for each of them.
struct ServiceBatch: Sendable {
    /// How an answer with status 200 tells about the entries.
    enum Answer: Sendable, Equatable {
        /// The lists `Successful` and `Failed` name the entries by their ids.
        case lists
        /// This member has an element for each entry, in their order.
        case elements(String)
        /// `rejectedLogEventsInfo` is there if entries were dropped.
        case rejection
    }

    let operation: String
    /// The member with the entries.
    let entries: String
    let answer: Answer
    let maximumEntries: Int
    /// The bytes that all entries may have.
    let maximumBytes: Int

    /// The bytes of the largest entry that shares a call. A service may refuse a larger one, which then concerns no other.
    private static let largestEntry = 256 << 10
    /// The bytes that an entry counts beside its payload: a partition key, or what a log event counts.
    private static let overhead = 256
    /// The times of log events that share a call. AWS takes at most 24 hours in a call, and drops what is older than the log
    /// group keeps, at least a day, or more than two hours ahead.
    private static func logTimes(_ now: Timestamp) -> ClosedRange<Int> {
        Int((now + .seconds(-22 * 3_600)).milliseconds)...Int((now + .seconds(3_600)).milliseconds)
    }

    /// Divides entries into those of one call each.
    func divide(_ entries: [ServiceEntry], limit: Int = .max, now: Timestamp) -> [[ServiceEntry]] {
        let times = answer == .rejection ? Self.logTimes(now) : nil
        var calls: [[ServiceEntry]] = []
        var batch: [ServiceEntry] = []
        var bytes = 0
        // AWS wants log events in the order of their times.
        for entry in times == nil ? entries : entries.sorted(by: { $0.time < $1.time }) {
            let size = entry.bytes + Self.overhead
            guard size <= Self.largestEntry, times?.contains(entry.time) ?? true else {
                calls.append([entry])
                continue
            }
            if batch.count == min(limit, maximumEntries) || bytes + size > maximumBytes {
                calls.append(batch)
                batch = []
                bytes = 0
            }
            batch.append(entry)
            bytes += size
        }
        return batch.isEmpty ? calls : calls + [batch]
    }

    /// What became of an entry.
    enum Verdict: Equatable {
        case taken
        case refused(ServiceError)
        /// The answer does not tell.
        case unknown
    }

    /// Reads an answer with status 200 to a call with `count` entries.
    func verdicts(in body: [UInt8], count: Int) -> [Verdict] {
        var verdicts = [Verdict](repeating: .unknown, count: count)
        switch answer {
        case .lists:
            for list in ["Successful", "Failed"] {
                for entry in Self.list(list, in: body) {
                    guard let id = entry["Id"]?.string, let index = Int(id), verdicts.indices.contains(index) else {
                        continue
                    }
                    verdicts[index] = list == "Failed" ? .refused(Self.error(entry, "Code", "Message")) : .taken
                }
            }
        case .elements(let name):
            guard let list = (try? JSONValue(parsing: body))?.object?[name]?.array, list.count == count else { break }
            verdicts = list.map { element in
                guard let entry = element.object, entry["ErrorCode"]?.string != nil else { return .taken }
                return .refused(Self.error(entry, "ErrorCode", "ErrorMessage"))
            }
        case .rejection:
            let rejected = (try? JSONValue(parsing: body))?.object?["rejectedLogEventsInfo"]?.object
            guard let rejected, !rejected.members.isEmpty else { return verdicts.map { _ in .taken } }
            // AWS and emulators count differently which entries were dropped.
            guard count == 1 else { break }
            let text = "The time of the event is too old or too new for the log group."
            verdicts = [.refused(ServiceError(code: "InvalidParameterException", message: text))]
        }
        return verdicts
    }

    private static func error(_ entry: JSONObject, _ code: String, _ message: String) -> ServiceError {
        var error = ServiceError(code: entry[code]?.string ?? "", message: entry[message]?.string ?? "")
        let isSenderFault = entry["SenderFault"].map { TextKey($0.string ?? $0.text) }
        error.isServiceFault = isSenderFault == "false"
        return error
    }

    /// The elements of a list in JSON, or in the XML of the query protocol.
    private static func list(_ name: String, in body: [UInt8]) -> [JSONObject] {
        guard XMLElement.isXML(body) else {
            return (try? JSONValue(parsing: body))?.object?[name]?.array?.compactMap(\.object) ?? []
        }
        guard let list = XMLElement.document(body).first(name) else { return [] }
        return list.children.filter { $0.name == "member" }.map { member in
            var entry = JSONObject()
            for name in ["Id", "Code", "Message", "SenderFault"] {
                entry[name] = member.first(name).map { .string($0.text) }
            }
            return entry
        }
    }
}

/// An event that waits for its call.
struct ServiceEntry {
    let input: ServiceInput
    /// The bytes of the payload.
    let bytes: Int
    let completion: (DeliveryOutcome) -> Void
    /// The time limit that a subscriber has set for the call.
    var timeout: Duration?

    /// The time of a log event in milliseconds.
    var time: Int {
        guard case .members(let members, _) = input else { return 0 }
        return members["timestamp"]?.integer ?? 0
    }
}
