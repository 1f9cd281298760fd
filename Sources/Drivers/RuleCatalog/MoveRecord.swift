import EventModel
import PeerProtocol

/// How far the move or purge of an account is, as the store keeps it.
public enum MoveRecord: Equatable, Sendable {
    /// The account moves to the named cell.
    case departure(MoveDeparture, to: String)
    /// The account comes, or came, from the named cell.
    case arrival(MoveArrival, from: String)
    /// The data of the account is being deleted.
    case purge

    static let prefix = "move/"

    /// Whether nobody may change what the account has here.
    package var isPaused: Bool {
        switch self {
        case .departure, .purge: true
        case .arrival(let arrival, _): !arrival.isCommitted
        }
    }

    /// Whether this cell must not host the account, whatever the configuration says.
    var isWithheld: Bool {
        switch self {
        case .departure(let departure, _): departure.phase == .leaving
        case .purge: true
        case .arrival(let arrival, _): !arrival.isCommitted
        }
    }

    static func key(of account: AccountID) -> String { "\(prefix)\(account)" }

    static func account(of key: String) -> AccountID? {
        key.utf8.starts(with: prefix.utf8) ? AccountID(key.dropFirst(prefix.count)) : nil
    }

    var encoded: [UInt8] {
        let object: JSONObject =
            switch self {
            case .departure(let departure, let cell):
                [
                    "to": .string(cell), "copy": .string("\(departure.copy)"),
                    "phase": .string(departure.phase.rawValue), "isUndone": .bool(departure.isUndone),
                ]
            case .purge: ["purge": .bool(true)]
            case .arrival(let arrival, let cell):
                [
                    "from": .string(cell), "copy": .string("\(arrival.copy)"),
                    "isCommitted": .bool(arrival.isCommitted),
                ]
            }
        return JSONValue.object(object).bytes
    }

    /// Reads ``encoded``. The copy of an arrival is useless afterwards, unless it was committed.
    init?(_ bytes: [UInt8]) {
        guard let object = (try? JSONValue(parsing: bytes))?.object else { return nil }
        if object["purge"]?.bool == true {
            self = .purge
            return
        }
        guard let copy = object["copy"]?.string.flatMap({ UInt64($0) }) else { return nil }
        if let cell = object["to"]?.string {
            guard let phase = object["phase"]?.string.flatMap(MoveDeparture.Phase.init(rawValue:)) else { return nil }
            let isUndone = object["isUndone"]?.bool ?? false
            self = .departure(MoveDeparture(copy: copy, phase: phase, isUndone: isUndone), to: cell)
        } else if let cell = object["from"]?.string {
            let isCommitted = object["isCommitted"]?.bool ?? false
            self = .arrival(MoveArrival(copy: copy, isCommitted: isCommitted, pieces: nil), from: cell)
        } else {
            return nil
        }
    }
}
