import EventModel
import SansIO
import StorePorts

/// A schedule as its owner described it.
public struct Schedule: Sendable, Equatable {
    /// `rate(…)`, `cron(…)` or `at(…)`, as given.
    public var expression: String
    /// The time zone of `cron` and `at`, as given.
    public var zone = "UTC"
    /// A recurring schedule has no occurrence before this time.
    public var start: Timestamp?
    /// A recurring schedule has no occurrence after this time.
    public var end: Timestamp?
    /// The minutes within which an occurrence may happen; nil for exactly at its time.
    public var window: Int?
    /// Whether the schedule has occurrences now.
    public var isEnabled = true
    /// Whether the schedule is deleted after its last occurrence.
    public var isTemporary = false
    /// When the schedule was created.
    public var created: Timestamp
    /// When the schedule was last changed.
    public var modified: Timestamp
    /// The members that only the API and the target need, as given: `Target`, `Description`, `KmsKeyArn`.
    public var members: JSONObject
    /// The fingerprint from before `Input` was encrypted, which a repeated request has too. It is not stored.
    var requestFingerprint: [UInt8]?

    /// Creates a schedule without optional members.
    public init(expression: String, created: Timestamp, members: JSONObject = [:]) {
        self.expression = expression
        self.created = created
        modified = created
        self.members = members
    }
}

/// A group of schedules.
public struct ScheduleGroup: Sendable, Equatable {
    /// When the group was created.
    public var created: Timestamp
    /// When the group was last changed.
    public var modified: Timestamp
    /// Whether the group and its schedules are being deleted.
    public var isDeleting = false
    /// Tags in the order in which they were set.
    public var tags: [Tag] = []

    /// Creates a group without tags.
    public init(created: Timestamp) {
        self.created = created
        modified = created
    }
}

/// Why a schedule or a group cannot be read or changed.
public enum ScheduleFault: Error, Equatable, Sendable {
    /// There is no such schedule.
    case noSuchSchedule(String)
    /// There is no such group.
    case noSuchGroup(String)
    /// The schedule exists already.
    case scheduleExists(String)
    /// The group exists already.
    case groupExists(String)
    /// The group is being deleted.
    case groupIsDeleting(String)
    /// The default group cannot be deleted or created.
    case defaultGroup
    /// The expression has a fault, or the time zone is not known.
    case invalidExpression(String)
    /// The time zone is not known.
    case unknownZone(String)
    /// The account has as many schedules or groups as it may have.
    case limit(String)
    /// Another change of the schedule came first.
    case changedMeanwhile
    /// The account is moving to or from another cell.
    case moving
    /// The store could not read or write.
    case store(StoreError)
}
