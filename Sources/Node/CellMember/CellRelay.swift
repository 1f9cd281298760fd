import SansIO

/// Passes requests of clients to the active member of the cell. Belongs to the shard.
///
/// Requests wait in order while nobody can take them: no active member is known, a hand-over is under way, or the active member
/// cannot be reached. One that surely did not arrive is passed on again. One that may have arrived is not, because it could
/// take effect twice: the client hears so and decides.
final class CellRelay {
    /// The peer listener of the active member, and the URI of its certificate; nil while no active member is known, and while
    /// this member is active. Requests wait for it.
    var active: PeerAddress? { didSet { if active != oldValue { roleChanged() } } }

    /// Hears why the active member took no requests; once for all that failed together.
    var onFailure: ((PeerLinkError) -> Void)?
    /// What has happened so far.
    private(set) var counters = Counters()
    /// The requests of the API listeners that the leader has answered.
    private(set) var relayedCalls: UInt64 = 0

    /// Encodes large uploads.
    var side: any SidePort = InlineWork()
    let clock: any ClockPort
    let limits: Limits
    let refusals: RelayRefusals
    let senders = RelayedSenders()
    private let links: any PeerLinkPort
    private let id: UInt64
    private var lastNumber: UInt64 = 0
    private var fronts: [CellFront.Listener: Front] = [:]
    private var line: [RelayPassage] = []
    private var underWay: [UInt64: RelayPassage] = [:]
    private(set) var bytes = 0
    private var uploadBytes: Int = 0
    private var timer: TimerToken?
    /// Whether nothing is sent, because the active member did not take requests. It is asked until it does: requests can be
    /// long, and a member that takes over is busy.
    private var isPaused = false
    /// The number of the last question, so that answers to earlier ones are ignored.
    private var question: UInt64 = 0

    private static let interval = Duration.milliseconds(50)
    private static let questionTimeout = Duration.seconds(1)
    /// How long a former active member may still send its last answers.
    private static let farewell = Duration.seconds(1)

    private struct Front {
        /// Not weak, because that would make each of the front's requests slower. It leaves when it ends.
        unowned let front: CellFront
    }

    /// - Parameters:
    ///   - links: links with ``linkSettings``, which have room for many requests that wait for messages or functions.
    ///   - clock: the clock of the shard.
    ///   - limits: the bounds.
    ///   - seed: seeds the ids of answers.
    init(
        links: any PeerLinkPort,
        clock: any ClockPort,
        limits: Limits = Limits(),
        seed: UInt64 = .random(in: .min ... .max)
    ) {
        self.links = links
        self.clock = clock
        self.limits = limits
        var generator = SeededGenerator(seed: seed)
        id = generator.next()
        refusals = RelayRefusals(seed: generator.next())
    }

    /// Has requests of the listener answered by its front while this member is active.
    func join(_ front: CellFront) { fronts[front.listener] = Front(front: front) }

    func leave(_ listener: CellFront.Listener) { fronts[listener] = nil }

    /// Whether requests wait.
    var hasWaiting: Bool { !line.isEmpty }

    private var now: Int64 { clock.uptime.milliseconds }

    /// Has the active member answer a request.
    func pass(_ request: HTTPRequest, from listener: CellFront.Listener, _ reply: any HTTPReply) {
        lastNumber += 1
        let limit = now + limits.patience.milliseconds
        let passage = RelayPassage(lastNumber, request, from: listener, reply, limit: limit)
        bytes += passage.size
        uploadBytes += passage.uploadBytes
        // The leader assures each member of room for one of the largest uploads.
        guard bytes <= limits.bytes, uploadBytes <= Upload.maximumBytes else { return refuse(passage, .busy) }
        reply.onCancel = { [weak self, weak passage] in passage.map { self?.clientGone($0) } }
        reply.onClientEnd = { [weak self, weak passage] in passage.map { self?.clientEnded($0) } }
        guard !passage.isOver else { return }
        if line.isEmpty { place(passage) } else { wait(passage) }
    }

    /// Has the leader respond now to relayed requests that only wait for something.
    func endLongPolls() {
        for passage in underWay.values where !passage.isOver { tell(.clientEnded, of: passage) }
    }

    /// Lets waiting requests go on where that is possible now.
    func goOn() {
        guard !line.isEmpty else { return }
        // Those that come back after an attempt go to their former places.
        let passages = line.sorted { $0.number < $1.number }
        line = []
        let now = now
        for passage in passages where !passage.isOver {
            if now >= passage.limit { refuse(passage, .noActive) } else { place(passage) }
        }
    }

    /// Another member is active, or this one, or none.
    func roleChanged() {
        if !underWay.isEmpty {
            _ = clock.schedule(after: Self.farewell, for: .node) { [weak self] in self?.giveUpFormer() }
        }
        question += 1
        isPaused = active != nil && !line.isEmpty
        if isPaused { ask() }
        goOn()
    }

    /// Answers the requests that a former active member has not answered. When its machine is gone, the links notice it only
    /// later.
    private func giveUpFormer() {
        for (_, passage) in underWay.sorted(by: { $0.key < $1.key }) {
            let hasOther = active != nil || fronts[passage.listener]?.front.own != nil
            if hasOther, passage.peer != active { refuse(passage, .outcomeUnknown) }
        }
    }
}

