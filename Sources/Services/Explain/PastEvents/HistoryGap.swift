import EventModel
import SansIO

/// Why a list of past events may lack something.
enum HistoryGap: Equatable {
    case off
    /// Nothing was recorded before this time; nil if nothing was recorded at all.
    case begins(Timestamp?)
    case trimmed(before: Timestamp)
    case unreachable(member: String)
    case damaged
    case incomplete
    case notRecorded
    /// The bus of the query is deleted or misspelled.
    case busMissing(String)
    case unreadableLetters(queue: String)

    private var kind: String {
        switch self {
        case .off: "off"
        case .begins: "begins"
        case .trimmed: "trimmed"
        case .unreachable: "unreachable"
        case .damaged: "damaged"
        case .incomplete: "incomplete"
        case .notRecorded: "notRecorded"
        case .busMissing: "busMissing"
        case .unreadableLetters: "unreadableLetters"
        }
    }

    private var text: String {
        switch self {
        case .off: "This node records no history, because store.historyMegabytes is 0."
        case .begins(let time?):
            "The history of this cell begins at about \(CivilTime(time).iso8601). It does not move with an account."
        case .begins(nil): "The history of this cell is empty. It does not move with an account."
        case .trimmed(let time): "Records from before \(EventStory.text(time)) were removed."
        case .unreachable(let member): "\(member) does not respond; what it recorded as the leader is missing."
        case .damaged: "Parts of the history are corrupt and could not be read."
        case .incomplete:
            "These events have more records than one call reads, so some outcomes are unknown. Ask for fewer events."
        case .notRecorded:
            "Events were skipped because they have no recorded value of a field. "
                + "The history has only source, detail-type and the fields that the rules of the bus read."
        case .busMissing(let name):
            "There is no bus \(name) now. The list has only events of a former bus of that name."
        case .unreadableLetters(let queue): "The letters in \(queue) cannot be read now. Its KMS key may be disabled."
        }
    }

    var json: JSONObject {
        var object: JSONObject = ["kind": .string(kind), "text": .string(text)]
        switch self {
        case .begins(let time?), .trimmed(let time): object["time"] = .integer(time.milliseconds)
        case .unreachable(let member): object["member"] = .string(member)
        default: break
        }
        return object
    }
}
