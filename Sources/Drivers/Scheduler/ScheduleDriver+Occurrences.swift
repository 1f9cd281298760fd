import EventModel
import SansIO
import StorePorts

extension ScheduleDriver {
    /// Schedules whose occurrences are made durable and noted together.
    private final class Batch {
        var cases: [DueCase] = []
        /// Begins the deliveries.
        var release: () -> Void = {}
        /// Runs when the batch is done.
        let then: () -> Void

        init(then: @escaping () -> Void) { self.then = then }
    }

    /// How many schedules one step on the shard reads.
    private static let pieceLimit = 64

    /// Looks at schedules, and runs those that are due. Each is locked until it is noted what has happened, so its owner's
    /// changes come before or after the occurrence.
    func run(_ entries: [DueLines.Entry], then: @escaping () -> Void) {
        var mine: [DueLines.Entry] = []
        for entry in entries {
            if turns.takeNow(entry.key.path.text) { mine.append(entry) } else { wait(entry) }
        }
        runLocked(mine, then: then)
    }

    /// Looks at schedules whose turns are taken.
    private func runLocked(_ mine: [DueLines.Entry], then: @escaping () -> Void) {
        guard !mine.isEmpty else { return then() }
        store.configuration(keys: mine.map(\.key.path.key)) { [self] result in
            if case .failure(let error) = result, error.code == .corrupt { return isolate(mine, error, then: then) }
            guard case .success(let found) = result else {
                giveBack(mine)
                return then()
            }
            let batch = Batch(then: then)
            let plan = OccurrencePlan(now: clock.wall, policy: settings.missed, taken: taken)
            clock.inPieces(Array(zip(mine, found))[...], for: .node, of: Self.pieceLimit) { [self] pair in
                clock.turns.run(for: .account(pair.0.key.path.account), as: "schedules") {
                    if let item = examine(pair.0, pair.1, plan) { batch.cases.append(item) }
                }
            } then: { [self] in
                keepGaps(of: batch)
            }
        }
    }

    /// Halves a batch until the schedules in a corrupt block are alone, so that the others run. Those stay due in the store.
    private func isolate(_ entries: [DueLines.Entry], _ error: StoreError, then: @escaping () -> Void) {
        guard entries.count == 1, let entry = entries.first else {
            let half = entries.count / 2
            return runLocked(Array(entries[..<half])) { [self] in runLocked(Array(entries[half...]), then: then) }
        }
        onUndecodable(StoreError(.corrupt, "\(entry.key.path.key) cannot run: \(error.message)"))
        turns.end(entry.key.path.text)
        due.finish(entry)
        readAgainLater()
        then()
    }

    /// Finds out what has to happen to a schedule; nil if nothing can be done now.
    private func examine(_ entry: DueLines.Entry, _ found: ConfigurationEntry?, _ plan: OccurrencePlan) -> DueCase? {
        if isPaused(entry.key.path.account) {
            // The entry stays where it is until the account goes on.
            due.hasPassedOver = true
            turns.end(entry.key.path.text)
            due.finish(entry)
            return nil
        }
        guard let found else { return DueCase(gone: entry) }
        guard let row = ScheduleRow(found.value) else {
            onUndecodable(Self.undecodable(found.key))
            // An entry that cannot be read stays as it is. The next start or change of the clock looks at it again.
            turns.end(entry.key.path.text)
            due.finish(entry)
            return nil
        }
        do throws(ScheduleFault) {
            let times = try calendar.times(of: row.schedule, anchor: row.progress.anchor, path: entry.key.path)
            return DueCase(entry, row, revision: found.revision, times, plan: plan)
        } catch {
            // The database of time zones can come back. Its new edition is noticed; a file that could not be read is not. Until
            // then, the entry stays in the index: there can be millions, and others need the room in memory.
            turns.end(entry.key.path.text)
            due.finish(entry)
            readAgainLater()
            if case .unknownZone(let zone) = error, missingZones.insert(zone).inserted { onMissingZone(zone) }
            return nil
        }
    }

    private func keepGaps(of batch: Batch) {
        let missed: [MissedOccurrences] = batch.cases.compactMap(\.missed)
        guard !missed.isEmpty else { return handOver(batch) }
        let finish: ([Bool]) -> Void = { [self] outcomes in
            precondition(outcomes.count == missed.count, "\(outcomes.count) outcomes of \(missed.count)")
            var outcomes: ArraySlice<Bool> = outcomes[...]
            var postponed: [DueLines.Entry] = []
            batch.cases = batch.cases.filter { item in
                guard item.missed != nil, outcomes.popFirst() == false else { return true }
                postponed.append(item.entry)
                return false
            }
            giveBack(postponed)
            handOver(batch)
        }
        guard isRunning, let runner else { return finish(missed.map { _ in false }) }
        runner.keep(missed, completion: finish)
    }

