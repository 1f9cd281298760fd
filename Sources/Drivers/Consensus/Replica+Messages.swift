import SansIO

/// Entries that were sent to a member.
struct UnderWay {
    var lastIndex: UInt64
    /// By this time, they should have arrived.
    var until: Int64
}

extension Replica {
    /// Entries of this size go in one message; a larger one goes alone.
    private static let messageBytes = 1 << 20
    /// About as many bytes may be on their way to a member.
    private static let inFlightBytes = 16 << 20
    /// The slowest connection between members that is expected.
    private static let bytesPerMillisecond = 10_000

    /// Sends a message of the algorithm's, with the entries that belong to it.
    func send(_ outgoing: RaftEngine.Outgoing) throws(LogError) {
        switch outgoing.message {
        case .append(let append):
            // There is no first entry: what was before the log is in the store's files only.
            guard append.previousIndex > 0 else { return offerCheckpoint(to: outgoing.member) }
            try send(append, count: outgoing.entryCount, to: outgoing.member)
        case .appended(var appended):
            appended.format = settings.format
            appended.isFull = isFull
            appended.isCorrupt = isCorrupt
            appended.roomBytes = Int64(roomBytes)
            appended.sentAt = heard.member == outgoing.member ? heard.sentAt : 0
            // The algorithm leaves the index open when it refuses an earlier term.
            appended.lastIndex = min(appended.lastIndex, engine?.storedIndex ?? 0)
            post(.appended(appended), to: outgoing.member)
        default: post(outgoing.message, to: outgoing.member)
        }
    }

    private func send(_ append: ReplicaMessage.Append, count: UInt64, to member: UInt64) throws(LogError) {
        var append = append
        append.sentAt = clock.uptime.milliseconds
        var end = append.previousIndex + count
        // The algorithm repeats what is not answered within a heartbeat, but many bytes take longer. What is on its way is left out.
        var way = underWay[member] ?? UnderWay(lastIndex: 0, until: 0)
        if way.until > append.sentAt, append.previousIndex < way.lastIndex {
            if end > way.lastIndex { append.previousIndex = way.lastIndex } else { end = append.previousIndex }
            append.previousTerm = log.term(at: append.previousIndex) ?? 0
        }
        var total = 0
        repeat {
            let left = end - append.previousIndex
            let message = try entriesMessage(append, limit: left)
            guard left == 0 || message.count > 0 else { return offerCheckpoint(to: member) }
            post(message.bytes, to: member, isReply: false)
            total += message.bytes.count
            append.previousIndex += message.count
            append.previousTerm = log.term(at: append.previousIndex) ?? 0
            // The member will say that it does not have the rest.
        } while append.previousIndex < end && total < 2 * Self.inFlightBytes
        guard count > 0 else { return }
        way.lastIndex = max(way.lastIndex, append.previousIndex)
        way.until = min(max(way.until, append.sentAt) + Int64(total / Self.bytesPerMillisecond), append.sentAt + 5000)
        underWay[member] = way
    }

    /// The bytes of a message with the entries after the previous one. Mostly, the other members have just got the same.
    private func entriesMessage(
        _ append: ReplicaMessage.Append,
        limit: UInt64
    ) throws(LogError) -> (bytes: [UInt8], count: UInt64) {
        if let sent = sentAppend, sent.limit == limit, sent.header == append { return (sent.bytes, sent.count) }
        var message = append
        if limit > 0 {
            let entries = try log.entries(from: append.previousIndex + 1, bytes: Self.messageBytes)
            message.entries = Array(entries.prefix(Int(clamping: limit)))
        }
        let (bytes, count) = (ReplicaMessage.append(message).bytes, UInt64(message.entries.count))
        if count > 0 { sentAppend = (append, limit, count, bytes) }
        return (bytes, count)
    }

    /// Adapts how many entries may be on their way to a member, after entries of this size were written.
    func adaptInFlight(_ entries: [LogEntry]) {
        for entry in entries { averageBytes += (entry.data.count + 64 - averageBytes) / 16 }
        engine?.setMaximumInFlight(UInt32(min(max(Self.inFlightBytes / max(averageBytes, 64), 4), 4096)))
    }

    /// Tells a member what it can get, and who is active.
    private func offerCheckpoint(to member: UInt64) {
        guard let engine, let leader = members.first(where: { $0.id == id }) else { return }
        let first = max(engine.firstIndex, engine.match(of: member) ?? 0)
        let sentAt = clock.uptime.milliseconds
        post(
            .offer(ReplicaMessage.Offer(term: engine.term, firstIndex: first, sentAt: sentAt, leader: leader)),
            to: member
        )
    }

    func post(_ message: ReplicaMessage, to member: UInt64) {
        post(message.bytes, to: member, isReply: message.isReply)
    }

    private func post(_ bytes: [UInt8], to id: UInt64, isReply: Bool) {
        let member = members.first { $0.id == id }
        guard
            let member = member
                ?? (isReply ? CellMember(id: id, name: "", endpoint: NodeEndpoint(host: "", port: 0)) : nil)
        else { return }
        later { $0.send?(bytes, member, isReply) }
    }

