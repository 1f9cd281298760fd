import EventModel

/// The reason why an event is refused for testing a pattern (spec: patterns §3.5).
public enum EventFault: Hashable, Sendable {
    /// Not a JSON object.
    case notAnEvent
    /// These mandatory members are missing.
    case incomplete([String])
    /// `time` is not an ISO-8601 instant.
    case invalidTime

    /// The error message of the service.
    public var message: String {
        switch self {
        case .notAnEvent: "Parameter Event is not valid."
        case .incomplete(let names):
            "Parameter Event is not valid. Reason: The event has no \(names.joined(separator: ", "))."
        case .invalidTime: "Parameter Event is not valid. Reason: Invalid time."
        }
    }
}

/// Checks events for testing a pattern as AWS does, which takes only whole events (spec: patterns §3.5).
public enum EventValidation {
    private static let names = ["id", "account", "source", "time", "region", "detail-type"]
    private static let mandatory: [[UInt8]] = names.map { Array($0.utf8) }

    /// The fault of an event, or nil. `time` is the only member whose value is checked.
    public static func check(_ event: [UInt8]) -> EventFault? {
        var reader = JSONReader(event)
        var isPresent = [Bool](repeating: false, count: mandatory.count)
        var hasValidTime = true
        do throws(JSONError) {
            guard try reader.next().kind == .objectStart else { return .notAnEvent }
            while true {
                let token = try reader.next()
                guard token.kind == .key else {
                    if token.kind == .end { break }
                    continue
                }
                var key: [UInt8] = []
                JSONStrings.decode(event, token, into: &key)
                let value = try reader.next()
                if let index = mandatory.firstIndex(of: key) {
                    isPresent[index] = true
                    if key.elementsEqual("time".utf8) { hasValidTime = isInstant(event, value) }
                }
                try reader.skip(value)
            }
        } catch {
            return .notAnEvent
        }
        let missing = zip(names, isPresent).filter { !$0.1 }.map(\.0)
        guard missing.isEmpty else { return .incomplete(missing) }
        return hasValidTime ? nil : .invalidTime
    }

    private static func isInstant(_ event: [UInt8], _ token: JSONToken) -> Bool {
        guard token.kind == .string else { return false }
        var text: [UInt8] = []
        JSONStrings.decode(event, token, into: &text)
        var cursor = InstantCursor(text: text)
        return cursor.isInstant()
    }
}

/// Parses `YYYY-MM-DDThh:mm:ss[.fraction]` with `Z` or an offset.
private struct InstantCursor {
    let text: [UInt8]
    var position = 0

    init(text: [UInt8]) {
        self.text = text
    }

    mutating func isInstant() -> Bool {
        guard text.count > 19 else { return false }
        let head = Array(text[..<19])
        guard CivilTime(head.span, form: "0000-11-22?33:44:55")?.secondsSince1970 != nil else { return false }
        position = 10
        guard accept("T") || accept("t") else { return false }
        position = 19
        if accept(".") {
            let start = position
            while position < text.count, text[position] &- 0x30 < 10 { position += 1 }
            guard position > start, position - start <= 9 else { return false }
        }
        guard zone() else { return false }
        return position == text.count
    }

    private mutating func zone() -> Bool {
        if accept("Z") || accept("z") { return true }
        guard accept("+") || accept("-"), let hours = number(2), hours <= 18 else { return false }
        guard position < text.count else { return true }
        _ = accept(":")
        guard let minutes = number(2) else { return false }
        return minutes < 60
    }

    private mutating func accept(_ character: Unicode.Scalar) -> Bool {
        guard position < text.count, UInt32(text[position]) == character.value else { return false }
        position += 1
        return true
    }

    private mutating func number(_ digits: Int) -> Int? {
        guard position + digits <= text.count else { return nil }
        var value = 0
        for _ in 0..<digits {
            let digit = text[position] &- 0x30
            guard digit < 10 else { return nil }
            value = value * 10 + Int(digit)
            position += 1
        }
        return value
    }
}
