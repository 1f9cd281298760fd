import EventModel
import MemoryPorts
import SansIO
import Scheduler
import Schedules
import StorePorts

/// A driver on virtual time with a store in memory. The scene itself runs the occurrences: it writes them to the store's journal.
final class ScheduleScene: ScheduleRunner {
    /// An occurrence that is on disk.
    struct Record: Equatable {
        var name: String
        /// Minutes from the beginning to the time of the occurrence.
        var minute: Int
        var id: String
        /// How late it was, in seconds; nil if it was on time.
        var delay: Int?
        var description: String
    }

    static let beginning = Timestamp(milliseconds: 1_767_225_600_000)
    let account = ScheduleScene.account("111122223333")
    let other = ScheduleScene.account("999988887777")
    let region = "eu-central-1"
    let shard: VirtualShard
    let zones: TableZones
    var settings: ScheduleSettings
    private(set) var store: MemoryStore
    private(set) var clock: SteadyClock
    private(set) var driver: ScheduleDriver
    /// What is on disk, in order.
    private(set) var records: [Record] = []
    /// The number of occurrences in each call.
    private(set) var batches: [Int] = []
    private(set) var released = 0
    private(set) var gaps: [ScheduleGap] = []
    var keepsGaps = true
    var paused: Set<AccountID> = []
    /// What becomes of an occurrence.
    var outcome: (Occurrence) -> OccurrenceOutcome = { _ in .taken }
    /// Receives what would hand over the occurrences, when they are to be held up.
    var hold: ((@escaping () -> Void) -> Void)?
    /// After so many answers of the store, the machine stops.
    var answersLeft = Int.max

    private static func account(_ text: String) -> AccountID {
        guard let account = AccountID(text) else { preconditionFailure("twelve digits") }
        return account
    }

    init(_ settings: ScheduleSettings = .init(), zones: TableZones = TableZones(), now: Timestamp = beginning) {
        self.settings = settings
        self.zones = zones
        shard = VirtualShard(now: now)
        store = MemoryStore { _ in }
        clock = SteadyClock(shard)
        driver = ScheduleDriver(store: store, clock: clock, zones: zones, settings: settings) { $2(.node(bytes: $0)) }
        store = MemoryStore { [unowned self] action in
            shard.post { [unowned self] in
                guard answersLeft > 0 else { return }
                answersLeft -= 1
                action()
            }
        }
        store.onDurable = { [unowned self] records, _ in self.records += records.map { Self.record($0.event) } }
        start()
    }

    func start() {
        answersLeft = .max
        clock = SteadyClock(shard)
        driver = ScheduleDriver(store: store, clock: clock, zones: zones, settings: settings) { $2(.node(bytes: $0)) }
        driver.runner = self
        clock.onStep = { [unowned self] _ in driver.recheck() }
        var taken: Set<String> = []
        store.recover { records in
            for record in records { taken.insert(Self.record(record.event).id) }
        } completion: { _ in
        }
        shard.run()
        driver.start(taken: taken) { _ in }
        shard.run()
    }

    /// Stops the machine; the store loses what was not synchronised.
    func crash() {
        shard.crash()
        store.crash()
    }

    func restart(after duration: Duration = .zero) {
        crash()
        shard.advance(by: duration)
        start()
    }

    func setClock(forwardBy duration: Duration) {
        shard.setClock(forwardBy: duration)
        _ = clock.now
        shard.run()
    }

    func advance(minutes: Int) { shard.advance(by: .seconds(60 * minutes)) }

    func keep(_ missed: [MissedOccurrences], completion: @escaping ([Bool]) -> Void) {
        if keepsGaps { gaps += missed.map(\.gap) }
        shard.post { [keepsGaps] in completion(missed.map { _ in keepsGaps }) }
    }

    func isPaused(_ account: AccountID) -> Bool { paused.contains(account) }