extension CellRelay {
    private func place(_ passage: RelayPassage) {
        if let front = fronts[passage.listener]?.front, front.isOwn {
            let (request, reply) = (passage.request, passage.reply)
            guard front.isServing else { return wait(passage) }
            end(passage)
            reply.onCancel = nil
            reply.onClientEnd = nil
            front.serve(request, reply)
        } else if let active, !isPaused {
            send(passage, to: active)
        } else {
            wait(passage)
        }
    }

    private func wait(_ passage: RelayPassage) {
        guard line.count < limits.waiting else { return refuse(passage, .busy) }
        line.append(passage)
        guard timer == nil else { return }
        timer = clock.schedule(after: Self.interval, for: .node) { [weak self] in
            self?.timer = nil
            self?.goOn()
        }
    }

    private func send(_ passage: RelayPassage, to active: PeerAddress) {
        passage.peer = active
        underWay[passage.number] = passage
        let account = senders.account(of: passage.reply.carrier?.claim)
        let request = RelayedRequest(passage.request, listener: passage.listener, account: account)
        exchange(.request(request), of: passage, with: active, timeout: limits.answer) { [weak self] result in
            self?.take(result, for: passage)
        }
    }

    private func exchange(
        _ content: RelayMessage.Content,
        of passage: RelayPassage,
        with peer: PeerAddress,
        timeout: Duration,
        completion: @escaping (Result<PeerReply, PeerLinkError>) -> Void
    ) {
        let message = RelayMessage(RelayMessage.ID(relay: id, number: passage.number), content)
        if passage.uploadBytes > 0, case .request = content {
            return side.run({ message.encoded }) { [links] bytes in
                guard !passage.isOver else { return }
                links.exchange(bytes, path: RelayedRequests.path, with: peer, timeout: timeout, completion: completion)
            }
        }
        links.exchange(
            message.encoded,
            path: RelayedRequests.path,
            with: peer,
            timeout: timeout,
            completion: completion
        )
    }

    private func take(_ result: Result<PeerReply, PeerLinkError>, for passage: RelayPassage) {
        guard !passage.isOver else { return }
        underWay[passage.number] = nil
        switch result {
        case .success(let reply) where reply.status == 200:
            guard let answer = RelayedResponse(decoding: reply.body) else { return refuse(passage, .outcomeUnknown) }
            senders.note(answer, to: passage.request, on: passage.reply.carrier)
            counters.answered += 1
            if passage.listener == .api { relayedCalls += 1 }
            end(passage)
            passage.reply.send(answer.response)
        case .success(let reply) where reply.status == 413: refuse(passage, .tooLarge)
        // Only status 200 comes from a handler of the active member.
        case .success(let reply): tryAgain(passage, PeerLinkError(.refused, "it responded with status \(reply.status)"))
        case .failure(let error) where error.mayHaveArrived: refuse(passage, .outcomeUnknown)
        case .failure(let error) where error.code == .overloaded: refuse(passage, .busy)
        case .failure(let error) where error.code == .closed: refuse(passage, .noActive)
        case .failure(let error): tryAgain(passage, error)
        }
    }

    private func tryAgain(_ passage: RelayPassage, _ error: PeerLinkError) {
        counters.repeated += 1
        let now = now
        if passage.peer == active, !isPaused {
            isPaused = true
            askSoon()
            onFailure?(error)
        }
        passage.peer = nil
        if now >= passage.limit { refuse(passage, .noActive) } else { wait(passage) }
    }

    private func askSoon() {
        question += 1
        let number = question
        _ = clock.schedule(after: Self.interval, for: .node) { [weak self] in
            if self?.question == number { self?.ask() }
        }
    }

    /// Asks the active member whether it takes requests, until it does.
    private func ask() {
        guard let active, !line.isEmpty else { return isPaused = false }
        let number = question
        let message = RelayMessage(RelayMessage.ID(relay: id, number: 0), .question)
        links.exchange(
            message.encoded,
            path: RelayedRequests.path,
            with: active,
            timeout: Self.questionTimeout
        ) { [weak self] result in
            guard let self, question == number else { return }
            guard case .success(let reply) = result, reply.status == 204 else { return askSoon() }
            isPaused = false
            goOn()
        }
    }

    private func refuse(_ passage: RelayPassage, _ refusal: RelayRefusal) {
        if refusal == .outcomeUnknown { counters.lost += 1 } else { counters.refused += 1 }
        let response = refusals.response(refusal, to: passage.request, passage.listener)
        end(passage)
        passage.reply.send(response)
    }

    private func end(_ passage: RelayPassage) {
        bytes -= passage.size
        uploadBytes -= passage.uploadBytes
        underWay[passage.number] = nil
        passage.end()
    }

    private func clientGone(_ passage: RelayPassage) {
        guard !passage.isOver else { return }
        tell(.clientGone, of: passage)
        end(passage)
    }

    /// A client that has ended its side of the connection does not wait for long.
    private func clientEnded(_ passage: RelayPassage) {
        guard !passage.isOver else { return }
        if passage.peer == nil { refuse(passage, .noActive) } else { tell(.clientEnded, of: passage) }
    }

    /// Tells the member that works on a request what the client does.
    private func tell(_ content: RelayMessage.Content, of passage: RelayPassage) {
        guard let peer = passage.peer else { return }
        exchange(content, of: passage, with: peer, timeout: limits.patience) { _ in }
    }
}
