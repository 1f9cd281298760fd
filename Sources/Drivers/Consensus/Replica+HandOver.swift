import SansIO

/// Another member takes over because this one asks it to.
extension Replica {
    /// How many election timeouts another member may take to get what it misses.
    private static let patience: Int64 = 3

    /// Whether a hand-over has begun that may still succeed.
    public var isHandingOver: Bool { heir != nil || engine?.transferee ?? 0 != 0 }

    /// On the leader: the other voters that respond and need no checkpoint, the most up to date first.
    public var successors: [CellMember] {
        members.filter {
            $0.votes && $0.id != id && hasAnswered($0.id) && (lastIndex(of: $0.id) ?? 0) + 1 >= log.firstIndex
        }
        .sorted { (lastIndex(of: $0.id) ?? 0) > (lastIndex(of: $1.id) ?? 0) }
    }

    /// On the leader: whether a member lacks so few entries that it could take over at once.
    public func isNearlyCurrent(_ member: UInt64) -> Bool { (lastIndex(of: member) ?? 0) + 1000 >= commitIndex }

    /// Makes another member active: the given one, or the one that has most of the log. Submitting fails from now on, unless the
    /// other member does not take over in time.
    public func handOver(to member: UInt64?) throws(Refusal) {
        guard case .active = role, let engine, !isHandingOver else { throw .notActive }
        let others = members.filter { $0.votes && $0.id != id && (member == nil || $0.id == member) }
        let recent = others.filter { member != nil || hasAnswered($0.id) }
        guard let best = recent.max(by: { engine.match(of: $0.id) ?? 0 < engine.match(of: $1.id) ?? 0 }) else {
            throw .notActive
        }
        defer { callOthers() }
        heir = (best.id, clock.uptime.milliseconds)
        checkHandOver()
        setTimer()
    }

    /// Whether a member has answered lately.
    func hasAnswered(_ member: UInt64) -> Bool {
        guard let answer = answers[member] else { return false }
        return answer + electionTimeout > clock.uptime.milliseconds
    }

    /// Goes on with a hand-over, whenever something may have changed.
    func checkHandOver() {
        guard let engine, engine.isLeader else { return }
        if let heir {
            askHeir(heir, engine)
        } else if let handedOver, engine.transferee == 0 {
            takeBack(handedOver, engine)
        }
    }

    /// Asks the other member as soon as it has the whole log. The algorithm would ask it too early, once, and the member ignores that.
    private func askHeir(_ heir: (member: UInt64, since: Int64), _ engine: RaftEngine) {
        let now = clock.uptime.milliseconds
        if engine.match(of: heir.member) == log.lastIndex {
            self.heir = nil
            if step(.transfer(heir.member)) == nil { handedOver = (heir.member, log.lastIndex, now) }
        } else if now > heir.since + Self.patience * electionTimeout {
            self.heir = nil
        }
    }

    /// After a hand-over that did not succeed, makes sure that the other member can no longer take over unnoticed.
    private func takeBack(_ request: (member: UInt64, lastIndex: UInt64, time: Int64), _ engine: RaftEngine) {
        if engine.match(of: request.member) ?? 0 > request.lastIndex {
            // It has an entry that came after the request, and ignores the request if it gets it now.
            handedOver = nil
        } else if log.lastIndex == request.lastIndex {
            step(.submit([barrier(engine)]))
        } else if clock.uptime.milliseconds > request.time + Self.patience * electionTimeout {
            // It does not answer, but it may still have the request. In a new term, that does not count.
            handedOver = nil
            let vote = ReplicaMessage.VoteRequest(term: engine.term + 1, lastIndex: 0, lastTerm: 0, isHandOver: true)
            step(.receive(.voteRequest(vote), from: request.member))
        }
    }
}
