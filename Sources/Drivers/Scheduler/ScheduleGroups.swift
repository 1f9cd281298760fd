import EventModel
import SansIO
import StorePorts

/// What the schedules of an account take. Those of rules do not count.
struct ScheduleTotals: Equatable {
    var schedules = 0
    var bytes = 0

    static prefix func - (totals: Self) -> Self { Self(schedules: -totals.schedules, bytes: -totals.bytes) }

    static func += (left: inout Self, right: Self) {
        left.schedules = max(0, left.schedules + right.schedules)
        left.bytes = max(0, left.bytes + right.bytes)
    }
}

/// The groups of all accounts, and what the schedules of each account take.
final class ScheduleGroups {
    /// Where names of groups are unique.
    struct Place: Hashable {
        var region: String
        var account: AccountID

        func key(_ name: String) -> String { "\(ScheduleKeys.groups)\(region)/\(account)/\(name)" }
    }

    /// What the store contains, while it is read in pieces.
    final class Reading {
        fileprivate var rows: [Place: [String: GroupRow]] = [:]
        fileprivate var totals: [AccountID: ScheduleTotals] = [:]
        /// The keys of entries that cannot be read.
        private(set) var unreadable: [String] = []

        func add(_ entry: ConfigurationEntry) {
            let parts = entry.key.utf8.split(separator: UInt8(ascii: "/")).map { String(Substring($0)) }
            let numbers = String(decoding: entry.value, as: UTF8.self).split(separator: " ").compactMap { Int($0) }
            if parts.count == 2, let account = AccountID(parts[1]), let schedules = numbers.first {
                totals[account] = ScheduleTotals(schedules: schedules, bytes: numbers.dropFirst().first ?? 0)
            } else if parts.count == 4, let account = AccountID(parts[2]), let row = GroupRow(entry.value) {
                rows[Place(region: parts[1], account: account), default: [:]][parts[3]] = row
            } else {
                unreadable.append(entry.key)
            }
        }
    }

    private(set) var rows: [Place: [String: GroupRow]] = [:]
    private(set) var totals: [AccountID: ScheduleTotals] = [:]
    /// The accounts whose totals the store does not have yet, because the disk was full.
    var unsaved: Set<AccountID> = []
    /// Is told by how many bytes the schedules of an account have grown, or shrunk.
    var onGrowth: (AccountID, Int) -> Void = { _, _ in }
    /// Is told how much memory the group with a key takes; 0 when it is gone.
    var onRecord: (_ key: String, _ bytes: Int, AccountID) -> Void = { _, _, _ in }
    /// The accounts that changed since the last read began.
    private var changed: Set<AccountID> = []

    /// The group of that name. The default group needs no entry.
    func row(_ name: String, at place: Place) -> GroupRow? {
        if let row = rows[place]?[name] { return row }
        return name == ScheduleAddress.defaultGroup ? GroupRow(ScheduleGroup(created: .zero)) : nil
    }

    func set(_ row: GroupRow?, _ name: String, at place: Place) {
        changed.insert(place.account)
        rows[place, default: [:]][name] = row
        onRecord(place.key(name), row?.memoryBytes ?? 0, place.account)
        if rows[place]?.isEmpty == true { rows[place] = nil }
    }

    /// Counts schedules that come, change or go.
    ///
    /// - Returns: the change that stores the new totals.
    func count(_ difference: ScheduleTotals, of account: AccountID) -> ConfigurationChange {
        changed.insert(account)
        var present = totals[account] ?? ScheduleTotals()
        present += difference
        set(present, of: account)
        let value = totals[account].map { Array("\($0.schedules) \($0.bytes)".utf8) }
        return ConfigurationChange(key: "\(ScheduleKeys.counts)\(account)", value: value)
    }

    private func set(_ present: ScheduleTotals, of account: AccountID) {
        let former = totals[account] ?? ScheduleTotals()
        totals[account] = present == ScheduleTotals() ? nil : present
        if present.bytes != former.bytes { onGrowth(account, present.bytes - former.bytes) }
    }

    /// A read of all entries begins.
    func beginReading() { changed = unsaved }

    /// Takes over what was read, except for accounts that have changed since.
    func adopt(_ reading: Reading) {
        if !changed.isEmpty {
            reading.rows = reading.rows.filter { !changed.contains($0.key.account) }
            for (place, groups) in rows where changed.contains(place.account) { reading.rows[place] = groups }
        }
        for (place, groups) in rows {
            for name in groups.keys where reading.rows[place]?[name] == nil {
                onRecord(place.key(name), 0, place.account)
            }
        }
        rows = reading.rows
        for (place, groups) in rows {
            for (name, row) in groups { onRecord(place.key(name), row.memoryBytes, place.account) }
        }
        for account in Set(totals.keys).union(reading.totals.keys).subtracting(changed) {
            set(reading.totals[account] ?? ScheduleTotals(), of: account)
        }
    }
}