    private func handOver(_ batch: Batch) {
        let occurrences = batch.cases.compactMap(\.occurrence)
        guard !occurrences.isEmpty else { return note(batch) }
        guard isRunning, let runner else {
            settle(batch, Array(repeating: .later("nothing runs schedules"), count: occurrences.count))
            return note(batch)
        }
        runner.run(occurrences) { [self] outcomes, release in
            precondition(outcomes.count == occurrences.count, "\(outcomes.count) outcomes of \(occurrences.count)")
            batch.release = release
            settle(batch, outcomes)
            note(batch)
        }
    }

    /// Counts what became of the occurrences. The batch keeps those that have to be noted.
    private func settle(_ batch: Batch, _ outcomes: [OccurrenceOutcome]) {
        let now = clock.wall
        var outcomes = outcomes[...]
        var postponed: [DueLines.Entry] = []
        batch.cases = batch.cases.compactMap { item in
            guard let occurrence = item.occurrence, let outcome = outcomes.popFirst() else { return item }
            switch outcome {
            case .taken:
                statistics.taken += 1
                if occurrence.delay != nil { statistics.late += 1 }
                statistics.lag = max(.zero, now - (item.planned ?? now))
            case .refused: statistics.refused += 1
            case .later:
                if let gap = item.gapAlone { return gap }
                postponed.append(item.entry)
                return nil
            }
            return item
        }
        giveBack(postponed)
    }

    /// Notes what has happened, and then lets the deliveries begin.
    private func note(_ batch: Batch, attempt: Int = 1) {
        let now = clock.wall
        var write = ScheduleWrite()
        let next = batch.cases.map { $0.note(in: &write, now: now) }
        apply(write) { [self] result in
            if case .failure(let error) = result { return noteAgain(batch, attempt, error) }
            for (item, next) in zip(batch.cases, next) {
                statistics.skipped += UInt64(item.skipped)
                finish(item.entry, next: next)
            }
            batch.release()
            batch.then()
        }
    }

    /// Tries again to note occurrences that were taken in. Whether the failed attempt has taken effect is not known, so the
    /// schedules are read again.
    private func noteAgain(_ batch: Batch, _ attempt: Int, _ error: StoreError) {
        giveBack(batch.cases.filter { !$0.hasEffect }.map(\.entry))
        batch.cases.removeAll { !$0.hasEffect }
        guard !batch.cases.isEmpty else {
            batch.release()
            return batch.then()
        }
        for item in batch.cases { turns.refuse(item.entry.key.path.text, error) }
        let pause = min(Self.pause(afterFailures: attempt), .seconds(1))
        _ = clock.schedule(after: pause, for: .node) { [self] in
            // The next start learns of these occurrences from the records that were not resolved.
            guard isRunning else { return }
            store.configuration(keys: batch.cases.map(\.entry.key.path.key)) { [self] result in
                switch result {
                case .failure(let error): noteAgain(batch, attempt + 1, error)
                case .success(let found):
                    batch.cases = zip(batch.cases, found).map { item, found in
                        item.repeated(found.flatMap { ScheduleRow($0.value) }, revision: found?.revision ?? 0)
                    }
                    note(batch, attempt: attempt + 1)
                }
            }
        }
    }

    /// It is noted what became of a schedule.
    private func finish(_ entry: DueLines.Entry, next: Timestamp?) {
        turns.end(entry.key.path.text)
        guard let next else { return due.finish(entry) }
        var key = entry
        key.key = DueKey(time: next, path: entry.key.path)
        key.attempts = 0
        // More times have come in the meantime. They keep their line, which knows what was missed.
        if entry.isHeld, next <= clock.wall { return due.again(key) }
        due.finish(entry)
        arm(key.key, size: entry.size)
    }

    /// Waits until the owner's change of a schedule is done, and looks at the schedule in the same turn. Without it, two that wait
    /// would give way to each other for ever.
    private func wait(_ entry: DueLines.Entry) {
        turns.take(entry.key.path.text) { [self] error in
            guard error == nil else { return postpone([entry]) }
            guard isRunning else { return turns.end(entry.key.path.text) }
            runLocked([entry], then: runDue)
        }
    }

    /// Tries schedules again soon, and lets others change them until then.
    private func giveBack(_ entries: [DueLines.Entry]) {
        for entry in entries { turns.end(entry.key.path.text) }
        if !entries.isEmpty { postpone(entries) }
    }

    private func postpone(_ entries: [DueLines.Entry]) {
        let attempts = entries.map(\.attempts).min() ?? 0
        _ = clock.schedule(after: Self.pause(afterFailures: attempts + 1), for: .node) { [weak self] in
            self?.goOn(
                entries.map { entry in
                    var entry = entry
                    entry.attempts += 1
                    return entry
                }
            )
        }
    }

    private func goOn(_ entries: [DueLines.Entry]) {
        guard isRunning else { return }
        for entry in entries where entry.isHeld { due.again(entry) }
        runDue()
        let others = entries.filter { !$0.isHeld }
        if !others.isEmpty { run(others, then: runDue) }
    }
}
