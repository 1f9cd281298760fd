import EventModel
import SansIO
import StorePorts

extension ScheduleDriver {
    /// What becomes of a schedule's entry.
    enum RowChange {
        case keep
        case write(ScheduleRow)
        case remove
    }

    /// Creates a schedule. A repeated call with the same token and content succeeds as the first one did.
    public func create(
        _ schedule: Schedule,
        at address: ScheduleAddress,
        token: String?,
        completion: @escaping (Result<Void, ScheduleFault>) -> Void
    ) {
        let path = SchedulePath(address)
        let token = request(schedule, token)
        change(address, completion: completion) { [self] row, now throws(ScheduleFault) in
            if let row {
                guard row.token?.isRepeated(by: token) == true else { throw .scheduleExists(address.name) }
                return .keep
            }
            guard count(of: address.account) < settings.schedulesPerAccount else {
                throw .limit("An account can have \(settings.schedulesPerAccount) schedules.")
            }
            let progress = try calendar.begin(schedule, path: path, former: nil, now: now)
            return .write(ScheduleRow(schedule, progress: progress, token: token))
        }
    }

    /// Replaces everything of a schedule except its creation time. Without a former occurrence, a rate begins anew.
    public func update(
        _ schedule: Schedule,
        at address: ScheduleAddress,
        token: String?,
        completion: @escaping (Result<Void, ScheduleFault>) -> Void
    ) {
        let path = SchedulePath(address)
        let token = request(schedule, token)
        change(address, completion: completion) { [self] row, now throws(ScheduleFault) in
            guard let row else { throw .noSuchSchedule(address.name) }
            if row.token?.isRepeated(by: token) == true { return .keep }
            var changed = schedule
            changed.created = row.schedule.created
            let progress = try calendar.begin(changed, path: path, former: row, now: now)
            return .write(ScheduleRow(changed, progress: progress, token: token))
        }
    }

    /// Deletes a schedule.
    public func delete(
        _ address: ScheduleAddress,
        token: String?,
        completion: @escaping (Result<Void, ScheduleFault>) -> Void
    ) {
        change(address, removesUndecodable: true, completion: completion) { row, _ throws(ScheduleFault) in
            guard row != nil else { throw .noSuchSchedule(address.name) }
            return .remove
        }
    }

    /// Reads a schedule.
    public func read(
        _ address: ScheduleAddress,
        completion: @escaping (Result<Schedule, ScheduleFault>) -> Void
    ) {
        readRow(address) { completion($0.map(\.schedule)) }
    }

    /// Reads a schedule with its next times, of which a disabled one has none.
    package func forecast(
        _ address: ScheduleAddress,
        after now: Timestamp,
        count: Int,
        completion: @escaping (Result<(Schedule, [Timestamp]), ScheduleFault>) -> Void
    ) {
        readRow(address) { [self] result in
            do throws(ScheduleFault) {
                let row = try result.get()
                let times = try calendar.times(
                    of: row.schedule,
                    anchor: row.progress.anchor,
                    path: SchedulePath(address)
                )
                let next = sequence(first: now) { times.next(after: $0) }.dropFirst().prefix(count)
                completion(.success((row.schedule, row.schedule.isEnabled ? Array(next) : [])))
            } catch {
                completion(.failure(error))
            }
        }
    }

    private func readRow(_ address: ScheduleAddress, completion: @escaping (Result<ScheduleRow, ScheduleFault>) -> Void)
    {
        guard group(address.group, region: address.region, account: address.account) != nil else {
            return completion(.failure(.noSuchGroup(address.group)))
        }
        let path = SchedulePath(address)
        let finish = { (result: Result<[ConfigurationEntry?], StoreError>) in
            switch result {
            case .failure(let error): completion(.failure(.store(error)))
            case .success(let entries):
                guard let entry = entries.first.flatMap({ $0 }) else {
                    return completion(.failure(.noSuchSchedule(address.name)))
                }
                guard let row = ScheduleRow(entry.value) else { return completion(.failure(Self.unreadable(path))) }
                completion(.success(row))
            }
        }
        ownerTurns.take(address.account) { [self] in
            store.configuration(keys: [path.key]) { [ownerTurns] result in
                ownerTurns.end()
                finish(result)
            }
        }
    }

