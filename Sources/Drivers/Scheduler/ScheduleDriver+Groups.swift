import EventModel
import SansIO
import StorePorts

extension ScheduleDriver {
    private typealias Place = ScheduleGroups.Place

    /// The group of that name; nil if there is none. Every account has the group `default`.
    public func group(_ name: String, region: String, account: AccountID) -> ScheduleGroup? {
        groups.row(name, at: Place(region: region, account: account))?.group
    }

    /// The names of an account's groups in a region, in byte order.
    public func groupNames(region: String, account: AccountID) -> [String] {
        let names = groups.rows[Place(region: region, account: account)].map { Set($0.keys) } ?? []
        return names.union([ScheduleAddress.defaultGroup]).sorted { $0.utf8.lexicographicallyPrecedes($1.utf8) }
    }

    /// Creates a group. A repeated call with the same token and tags succeeds as the first one did.
    public func createGroup(
        _ name: String,
        region: String,
        account: AccountID,
        tags: [Tag],
        token: String?,
        completion: @escaping (Result<ScheduleGroup, ScheduleFault>) -> Void
    ) {
        let now = clock.wall
        let token = token.map { RequestToken($0, content: GroupRow.fingerprint(tags), time: now) }
        let place = Place(region: region, account: account)
        changeGroup(name, at: place, completion: completion) { [self] row throws(ScheduleFault) in
            guard name != ScheduleAddress.defaultGroup else { throw .defaultGroup }
            if let row {
                guard !row.group.isDeleting else { throw .groupIsDeleting(name) }
                guard row.token?.isRepeated(by: token) == true else { throw .groupExists(name) }
                return row
            }
            guard groups.rows[place]?.count ?? 0 < settings.groupsPerAccount else {
                throw .limit("An account can have \(settings.groupsPerAccount) schedule groups in a region.")
            }
            var group = ScheduleGroup(created: now)
            group.tags = tags
            return GroupRow(group, token: token)
        }
    }

    /// Deletes a group: it is marked at once, and goes when its schedules are deleted.
    public func deleteGroup(
        _ name: String,
        region: String,
        account: AccountID,
        completion: @escaping (Result<Void, ScheduleFault>) -> Void
    ) {
        let place = Place(region: region, account: account)
        let finish: (Result<ScheduleGroup, ScheduleFault>) -> Void = { [self] result in
            completion(result.map { _ in })
            if case .success = result { deleteSchedules(of: name, at: place) }
        }
        changeGroup(name, at: place, completion: finish) { [clock] row throws(ScheduleFault) in
            guard name != ScheduleAddress.defaultGroup else { throw .defaultGroup }
            guard var row else { throw .noSuchGroup(name) }
            guard !row.group.isDeleting else { throw .groupIsDeleting(name) }
            row.group.isDeleting = true
            row.group.modified = clock.wall
            return row
        }
    }

    /// Deletes a group unless it has a schedule, or one is being written. Completes with whether it has.
    package func deleteGroupIfEmpty(
        _ name: String,
        region: String,
        account: AccountID,
        completion: @escaping (Result<Bool, ScheduleFault>) -> Void
    ) {
        let key: TextKey = TextKey(Place(region: region, account: account).key(name))
        let prefix: String = "\(ScheduleKeys.schedules)\(region)/\(account)/\(name)"
        guard name != ScheduleAddress.defaultGroup else { return completion(.failure(.defaultGroup)) }
        guard !writing.contains(where: { $0.text.hasBytePrefix(prefix + "/") }) else {
            return completion(.success(false))
        }
        guard closing.insert(key).inserted else { return completion(.failure(.groupIsDeleting(name))) }
        let finish: (Result<Bool, ScheduleFault>) -> Void = { [self] result in
            closing.remove(key)
            completion(result)
        }
        readRows(from: prefix + "/", before: prefix + "0", limit: 1, for: .account(account)) { [self] result in
            switch result {
            case .failure(let error): finish(.failure(.store(error)))
            case .success(let rows) where !rows.entries.isEmpty: finish(.success(false))
            case .success: deleteGroup(name, region: region, account: account) { finish($0.map { true }) }
            }
        }
    }

    /// Changes the tags of a group.
    public func changeTags(
        of name: String,
        region: String,
        account: AccountID,
        change: @escaping ([Tag]) -> [Tag],
        completion: @escaping (Result<Void, ScheduleFault>) -> Void
    ) {
        let place = Place(region: region, account: account)
        let finish: (Result<ScheduleGroup, ScheduleFault>) -> Void = { completion($0.map { _ in }) }
        changeGroup(name, at: place, completion: finish) { [clock] row throws(ScheduleFault) in
            guard var row else { throw .noSuchGroup(name) }
            guard !row.group.isDeleting else { throw .groupIsDeleting(name) }
            row.group.tags = change(row.group.tags)
            row.group.modified = clock.wall
            return row
        }
    }

    /// Writes what `decide` makes of a group. Nothing else changes the group in between.
    private func changeGroup(
        _ name: String,
        at place: Place,
        completion: @escaping (Result<ScheduleGroup, ScheduleFault>) -> Void,
        _ decide: @escaping (GroupRow?) throws(ScheduleFault) -> GroupRow
    ) {
        let key = place.key(name)
        turns.take(key) { [self] error in
            if let error { return completion(.failure(error.code == .conflict ? .changedMeanwhile : .store(error))) }
            let finish: (Result<ScheduleGroup, ScheduleFault>) -> Void = { [self] result in
                turns.end(key)
                completion(result)
            }
            do throws(ScheduleFault) {
                if isPaused(place.account) { throw .moving }
                let old = groups.rows[place]?[name]
                let new = try decide(groups.row(name, at: place))
                guard new != old else { return finish(.success(new.group)) }
                if let refusal = refuseRecord(key, new.memoryBytes, place.account) { throw .limit(refusal) }
                // The change counts at once, so that no schedule comes into a group behind its deletion.
                groups.set(new, name, at: place)
                var change = ConfigurationChange(key: key, value: new.value)
                change.usesReserve = new.group.isDeleting
                store.configure([change]) { [self] result in
                    if case .failure(let error) = result {
                        groups.set(old, name, at: place)
                        return finish(.failure(.store(error)))
                    }
                    finish(.success(new.group))
                }
            } catch {
                finish(.failure(error))
            }
        }
    }

    /// Reads the groups, and how many schedules each account has.
    func loadGroups(completion: @escaping StoreCompletion<[String]>) {
        groups.beginReading()
        store.configuration(prefix: ScheduleKeys.groups, within: .nodeWithoutLimit) { [self] result in
            guard case .success(let rows) = result else { return completion(result.map { _ in [] }) }
            store.configuration(prefix: ScheduleKeys.counts, within: .nodeWithoutLimit) { [self] result in
                guard case .success(let counts) = result else { return completion(result.map { _ in [] }) }
                let reading = ScheduleGroups.Reading()
                clock.inPieces((rows + counts)[...], for: .node) { entry in
                    reading.add(entry)
                } then: { [groups] in
                    groups.adopt(reading)
                    completion(.success(reading.unreadable))
                }
            }
        }
    }
}
