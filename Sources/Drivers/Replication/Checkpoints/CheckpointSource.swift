import SansIO
import StorePorts

/// Gives checkpoints of the active member's store to members that are too far behind. Belongs to the shard.
///
/// All members that ask at the same time get the same checkpoint. It goes when nobody has fetched a piece for a while. The log
/// grows until then, so a checkpoint does not stay for a member that only asks because it has no room.
package final class CheckpointSource {
    /// Hears of the entry after which the log must be kept for members that fetch a checkpoint; nil when no one does any more.
    package var onKeep: ((UInt64?) -> Void)?
    package private(set) var counters = CheckpointCounters()

    /// How long a checkpoint is kept after the last piece. Members that install one ask for a byte from time to time.
    static let patience = Duration.seconds(60)
    /// The same, while a member waits for a later checkpoint.
    static let shortPatience: Duration = .seconds(10)

    private enum State {
        /// What an earlier process has left is being removed.
        case clearing
        case empty
        case making
        case ready(MadeCheckpoint)
        case failed(StoreError)
    }

    private let maker: any CheckpointMakerPort
    private let clock: any ClockPort
    private let log: CellLogger
    private var state = State.clearing
    private var lastPiece: Int64 = 0
    private var timer: TimerToken?

    /// Deletes the checkpoints of earlier processes.
    package init(maker: any CheckpointMakerPort, clock: any ClockPort, log: CellLogger) {
        self.maker = maker
        self.clock = clock
        self.log = log
        clear(then: .empty)
    }

    /// Answers a request of another member for the manifest or a piece of a file.
    package func answer(_ request: HTTPRequest, _ reply: any HTTPReply) {
        switch (request.method, request.target) {
        case ("POST", CheckpointOffer.path):
            offer(notBefore: UInt64(String(decoding: request.body, as: UTF8.self)) ?? 0, reply)
        case ("POST", CheckpointPiece.path): give(request.body, reply)
        default: Self.refuse(404, "there is no such path", reply)
        }
    }

    private var unusedFor: Duration { .milliseconds(clock.uptime.milliseconds - lastPiece) }

    private func offer(notBefore leastIndex: UInt64, _ reply: any HTTPReply) {
        if case .ready(let given) = state, given.offer.index < leastIndex, unusedFor >= Self.shortPatience {
            clear(then: .empty)
        }
        if case .empty = state { begin() }
        switch state {
        case .ready(let given): reply.send(Self.response(200, given.offer.encoded))
        case .failed(let error):
            // The next request tries again.
            state = .empty
            Self.refuse(503, "the checkpoint cannot be made: \(error)", reply)
        case .clearing, .empty, .making: reply.send(Self.response(202, []))
        }
    }

    private func give(_ body: [UInt8], _ reply: any HTTPReply) {
        guard let piece = CheckpointPiece(decoding: body) else {
            return Self.refuse(400, "the request cannot be read", reply)
        }
        guard case .ready(let given) = state, given.offer.id == piece.id else {
            return Self.refuse(410, "this checkpoint is not kept any more", reply)
        }
        lastPiece = clock.uptime.milliseconds
        let file: CheckpointFile? = given.files.first { $0.path.utf8.elementsEqual(piece.file.utf8) }
        guard let size = file?.byteCount, piece.count <= size, piece.offset <= size - piece.count else {
            return Self.refuse(400, "the checkpoint has no such piece", reply)
        }
        maker.read(piece) { [weak self] result in
            switch result {
            case .success(let bytes):
                self?.counters.sentBytes += UInt64(bytes.count)
                reply.send(Self.response(200, bytes))
            case .failure(let error): Self.refuse(500, "\(error)", reply)
            }
        }
    }

    private func begin() {
        state = .making
        maker.make { [weak self] in self?.finish($0) }
    }

    private func finish(_ result: Result<MadeCheckpoint, StoreError>) {
        switch result {
        case .success(let made):
            counters.made += 1
            onKeep?(made.offer.index)
            state = .ready(made)
            lastPiece = clock.uptime.milliseconds
            watch(after: Self.patience)
        case .failure(let error):
            counters.failed += 1
            clear(then: .failed(error))
        }
    }

    /// Looks whether the checkpoint is still needed.
    private func watch(after delay: Duration) {
        timer = clock.schedule(after: delay, for: .node) { [weak self] in
            guard let self else { return }
            timer = nil
            let rest = Self.patience - unusedFor
            guard rest <= .zero else { return watch(after: rest) }
            clear(then: .empty)
        }
    }

    /// A purge waits for ``onKeep``, so that comes only when the files are gone.
    private func clear(then next: State) {
        let hadBegun: Bool = counters.made + counters.failed > 0
        state = .clearing
        timer.take().map(clock.cancel)
        maker.clear { [weak self] error in
            guard let self else { return }
            if let error {
                log.error("a checkpoint cannot be deleted", metadata: ["reason": "\(error)"])
                _ = clock.schedule(after: .seconds(5), for: .node) { [weak self] in self?.clear(then: next) }
                return
            }
            if hadBegun { onKeep?(nil) }
            state = next
        }
    }

    private static func response(_ status: Int, _ bytes: [UInt8]) -> HTTPResponse {
        HTTPResponse(status: status, headers: [HTTPField("content-type", "application/octet-stream")], body: bytes)
    }

    private static func refuse(_ status: Int, _ text: String, _ reply: any HTTPReply) {
        let type: HTTPField = HTTPField("content-type", "text/plain; charset=utf-8")
        reply.send(HTTPResponse(status: status, headers: [type], body: Array((text + "\n").utf8)))
    }
}
