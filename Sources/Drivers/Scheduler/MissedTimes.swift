import SansIO

/// The times that passed while nobody could see them pass.
struct MissedTimes: Equatable, Sendable {
    /// What the clock jumped over.
    struct Jump: Equatable, Sendable {
        var after: Timestamp
        var until: Timestamp
    }

    /// Up to this moment the node was down, or the account stood still.
    private(set) var until: Timestamp
    private(set) var jump: Jump?

    init(until: Timestamp) { self.until = until }

    /// The end of the missed stretch with a moment in it; nil if the moment was not missed.
    func end(around moment: Timestamp) -> Timestamp? {
        if moment <= until { return until }
        guard let jump, moment > jump.after, moment <= jump.until else { return nil }
        return jump.until
    }

    /// Adds what the clock jumped over.
    mutating func add(_ new: Jump) {
        jump = Jump(after: min(new.after, jump?.after ?? new.after), until: max(new.until, jump?.until ?? new.until))
    }

    /// The clock was set back, so what follows `now` has not been missed.
    mutating func setBack(to now: Timestamp) {
        until = min(until, now)
        guard let old = jump else { return }
        jump = old.after < now ? Jump(after: old.after, until: min(old.until, now)) : nil
    }
}
