/// The move of an account, as the cell sees it that the account leaves.
///
/// The cell freezes the account and copies it. It stores this value before it does what follows from it. Until the phase is
/// ``Phase/committing``, nobody else can host the account, so the cell can take it back at any time. From then on, only the
/// receiver knows who hosts it, and the account stays frozen until the receiver has answered.
public struct MoveDeparture: Equatable, Sendable {
    /// How far the move is.
    public enum Phase: String, Sendable {
        /// The account is frozen and copied.
        case copying
        /// The receiver was asked to host the account.
        case committing
        /// The receiver hosts the account; the data is removed here.
        case leaving
    }

    /// What to do next.
    public enum Step: Equatable, Sendable {
        /// Begin a copy with a new number.
        case offer
        /// Send the next piece, or the commit after the last one.
        case proceed
        /// Ask the receiver to host the account, or whether it does.
        case commit
        /// Ask the receiver to remove its copy.
        case cancel
        /// Serve the account again; the move is over.
        case release
        /// Stop to host the account, and remove its data.
        case leave
        /// Repeat the last request after a while.
        case again
    }

    /// A request that was sent.
    public enum Sent: Equatable, Sendable {
        case offer
        case piece
        case commit
        case cancel
    }

    /// How far the move is.
    public private(set) var phase: Phase
    /// The number of the present copy.
    public private(set) var copy: UInt64
    /// Whether the account is to stay here.
    public private(set) var isUndone: Bool

    /// Creates the state of a move, a new one by default.
    public init(copy: UInt64, phase: Phase = .copying, isUndone: Bool = false) {
        self.copy = copy
        self.phase = phase
        self.isUndone = isUndone
    }

    /// What to do after a restart.
    public var resumption: Step {
        switch phase {
        case .leaving: .leave
        case .copying: isUndone ? .cancel : .offer
        case .committing: isUndone ? .cancel : .commit
        }
    }

    /// Begins a new copy. The receiver has committed none.
    public mutating func begin(copy: UInt64) {
        self.copy = copy
        phase = .copying
    }

    /// Notes that the receiver is about to be asked to host the account.
    public mutating func commit() { phase = .committing }

    /// Keeps the account here, if that is still possible; false if the receiver hosts it.
    public mutating func undo() -> Bool {
        guard phase != .leaving else { return false }
        isUndone = true
        return true
    }

    /// Takes the answer to a request.
    public mutating func heard(_ status: MoveAnswer.Status, to sent: Sent) -> Step {
        // The receiver may have forgotten the move, and the data may be gone here.
        guard phase != .leaving else { return .leave }
        switch (status, sent) {
        case (.committed, _), (.done, .commit):
            phase = .leaving
            return .leave
        case (.done, .cancel), (.unknown, .cancel): return .release
        case (.busy, _): return isUndone && sent != .cancel ? .cancel : .again
        case (.refused, .cancel): return phase == .copying ? .release : .again
        case (.refused, _):
            isUndone = true
            return .cancel
        case (.unknown, _):
            phase = .copying
            return isUndone ? .cancel : .offer
        case (.done, _): return isUndone ? .cancel : .proceed
        }
    }

    /// Takes the failure of a request: it may have arrived or not.
    public func lost(_ sent: Sent) -> Step {
        guard isUndone else { return .again }
        // The receiver was never asked to host the account, and removes its copy by itself.
        if phase == .copying { return .release }
        return sent == .cancel ? .again : .cancel
    }
}

/// The move of an account, as the cell sees it that the account comes to.
public struct MoveArrival: Equatable, Sendable {
    /// What to do with a request.
    public enum Step: Equatable, Sendable {
        /// Remove what is here of another copy, and begin this one.
        case begin
        /// Store the piece.
        case store
        /// Host the account, if everything is there.
        case commit
        /// Remove the copy.
        case remove
        /// Forget that the account came with this move.
        case forget
        /// Make the copy useless, so that no late request can commit it, and answer ``MoveAnswer/Status/unknown``.
        case void
        /// Nothing: answer at once.
        case answer(MoveAnswer.Status)
    }

    /// The number of the copy.
    public var copy: UInt64
    /// Whether this cell hosts the account.
    public var isCommitted: Bool
    /// The number of the last piece; nil after a restart, which makes the copy useless.
    public var pieces: UInt32?

    /// Creates the state of a copy, a new one by default.
    public init(copy: UInt64, isCommitted: Bool = false, pieces: UInt32? = 0) {
        self.copy = copy
        self.isCommitted = isCommitted
        self.pieces = pieces
    }

    /// What to do with a request; `arrival` is nil if nothing is known of a move of the account.
    public static func step(for frame: MoveFrame, of arrival: MoveArrival?) -> Step {
        guard let arrival else {
            switch frame.request {
            case .offer: return .begin
            case .piece, .commit: return .answer(.unknown)
            case .cancel, .forget: return .answer(.done)
            }
        }
        let isSame = arrival.copy == frame.copy
        guard !arrival.isCommitted else {
            guard isSame else { return .answer(.refused) }
            return frame.request == .forget ? .forget : .answer(.committed)
        }
        switch frame.request {
        case .offer:
            guard isSame else { return .begin }
            return .answer(arrival.pieces == nil ? .unknown : .done)
        case .piece(let number, _):
            guard isSame, let last = arrival.pieces, number <= last + 1 else { return .answer(.unknown) }
            return number == last + 1 ? .store : .answer(.done)
        case .commit(let count, _):
            guard isSame else { return .answer(.unknown) }
            // A sender that was restarted does not know the number. It asks whether the account is here, or begins anew.
            return arrival.pieces == count ? .commit : .void
        case .cancel: return .remove
        case .forget: return .answer(.done)
        }
    }
}