    /// Sets the schedule of a rule of the default bus, or removes it.
    ///
    /// An unchanged expression of an enabled rule keeps its times; every other change begins anew (spec: patterns §8.2).
    public func setRule(
        _ name: String,
        region: String,
        account: AccountID,
        expression: String?,
        isEnabled: Bool,
        completion: @escaping (Result<Void, ScheduleFault>) -> Void
    ) {
        let address = ScheduleAddress(region: region, account: account, group: ScheduleAddress.rules, name: name)
        let path = SchedulePath(address)
        change(address, completion: completion) { [self] row, now throws(ScheduleFault) in
            guard let expression else { return row == nil ? .keep : .remove }
            if let row, row.schedule.expression == expression, row.schedule.isEnabled == isEnabled { return .keep }
            var schedule = Schedule(expression: expression, created: now)
            schedule.isEnabled = isEnabled
            let progress = try calendar.begin(schedule, path: path, former: nil, now: now)
            return .write(ScheduleRow(schedule, progress: progress, token: nil))
        }
    }

    private func request(_ schedule: Schedule, _ token: String?) -> RequestToken? {
        token.map { RequestToken($0, content: schedule.fingerprint, time: clock.wall) }
    }

    static func unreadable(_ path: SchedulePath) -> ScheduleFault {
        .store(undecodable(path.key))
    }

    static func undecodable(_ key: String) -> StoreError { StoreError(.corrupt, "the entry \(key) does not parse") }

    /// Reads a schedule, and writes what `decide` makes of it. Nothing else changes the schedule in between.
    ///
    /// - Parameters:
    ///   - address: the schedule.
    ///   - removesUndecodable: whether a record that cannot be decoded is removed, instead of failing the change.
    ///   - completion: receives the outcome.
    ///   - decide: receives the schedule's entry, if there is one, and the time of the wall clock.
    func change(
        _ address: ScheduleAddress,
        removesUndecodable: Bool = false,
        completion: @escaping (Result<Void, ScheduleFault>) -> Void,
        _ decide: @escaping (ScheduleRow?, Timestamp) throws(ScheduleFault) -> RowChange
    ) {
        let path = SchedulePath(address)
        turns.take(path.text) { [self] error in
            if let error { return completion(.failure(error.code == .conflict ? .changedMeanwhile : .store(error))) }
            let finish: (Result<Void, ScheduleFault>) -> Void = { [self] result in
                ownerTurns.end()
                turns.end(path.text)
                completion(result)
            }
            ownerTurns.take(address.account) { [self] in
                store.configuration(keys: [path.key]) { [self] result in
                    do throws(ScheduleFault) {
                        let entry = try result.mapError(ScheduleFault.store).get().first.flatMap { $0 }
                        let row = entry.flatMap { ScheduleRow($0.value) }
                        if let entry, row == nil {
                            guard removesUndecodable else { throw Self.unreadable(path) }
                            try check(address, .remove, from: nil)
                            return write(.remove, path, from: nil, revision: entry.revision, completion: finish)
                        }
                        let change = try decide(row, clock.wall)
                        try check(address, change, from: row)
                        write(change, path, from: row, revision: entry?.revision ?? 0, completion: finish)
                    } catch {
                        finish(.failure(error))
                    }
                }
            }
        }
    }

