import EventModel
import SansIO
import Schedules
import StorePorts

/// How the driver behaves.
public struct ScheduleSettings: Sendable, Equatable {
    /// What happens to times that passed while the node was down, or that its clock jumped over.
    public enum Missed: String, Sendable, CaseIterable {
        /// The latest missed time happens, late.
        case latest
        /// Every missed time happens, late.
        case all
        /// Missed times of recurring schedules do not happen. One-time schedules always do.
        case skip
    }

    /// What happens to missed times.
    public var missed = Missed.latest
    /// Schedules that an account may have in all regions together.
    public var schedulesPerAccount = 1_000_000
    /// Groups that an account may have in a region.
    public var groupsPerAccount = 500
    /// Schedules that wait in memory when their time has come. Accounts share the room, and the others wait on disk.
    public var dueInMemory = 16_384

    /// The defaults.
    public init() {}
}

/// Figures of the schedules.
public struct ScheduleStatistics: Sendable, Equatable {
    /// Occurrences that were taken in.
    public var taken: UInt64 = 0
    /// Of these, the ones that happened late.
    public var late: UInt64 = 0
    /// Missed times that did not happen, as the settings say.
    public var skipped: UInt64 = 0
    /// Occurrences that could not be taken in.
    public var refused: UInt64 = 0
    /// How much later than planned the last occurrence was taken in.
    public var lag = Duration.zero

    /// Creates figures that are all zero.
    public init() {}
}

/// Keeps the schedules of a cell in its store, and runs each when its time comes.
///
/// Schedules stay on disk: the driver reads only those whose time has come. It belongs to one shard. All times are those of the
/// wall clock.
public final class ScheduleDriver {
    let store: any StorePort
    let clock: SteadyClock
    let reserveRead: ReadReservation.Source
    let calendar: ScheduleCalendar
    /// How the driver behaves from now on.
    public var settings: ScheduleSettings
    /// Runs the occurrences; set it before the start.
    public weak var runner: (any ScheduleRunner)?
    /// Says why the schedules of an account may not grow by so many bytes; nil if they may.
    public var refuseGrowth: (AccountID, Int) -> String? = { _, _ in nil }
    /// Is told when a schedule is not run or listed, because its record cannot be decoded.
    public var onUndecodable: (StoreError) -> Void = { _ in }
    /// Is told once of each time zone that a due schedule needs and this machine lacks.
    package var onMissingZone: (String) -> Void = { _ in }
    var missingZones: Set<String> = []
    /// Figures for metrics.
    public internal(set) var statistics = ScheduleStatistics()

    /// The groups, and how many schedules each account has.
    let groups = ScheduleGroups()
    /// Orders the changes of each schedule and of each group. An occurrence is a change, too.
    let turns: KeyedTurns
    /// Lets accounts take turns in front of the store.
    let ownerTurns = OwnerTurns()
    /// The schedules whose time has come.
    let due: DueLines
    /// How far the index by due times was read.
    let index = DueIndex()
    /// Follows what happens to the wall clock and to the database of time zones.
    let watch: ClockWatch
    /// The ids of occurrences that were taken in before a crash, and until when they may come again.
    var taken: Set<String> = []
    var takenUntil = Timestamp.zero
    /// The keys of groups whose schedules are being deleted.
    var deleting: Set<String> = []
    /// The keys of the groups that admit no schedule, because they are being checked for a conditional deletion.
    var closing: Set<TextKey> = []
    /// The keys of the schedules whose changes are admitted, and not yet durable.
    var writing: Set<TextKey> = []
    var isRunning = false
    /// Batches of schedules that are being run.
    var batches = 0

    /// Creates a driver; call ``start(taken:completion:)`` before anything else.
    public init(
        store: any StorePort,
        clock: SteadyClock,
        zones: any TimeZones,
        settings: ScheduleSettings = .init(),
        reserveRead: @escaping ReadReservation.Source
    ) {
        self.reserveRead = reserveRead
        self.store = store
        self.clock = clock
        self.settings = settings
        calendar = ScheduleCalendar(zones: zones)
        turns = KeyedTurns(clock: clock)
        due = DueLines(capacity: settings.dueInMemory)
        watch = ClockWatch(clock, edition: zones.edition)
    }

    /// Reads the groups and begins to run schedules.
    ///
    /// - Parameters:
    ///   - taken: the ids of occurrences that were taken in before a crash and may not be noted as such.
    ///   - completion: receives the keys of entries that cannot be read.
    public func start(taken: Set<String>, completion: @escaping StoreCompletion<[String]>) {
        self.taken = taken
        loadGroups { [self] result in
            guard case .success(let unreadable) = result else { return completion(result) }
            store.configuration(keys: [ScheduleKeys.clock]) { [self] result in
                switch result {
                case .failure(let error): completion(.failure(error))
                case .success(let entries):
                    isRunning = true
                    begin(after: entries.first.flatMap { $0 }.flatMap { ClockWatch.Mark($0.value) })
                    completion(.success(unreadable))
                }
            }
        }
    }

    /// Runs no further schedules. What is being run is still noted.
    public func stop() {
        isRunning = false
        if let timer = index.timer { clock.cancel(timer.token) }
        index.timer = nil
    }

    /// Looks at all schedules anew, because the wall clock was set, accounts came or went, or a move ended.
    public func recheck() {
        // The clock may call this while it is being read.
        clock.yield(for: .node) { [weak self] in self?.lookAtAll() }
    }

    /// The number of schedules of an account in all regions, scheduled rules aside.
    public func count(of account: AccountID) -> Int { groups.totals[account]?.schedules ?? 0 }

    /// Is told by how many bytes the schedules of an account have grown, or shrunk. Set it before the start.
    public var onGrowth: (AccountID, Int) -> Void {
        get { groups.onGrowth }
        set { groups.onGrowth = newValue }
    }

    /// Is told how much memory the group with a key takes; 0 when it is gone.
    public var onRecord: (_ key: String, _ bytes: Int, AccountID) -> Void {
        get { groups.onRecord }
        set { groups.onRecord = newValue }
    }
    /// Why a group may not take so much memory; nil if it may.
    public var refuseRecord: (_ key: String, _ bytes: Int, AccountID) -> String? = { _, _, _ in nil }

    /// A part of a list, and where it ended if there may be more.
    public typealias Page = (schedules: [(address: ScheduleAddress, schedule: Schedule)], next: String?)

    /// Which schedules to list.
    public struct Selection: Sendable, Equatable {
        /// The region.
        public var region: String
        /// The account.
        public var account: AccountID
        /// Only schedules of this group; nil for all groups.
        public var group: String?
        /// Only schedules whose names begin with this text.
        public var prefix: String?
        /// Only enabled or only disabled ones; nil for both.
        public var isEnabled: Bool?

        /// Selects all schedules of an account in a region.
        public init(region: String, account: AccountID) {
            self.region = region
            self.account = account
        }
    }
}