    /// Takes a message of another member, which its certificate has proven. Damaged messages are ignored.
    public func receive(_ message: [UInt8], from member: UInt64) {
        guard let engine, member != id, member != 0, let message = ReplicaMessage(message) else { return }
        switch message {
        case .append(let append): receive(append, from: member)
        case .offer(let offer): receive(offer, from: member)
        case .appended(let appended): receive(appended, from: member)
        case .voteRequest(let request):
            // Removed members do not know that they were removed. An unknown one with a later log may have been added meanwhile.
            let isAhead: Bool =
                (request.lastTerm, request.lastIndex) > (log.term(at: log.lastIndex) ?? 0, log.lastIndex)
            guard isAhead || members.contains(where: { $0.id == member }) else { return }
            let now = clock.uptime.milliseconds
            guard request.isHandOver || now >= votesFrom else { return }
            var request = request
            // The algorithm refuses until this member's own, random timeout. After the shortest one, the former active member's lease
            // is over, and the sooner there is another, the better.
            if !engine.isLeader, now >= heardAt + electionTimeout { request.isHandOver = true }
            step(.receive(.voteRequest(request), from: member))
        case .vote: if engine.isCandidate { step(.receive(message, from: member)) }
        case .takeOver: takeOver(message, from: member, engine)
        case .preVoteRequest(let request): receive(request, from: member)
        case .preVote(let vote): receive(vote, from: member)
        }
        setTimer()
        callOthers()
    }

    private func receive(_ append: ReplicaMessage.Append, from member: UInt64) {
        guard let engine, !(engine.isLeader && append.term == engine.term) else { return }
        var append = append
        if append.term < engine.term {
            append.entries = []
        } else {
            heard = (member, append.sentAt)
            heardAt = clock.uptime.milliseconds
            missesActive = false
            guard skipCommitted(&append, engine) else {
                return fail(LogError(.conflict, "a committed entry differs from the leader's"))
            }
        }
        // The algorithm can only take new members at the beginning, and only when the change before is committed.
        var entries = append.entries[...]
        var isFirst = true
        while isFirst || !entries.isEmpty, self.engine === engine {
            let isChange = !isFirst && entries.first?.kind == .members
            let next = entries.dropFirst(isChange ? 1 : 0).firstIndex { $0.kind == .members } ?? entries.endIndex
            append.entries = Array(entries[..<next])
            entries = entries[next...]
            isFirst = false
            step(.receive(.append(append), from: member))
            append.previousIndex += UInt64(append.entries.count)
            append.previousTerm = append.entries.last?.term ?? append.previousTerm
        }
    }

    /// Leaves out what is committed here: every later leader has the same. This member may not have those entries any more, and the
    /// algorithm would take back its commit index.
    private func skipCommitted(_ append: inout ReplicaMessage.Append, _ engine: RaftEngine) -> Bool {
        let committed = engine.commitIndex
        guard append.previousIndex < committed else {
            // Without a log, nothing can follow.
            if committed == 0 { append.entries = [] }
            return true
        }
        let known = min(append.entries.count, Int(clamping: committed - append.previousIndex))
        for place in 0..<known {
            let term = log.term(at: append.previousIndex + 1 + UInt64(place))
            if let term, term != append.entries[place].term { return false }
        }
        append.entries.removeFirst(known)
        append.previousIndex = committed
        append.previousTerm = log.term(at: committed) ?? 0
        return true
    }

    private func receive(_ offer: ReplicaMessage.Offer, from member: UInt64) {
        guard let engine, offer.leader.id == member, offer.term >= engine.term,
            !engine.isLeader || offer.term > engine.term
        else { return }
        let last = engine.commitIndex
        let heartbeat = ReplicaMessage.Append(
            term: offer.term,
            previousIndex: last,
            previousTerm: log.term(at: last) ?? 0,
            commitIndex: last,
            sentAt: offer.sentAt
        )
        receive(heartbeat, from: member)
        guard last < max(offer.firstIndex, 1), !isCheckpointNeeded, self.engine != nil else { return }
        isCheckpointNeeded = true
        later { $0.onCheckpointNeeded?(offer.leader) }
    }

    private func receive(_ appended: ReplicaMessage.Appended, from member: UInt64) {
        guard let engine, engine.isLeader else { return }
        var appended = appended
        if appended.term == engine.term {
            answers[member] = max(answers[member] ?? 0, min(appended.sentAt, clock.uptime.milliseconds))
            formats[member] = appended.format
            if appended.isFull { fullMembers.insert(member) } else { fullMembers.remove(member) }
            if appended.isCorrupt { corruptMembers.insert(member) } else { corruptMembers.remove(member) }
            rooms[member] = Int(appended.roomBytes)
            if appended.rejected > 0 { underWay[member] = nil }
            if appended.rejected > 0, let match = engine.match(of: member), appended.lastIndex < match {
                // The member had more on disk earlier, or the answer is old. The algorithm expects neither.
                if appended.rejected <= match { return offerCheckpoint(to: member) }
                appended.lastIndex = match
            }
        }
        step(.receive(.appended(appended), from: member))
        checkCatchUp(of: member)
        checkHandOver()
    }
}
