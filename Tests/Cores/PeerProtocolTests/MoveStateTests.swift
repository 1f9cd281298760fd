import EventModel
import SansIO
import Testing

@testable import PeerProtocol

/// Two cells that move an account over a network that loses, repeats and delays requests, while either of them crashes.
private struct MoveModel {
    /// What the sender has on disk; nil while it serves the account.
    var departure: MoveDeparture?
    var isGone = false
    /// What the receiver has in memory.
    var arrival: MoveArrival?
    /// All requests. The last ones may still be under way, and arrive late.
    var underWay: [MoveFrame] = []
    var generator: SeededGenerator
    private let account: AccountID
    private let pieces: UInt32 = 3
    private var sentPieces: UInt32 = 0
    private var copies: UInt64 = 0
    private var last: (sent: MoveDeparture.Sent, frame: MoveFrame)?

    init(seed: UInt64, account: AccountID) {
        generator = SeededGenerator(seed: seed)
        self.account = account
    }

    var senderServes: Bool { departure == nil && !isGone }
    var receiverServes: Bool { arrival?.isCommitted == true }
    var isOver: Bool { departure == nil }
    var late: ArraySlice<MoveFrame> { underWay.suffix(3) }

    mutating func start() {
        departure = MoveDeparture(copy: 0)
        act(.offer)
    }

    private mutating func send(_ sent: MoveDeparture.Sent, _ request: MoveFrame.Request) {
        let frame = MoveFrame(account: account, copy: departure?.copy ?? 0, request: request)
        last = (sent, frame)
        underWay.append(frame)
    }

    private mutating func act(_ step: MoveDeparture.Step) {
        switch step {
        case .offer:
            copies += 1
            departure?.begin(copy: copies)
            sentPieces = 0
            send(.offer, .offer(MoveOffer(now: .zero, origin: 1, bytes: 0)))
        case .proceed where sentPieces < pieces:
            sentPieces += 1
            send(.piece, .piece(sentPieces, .window([])))
        case .proceed, .commit:
            departure?.commit()
            send(.commit, .commit(pieces: sentPieces, MoveTotals()))
        case .cancel: send(.cancel, .cancel)
        case .again:
            if let last { underWay.append(last.frame) }
        case .release: departure = nil
        case .leave:
            departure = nil
            isGone = true
        }
    }

    /// The receiver gets a request; returns its answer.
    private mutating func receive(_ frame: MoveFrame) -> MoveAnswer.Status {
        switch MoveArrival.step(for: frame, of: arrival) {
        case .answer(let status): return status
        case .begin: arrival = MoveArrival(copy: frame.copy)
        case .store:
            let pieces = arrival?.pieces ?? 0
            arrival?.pieces = pieces + 1
        case .commit: arrival?.isCommitted = true
        case .void:
            arrival?.pieces = nil
            return .unknown
        case .remove, .forget: arrival = nil
        }
        return .done
    }

    /// Lets one thing happen.
    mutating func step(mayFail: Bool) {
        guard departure != nil, let (sent, frame) = last else { return }
        switch mayFail ? Int.random(in: 0..<12, using: &generator) : 0 {
        case 1:  // an earlier request arrives late, and nobody hears the answer
            if let old = late.randomElement(using: &generator) { _ = receive(old) }
        case 2: act(departure?.lost(sent) ?? .again)
        case 3:  // the request arrives, and its answer is lost
            _ = receive(frame)
            act(departure?.lost(sent) ?? .again)
        case 4:  // the sender is restarted
            sentPieces = 0
            act(departure?.resumption ?? .again)
        case 5:  // the receiver is restarted, and removes its copy later
            if arrival?.isCommitted == false { arrival?.pieces = nil }
        case 6:  // the receiver removes a copy that nobody continues
            if arrival?.isCommitted == false { arrival = nil }
        case 7 where Int.random(in: 0..<8, using: &generator) == 0: _ = departure?.undo()
        default:
            let status = receive(frame)
            act(departure?.heard(status, to: sent) ?? .again)
        }
    }
}

@Suite struct MoveStateTests {
    /// Whatever fails, there are never two cells that serve the account, and in the end there is one.
    @Test func exactlyOneCellHasTheAccountInTheEnd() throws {
        let account = try #require(AccountID("111122223333"))
        var moved = 0
        var kept = 0
        for seed in 1...3_000 as ClosedRange<UInt64> {
            var model = MoveModel(seed: seed, account: account)
            model.start()
            for round in 0..<400 where !model.isOver {
                model.step(mayFail: round < 60)
                #expect(!(model.senderServes && model.receiverServes), "two cells serve the account, seed \(seed)")
            }
            #expect(model.isOver, "the move does not end, seed \(seed)")
            // Requests that were delayed change nothing any more.
            for frame in model.late where MoveArrival.step(for: frame, of: model.arrival) == .commit {
                Issue.record("a late request commits, seed \(seed)")
            }
            #expect(model.senderServes != model.receiverServes, "seed \(seed)")
            if model.receiverServes { moved += 1 } else { kept += 1 }
        }
        #expect(moved > 100 && kept > 100, "\(moved) moved, \(kept) stayed")
    }

    @Test func aRefusalGivesTheAccountBack() {
        for sent in [MoveDeparture.Sent.offer, .piece, .commit] {
            var departure = MoveDeparture(copy: 1, phase: sent == .commit ? .committing : .copying)
            #expect(departure.heard(.refused, to: sent) == .cancel)
            #expect(departure.heard(.done, to: .cancel) == .release)
        }
    }

    /// A receiver that has forgotten the move answers `unknown` to a repeated request.
    @Test func noAnswerBringsBackAnAccountThatTheReceiverHosts() {
        for status in [MoveAnswer.Status.done, .busy, .unknown, .committed, .refused] {
            var departure = MoveDeparture(copy: 1, phase: .leaving)
            #expect(departure.heard(status, to: .commit) == .leave)
            #expect(departure == MoveDeparture(copy: 1, phase: .leaving))
        }
    }

    @Test func anUndoNeedsTheReceiverOnlyOnceItWasAskedToHostTheAccount() {
        var early = MoveDeparture(copy: 1)
        let isEarly = early.undo()
        #expect(isEarly)
        #expect(early.lost(.piece) == .release)
        var late = MoveDeparture(copy: 1, phase: .committing)
        let isLate = late.undo()
        #expect(isLate)
        #expect(late.lost(.commit) == .cancel)
        #expect(late.lost(.cancel) == .again)
        #expect(late.heard(.committed, to: .cancel) == .leave)
        let isTooLate = !late.undo()
        #expect(isTooLate)
    }
}
