/// The time zones that schedules can name.
public protocol TimeZones: AnyObject {
    /// The zone of an IANA name, such as `Europe/Berlin`; nil for an unknown name.
    func zone(_ name: String) -> ZoneTransitions?

    /// Names the edition of the database. It changes when the system gets new rules for a zone, and only then.
    var edition: String { get }

    /// Why there is no zone of that name, and what to do about it, in words for people.
    func refusal(of name: String) -> String
}

extension TimeZones {
    /// Says that there is no such zone.
    public func refusal(of name: String) -> String {
        "There is no time zone '\(name)'. Zones have IANA names, such as Europe/Berlin or UTC."
    }
}

/// Only UTC, for tests and for nodes without a database.
public final class OnlyUTC: TimeZones {
    /// Creates the zones.
    public init() {}

    /// The zone of that name.
    public func zone(_ name: String) -> ZoneTransitions? { name == "UTC" ? .utc : nil }

    /// Never changes.
    public var edition: String { "" }
}