    /// Whether the account and the group admit a change.
    private func check(
        _ address: ScheduleAddress,
        _ change: RowChange,
        from old: ScheduleRow?
    ) throws(ScheduleFault) {
        if runner?.isPaused(address.account) == true { throw .moving }
        guard case .write(let new) = change, !address.isRule else { return }
        guard let group = group(address.group, region: address.region, account: address.account) else {
            throw .noSuchGroup(address.group)
        }
        let key: String = ScheduleGroups.Place(region: address.region, account: address.account).key(address.group)
        if group.isDeleting || closing.contains(TextKey(key)) { throw .groupIsDeleting(address.group) }
        if let reason = refuseGrowth(address.account, new.size - (old?.size ?? 0)) { throw .limit(reason) }
    }

    private func write(
        _ change: RowChange,
        _ path: SchedulePath,
        from old: ScheduleRow?,
        revision: UInt64,
        completion: @escaping (Result<Void, ScheduleFault>) -> Void
    ) {
        let new: ScheduleRow?
        switch change {
        case .keep: return completion(.success(()))
        case .write(let row): new = row
        case .remove: new = nil
        }
        var write = ScheduleWrite()
        write.add(path, from: old, revision: revision, to: new)
        writing.insert(TextKey(path.key))
        apply(write) { [self] result in
            writing.remove(TextKey(path.key))
            switch result {
            case .success: completion(.success(()))
            case .failure(let error): completion(.failure(error.code == .conflict ? .changedMeanwhile : .store(error)))
            }
            // A write that failed may have taken effect.
            guard let new, let due = new.progress.due else { return }
            arm(DueKey(time: due, path: path), size: new.size)
            runDue()
        }
    }

    /// Makes changes of schedules durable, together with what the schedules of the accounts take then.
    func apply(_ write: ScheduleWrite, completion: @escaping StoreCompletion<Void>) {
        guard !write.changes.isEmpty else { return completion(.success(())) }
        var changes = write.changes
        let totals = write.totals.filter { $0.value != ScheduleTotals() }
        for (account, difference) in totals.sorted(by: { $0.key < $1.key }) {
            changes.append(groups.count(difference, of: account))
        }
        let isFirst = watch.mark == nil
        if isFirst { changes.append(watch.change(to: clock.wall)) }
        store.configure(changes) { [self] result in
            guard case .failure(let error) = result else { return completion(result) }
            if isFirst { watch.mark = nil }
            if error.code == .full, write.changes.allSatisfy({ $0.value == nil }) {
                // Removing is possible on a full disk, but new totals are not.
                groups.unsaved.formUnion(totals.keys)
                return store.configure(write.changes, completion: completion)
            }
            for (account, difference) in totals { _ = groups.count(-difference, of: account) }
            completion(result)
        }
    }
}

/// Changes of schedules that are written together.
struct ScheduleWrite {
    private(set) var changes: [ConfigurationChange] = []
    /// By how much the totals of each account change.
    private(set) var totals: [AccountID: ScheduleTotals] = [:]

    /// Changes, creates or removes a schedule, and its place in the index by due times.
    mutating func add(_ path: SchedulePath, from old: ScheduleRow?, revision: UInt64, to new: ScheduleRow?) {
        changes.append(ConfigurationChange(key: path.key, value: new?.value, expectedRevision: revision))
        let (oldDue, newDue) = (old?.progress.due, new?.progress.due)
        if let oldDue, oldDue != newDue { remove(DueKey(time: oldDue, path: path)) }
        if let new, let newDue {
            let key = DueKey(time: newDue, path: path)
            changes.append(ConfigurationChange(key: key.text, value: DueMark(new).value))
        }
        guard !path.isRule else { return }
        totals[path.account, default: ScheduleTotals()].schedules += (new == nil ? 0 : 1) - (old == nil ? 0 : 1)
        totals[path.account, default: ScheduleTotals()].bytes += (new?.size ?? 0) - (old?.size ?? 0)
    }

    /// Removes an entry of the index by due times.
    mutating func remove(_ key: DueKey) { remove(entry: key.text) }

    /// Removes an entry, whatever it contains.
    mutating func remove(entry key: String) { changes.append(ConfigurationChange(key: key, value: nil)) }
}
