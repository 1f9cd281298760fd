import Consensus
import SansIO
import StorePorts

/// Requests of operators and of other members.
extension CellDriver {
    /// Sets why this member is unfit to lead, or clears the cause with nil. It may be called before ``begin(after:)``.
    ///
    /// Report a cause in every role. If only a leader noticed it, the members would pass the leadership around.
    package func report(_ cause: UnfitCause, problem: String?) { fitness.report(cause, problem: problem) }

    /// On the leader: completes when each member has answered a heartbeat that was sent after this call, or counts as missing. The
    /// status is then up to date.
    package func probeMembers(completion: @escaping () -> Void) {
        awaitResponses(since: clock.uptime.milliseconds, completion)
    }

    private func awaitResponses(since start: Int64, _ completion: @escaping () -> Void) {
        let waited = Duration.milliseconds(clock.uptime.milliseconds - start)
        let isPending = fitness.others.contains { member in
            guard fitness.isPresent(member), let silence = replica?.silence(of: member.id) else { return false }
            return silence >= waited && silence <= CellStatus.longestSilence
        }
        guard isPending else {
            publishStatus()
            return completion()
        }
        _ = clock.schedule(after: .milliseconds(20), for: .node) { [self] in awaitResponses(since: start, completion) }
    }

    /// Has the leader end its role, for a setting that it reads only when it takes over. Without a successor, it is elected again.
    package func restartRole() {
        if setup.board.status.isActive, !isStopping { onEvent?(.handOver(to: nil)) }
    }

    /// Adds a node that waits to be added. Completes with nil, or with why it failed.
    package func add(_ member: CellSettings.Member, completion: @escaping (String?) -> Void) {
        guard let replica else { return completion("this member does not take part in the cell yet") }
        invitations.add(member, to: replica, completion: completion)
    }

    /// Removes a member. Completes with nil, or with why it failed.
    package func remove(_ name: String, completion: @escaping (String?) -> Void) {
        guard let replica, let member = replica.members.first(where: { $0.name == name }) else {
            return completion("the cell has no member \(name)")
        }
        replica.remove(member.id) { [board = setup.board] text in
            // The next request may add a new member of this name at once.
            if text == nil { board.update { $0.members.removeAll { $0.member.id == member.id } } }
            completion(text)
        }
    }

    /// Committed entries of the log, and the last one that there is.
    package struct Committed: Sendable {
        package var entries: [LogEntry]
        package var commitIndex: UInt64
    }

    /// Reads the committed entries after one; nil if the log does not have the next one any more, or ends before `index`.
    package func committed(after index: UInt64, bytes: Int) throws(LogError) -> Committed? {
        guard let replica, let cellLog, index <= cellLog.lastIndex, index + 1 >= cellLog.firstIndex else { return nil }
        readIndex = index
        let last = replica.commitIndex
        guard index < last else { return Committed(entries: [], commitIndex: last) }
        let entries = try cellLog.entries(from: index + 1, bytes: bytes).prefix(Int(clamping: last - index))
        return entries.isEmpty ? nil : Committed(entries: Array(entries), commitIndex: last)
    }

    /// Makes a checkpoint on an elected member that does not serve yet, and completes with the entry at which it ends. Such a member
    /// serves only after a commit, and the members that it needs for a quorum may be unable to store an entry without a checkpoint.
    package func makeStandbyCheckpoint(at directory: String, completion: @escaping (Result<UInt64, StoreError>) -> Void)
    {
        guard isStandingBy, !isStopping, let applier, replica?.awaitsFirstCommit == true else {
            return completion(.failure(StoreError(.closed, "this member is not the leader")))
        }
        guard !isStoreCorrupt else {
            return completion(.failure(StoreError(.corrupt, "the store of the leader is corrupt")))
        }
        setup.log.notice("making a checkpoint for a member that is too far behind, and is needed for a quorum")
        beginCheckpoint()
        applier.makeCheckpoint(at: directory, completion: completion)
    }

    /// The response to a request for ``CellCheckpointEnd/path``; nil if the log does not have the entry.
    package func checkpointEnd(for body: [UInt8]) -> [UInt8]? {
        let index = UInt64(String(decoding: body, as: UTF8.self)) ?? 0
        return replica?.base(at: index).map { CellCheckpointEnd($0).encoded }
    }
}
