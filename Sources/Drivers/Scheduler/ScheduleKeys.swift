import EventModel
import SansIO

/// Names a schedule in the keys of its entries: `REGION/ACCOUNT/GROUP/NAME`.
struct SchedulePath: Hashable, Sendable {
    let text: String
    let account: AccountID

    init(_ address: ScheduleAddress) {
        text = "\(address.region)/\(address.account)/\(address.group)/\(address.name)"
        account = address.account
    }

    init?(_ text: Substring) {
        let parts = text.utf8.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
        guard parts.count == 4, let account = AccountID(Substring(parts[1])) else { return nil }
        self.text = String(text)
        self.account = account
    }

    /// The key of the schedule's entry.
    var key: String { ScheduleKeys.schedules + text }

    /// Whether this is the schedule of a rule. No region, account or name contains a colon.
    var isRule: Bool { text.utf8.contains(UInt8(ascii: ":")) }

    var address: ScheduleAddress {
        let parts = text.utf8.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false).map {
            String(Substring($0))
        }
        return ScheduleAddress(region: parts[0], account: account, group: parts[2], name: parts[3])
    }

    static func == (left: SchedulePath, right: SchedulePath) -> Bool { left.text == right.text }

    func hash(into hasher: inout Hasher) { hasher.combine(text) }
}

/// The key of a schedule in the index by the time at which it is due.
struct DueKey: Hashable, Sendable {
    let time: Timestamp
    let path: SchedulePath

    init(time: Timestamp, path: SchedulePath) {
        self.time = time
        self.path = path
    }

    init?(_ key: String) {
        let bytes = key.utf8
        let prefix = ScheduleKeys.due.utf8.count
        guard bytes.count > prefix + 17 else { return nil }
        var number: UInt64 = 0
        for digit in bytes.dropFirst(prefix).prefix(16) {
            guard let value = Hexadecimal.value(digit) else { return nil }
            number = number << 4 | UInt64(value)
        }
        guard let milliseconds = Int64(exactly: number),
            let path = SchedulePath(Substring(bytes.dropFirst(prefix + 17)))
        else { return nil }
        self.init(time: Timestamp(milliseconds: milliseconds), path: path)
    }

    var text: String { ScheduleKeys.due(at: time) + path.text }
}

/// The keys of the driver's entries in the store. All begin with `schedule`, so that the catalog does not load them.
enum ScheduleKeys {
    static let schedules = "schedule/"
    /// The first key behind the schedules.
    static let schedulesEnd = "schedule0"
    static let due = "schedule-due/"
    /// The first key behind the index by due times.
    static let dueEnd = "schedule-due0"
    static let groups = "schedule-group/"
    static let counts = "schedule-count/"
    static let clock = "schedule-clock"

    /// What the keys of schedules begin with that are due at a time.
    static func due(at time: Timestamp) -> String {
        due + Hexadecimal.text(UInt64(max(0, time.milliseconds))) + "/"
    }

    /// The first key that can follow another one.
    static func successor(of key: String) -> String { key + "\u{0}" }
}