    func run(
        _ occurrences: [Occurrence],
        completion: @escaping (_ outcomes: [OccurrenceOutcome], _ release: @escaping () -> Void) -> Void
    ) {
        batches.append(occurrences.count)
        let outcomes = occurrences.map(outcome)
        let taken = zip(occurrences, outcomes).filter { $0.1 == .taken }.map { pair in
            IntakeRecord(acceptedAt: clock.now, event: Self.event(pair.0), targets: [1])
        }
        let write = { [self] in
            store.append(taken, settling: []) { [self] result in
                switch result {
                case .success(let sequences):
                    completion(outcomes) { [self] in
                        released += sequences.count
                        store.resolve(sequences.map { DeliveryRef(event: $0, target: 1) })
                    }
                case .failure(let error): completion(outcomes.map { _ in .later(error.reason) }, {})
                }
            }
        }
        if let hold { hold(write) } else { write() }
    }

    private static func event(_ occurrence: Occurrence) -> [UInt8] {
        let minute = (occurrence.time - beginning).milliseconds / 60_000
        let delay = occurrence.delay.map { String($0.milliseconds / 1_000) } ?? "-"
        let description = occurrence.schedule.members["Description"]?.string ?? "-"
        return Array("\(occurrence.address.name) \(minute) \(occurrence.id) \(delay) \(description)".utf8)
    }

    private static func record(_ event: [UInt8]) -> Record {
        let words = String(decoding: event, as: UTF8.self).split(separator: " ").map(String.init)
        return Record(
            name: words[0],
            minute: Int(words[1]) ?? .min,
            id: words[2],
            delay: Int(words[3]),
            description: words[4]
        )
    }
}

extension ScheduleScene {
    func address(_ name: String, group: String = "default", of account: AccountID? = nil) -> ScheduleAddress {
        ScheduleAddress(region: region, account: account ?? self.account, group: group, name: name)
    }

    /// Creates a schedule; returns why that failed.
    @discardableResult
    func create(
        _ name: String,
        _ expression: String,
        group: String = "default",
        of account: AccountID? = nil,
        token: String? = nil,
        change: (inout Schedule) -> Void = { _ in }
    ) -> ScheduleFault? {
        var schedule = Schedule(expression: expression, created: shard.now)
        change(&schedule)
        let address = address(name, group: group, of: account)
        return finish { driver.create(schedule, at: address, token: token, completion: $0) }
    }

    @discardableResult
    func update(
        _ name: String,
        _ expression: String,
        token: String? = nil,
        change: (inout Schedule) -> Void = { _ in }
    ) -> ScheduleFault? {
        var schedule = Schedule(expression: expression, created: shard.now)
        change(&schedule)
        return finish { driver.update(schedule, at: address(name), token: token, completion: $0) }
    }

    @discardableResult
    func setRule(_ name: String, _ expression: String?, isEnabled: Bool = true) -> ScheduleFault? {
        finish {
            driver.setRule(
                name,
                region: region,
                account: account,
                expression: expression,
                isEnabled: isEnabled,
                completion: $0
            )
        }
    }

    /// Runs an operation to its end; returns why it failed.
    @discardableResult
    func finish<Value>(_ body: (@escaping (Result<Value, ScheduleFault>) -> Void) -> Void) -> ScheduleFault? {
        var outcome: Result<Value, ScheduleFault>?
        body { outcome = $0 }
        shard.run()
        switch outcome {
        case .success: return nil
        case .failure(let fault): return fault
        case nil: return .store(StoreError(.failed, "the operation has not ended"))
        }
    }

    func read(_ name: String) -> Schedule? {
        var schedule: Schedule?
        driver.read(address(name)) { schedule = try? $0.get() }
        shard.run()
        return schedule
    }

    /// The minutes of a schedule's occurrences, from the beginning on, in the order in which they happened.
    func minutes(of name: String) -> [Int] { records.filter { $0.name == name }.map(\.minute) }

    /// The keys of the entries in the store that begin with a text.
    func keys(_ prefix: String) -> [String] {
        var keys: [String] = []
        store.configuration(prefix: prefix, within: .nodeWithoutLimit) { keys = (try? $0.get())?.map(\.key) ?? [] }
        shard.run()
        return keys
    }
}

/// Time zones as tables of offsets.
final class TableZones: TimeZones {
    var zones: [String: ZoneTransitions]
    var edition = "2026a"

    init(_ zones: [String: ZoneTransitions] = [:]) { self.zones = zones }

    func zone(_ name: String) -> ZoneTransitions? { zones[name] }
}
