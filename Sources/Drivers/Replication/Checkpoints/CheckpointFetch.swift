import Consensus
import SansIO
import StorePorts

/// Fetches a checkpoint from the active member, in pieces. A transfer that broke goes on where it ended.
///
/// A ``FlowWindow`` limits the pieces in flight, so that they delay no heartbeat on the same link for long. They are written in order, so
/// the size of a file tells how much of it is there. Belongs to one event loop.
///
/// The active member keeps a checkpoint, and the log that follows it, only for members that ask for pieces. To compare and to install large
/// files takes longer than it waits. So as long as this object exists, also after the transfer, it asks for a byte from time to time.
final class CheckpointFetch {
    var onProgress: ((CatchUpProgress) -> Void)?

    private static let maximumInFlightBytes: Int = 8 << 20
    private static let maximumSteps: Int = 8
    /// Without progress, not in total. After a partition, the connection may be dead without notice.
    private static let timeout: Duration = .seconds(15)
    private static let pause = Duration.seconds(1)
    /// A third of ``CheckpointSource/shortPatience``, so that one reminder may get lost.
    private static let reminderInterval: Duration = CheckpointSource.shortPatience / 3
    /// Failures in a row after which the caller hears of them. The active member may be another one by then.
    private static let mostFailures = 10
    /// How often a file may come damaged, and the checkpoint be replaced by another one.
    private static let mostRepetitions = 3

    /// A piece that was asked for. One without bytes is the check of a file that is there.
    private struct Step {
        var number: Int
        var file: Int
        var offset: Int
        var count: Int
        var bytes: [UInt8]?
    }

    private let active: PeerAddress
    private let folder: any CheckpointFolderPort
    private let links: any PeerLinkPort
    private let clock: any ClockPort
    private var completion: ((Result<UInt64, StoreError>) -> Void)?
    private var offer: CheckpointOffer?
    private var files: [CheckpointFile] = []
    private var progress: CatchUpProgress = CatchUpProgress(.copy) {
        didSet { onProgress?(progress) }
    }
    private var window: FlowWindow = FlowWindow(maximumBytes: CheckpointFetch.maximumInFlightBytes)
    private var inFlightBytes: Int { steps.reduce(0) { $0 + $1.count } }
    /// The files that are not whole yet, with the next byte to ask for.
    private var rest: ArraySlice<(file: Int, offset: Int)> = []
    private var steps: [Step] = []
    private var lastNumber = 0
    private var isWriting = false
    private var failures = 0
    private var damages: [Int: Int] = [:]
    private var replacements = 0
    private var leastIndex: UInt64 = 0
    private var reminder: TimerToken?

    init(from active: PeerAddress, to folder: any CheckpointFolderPort, links: any PeerLinkPort, clock: any ClockPort) {
        self.active = active
        self.folder = folder
        self.links = links
        self.clock = clock
    }

    /// Fetches everything and checks it. Completes with the last entry that the checkpoint contains, or with the reason why it cannot be
    /// had now. Another fetch to the same directory then continues. A checkpoint that ends before `leastIndex` is of no use.
    func start(notBefore leastIndex: UInt64 = 0, completion: @escaping (Result<UInt64, StoreError>) -> Void) {
        self.leastIndex = leastIndex
        self.completion = completion
        askForOffer()
    }

    /// Ends the transfer without completing it. The checkpoint is not needed any more.
    func cancel() { (completion, offer) = (nil, nil) }

    private func end(_ result: Result<UInt64, StoreError>) {
        let completion = completion
        self.completion = nil
        if case .failure = result { offer = nil }
        completion?(result)
    }

    /// Lets the active member know that the checkpoint is still needed.
    private func remindLater() {
        if let reminder { clock.cancel(reminder) }
        reminder = clock.schedule(after: Self.reminderInterval, for: .node) { [weak self] in
            guard let self, let offer = self.offer, let file = files.first(where: { $0.byteCount > 0 }) else { return }
            let piece = CheckpointPiece(id: offer.id, file: file.path, offset: 0, count: 1)
            links.exchange(piece.encoded, path: CheckpointPiece.path, with: active, timeout: Self.timeout) { _ in }
            remindLater()
        }
    }

    private func askForOffer() {
        (offer, steps, rest) = (nil, [], [])
        let body: [UInt8] = Array(String(leastIndex).utf8)
        links.exchange(body, path: CheckpointOffer.path, with: active, timeout: Self.timeout) { [weak self] result in
            guard let self, completion != nil else { return }
            switch result {
            case .success(let reply) where reply.status == 200:
                guard let offer = CheckpointOffer(decoding: reply.body) else {
                    return retry("the response cannot be read")
                }
                failures = 0
                // Other members still fetch an earlier one. The active member makes another when they have it.
                guard offer.index >= leastIndex else { return later { $0.askForOffer() } }
                take(offer)
            // The checkpoint is being made.
            case .success(let reply) where reply.status == 202: later { $0.askForOffer() }
            case .success(let reply): end(.failure(StoreError(.failed, Self.text(of: reply))))
            case .failure(let error): retry("\(error)")
            }
        }
    }

    private func retry(_ reason: String) {
        guard mayFail(reason) else { return }
        later { $0.askForOffer() }
    }

    private func take(_ offer: CheckpointOffer) {
        // What is being written may belong to the former checkpoint.
        guard !isWriting else { return later { $0.take(offer) } }
        folder.prepare(for: offer) { [weak self] result in
            guard let self, completion != nil else { return }
            switch result {
            case .success(let files):
                self.offer = offer
                self.files = files
                rest = files.indices.map { (file: $0, offset: files[$0].presentBytes) }[...]
                let done: Int = files.reduce(0) { $0 + $1.presentBytes }
                let remaining: Int = files.reduce(-done) { $0 + $1.byteCount }
                progress = CatchUpProgress(.copy, doneBytes: UInt64(done), remainingBytes: UInt64(remaining))
                remindLater()
                askForPieces()
            case .failure(let error): end(.failure(error))
            }
        }
    }

    private func askForPieces() {
        while inFlightBytes < window.bytes, steps.count < Self.maximumSteps, let (file, offset) = rest.first {
            let count = min(window.messageBytes, files[file].byteCount - offset)
            lastNumber += 1
            let step = Step(number: lastNumber, file: file, offset: offset, count: count, bytes: count == 0 ? [] : nil)
            steps.append(step)
            if offset + count < files[file].byteCount {
                rest[rest.startIndex].offset += count
            } else {
                rest.removeFirst()
            }
            if count > 0 { ask(for: step) }
        }
        write()
    }

    private func ask(for step: Step) {
        guard let offer else { return }
        let piece = CheckpointPiece(id: offer.id, file: files[step.file].path, offset: step.offset, count: step.count)
        let askedAt: Int64 = clock.uptime.milliseconds
        links.exchange(piece.encoded, path: CheckpointPiece.path, with: active, timeout: Self.timeout) {
            [weak self] result in
            // The step is gone if the checkpoint was replaced meanwhile.
            guard let self, completion != nil, let place = steps.firstIndex(where: { $0.number == step.number }) else {
                return
            }
            switch result {
            case .success(let reply) where reply.status == 200 && reply.body.count == step.count:
                failures = 0
                window.acknowledge(step.count, of: inFlightBytes, delay: max(0, clock.uptime.milliseconds - askedAt))
                steps[place].bytes = reply.body
                write()
            case .success(let reply) where reply.status == 410: replace()
            case .success(let reply): repeatLater(step, Self.text(of: reply))
            case .failure(let error): repeatLater(step, "\(error)")
            }
        }
    }

    private func repeatLater(_ step: Step, _ reason: String) {
        guard mayFail(reason) else { return }
        later { fetch in
            guard fetch.steps.contains(where: { $0.number == step.number }) else { return }
            fetch.ask(for: step)
        }
    }

    /// The active member does not keep this checkpoint any more.
    private func replace() {
        replacements += 1
        guard replacements <= Self.mostRepetitions else {
            return end(.failure(StoreError(.failed, "the checkpoint was replaced \(replacements) times")))
        }
        askForOffer()
    }

    /// Writes the first piece if it is here.
    private func write() {
        guard !isWriting, let offer else { return }
        guard let step = steps.first else { return finish(offer) }
        guard let bytes = step.bytes else { return }
        isWriting = true
        folder.write(bytes, toFile: step.file, at: step.offset) { [weak self] in self?.wrote(step, $0) }
    }

    private func wrote(_ step: Step, _ result: Result<Bool, StoreError>) {
        isWriting = false
        guard completion != nil else { return }
        guard steps.first?.number == step.number else { return write() }
        steps.removeFirst()
        advance(by: step.count)
        switch result {
        case .success(true): askForPieces()
        case .success(false): fetchAgain(step.file)
        case .failure(let error): end(.failure(error))
        }
    }

    private func fetchAgain(_ file: Int) {
        damages[file, default: 0] += 1
        guard damages[file, default: 0] < Self.mostRepetitions else {
            let text = "\(files[file].path) arrived corrupt \(Self.mostRepetitions) times from \(active.endpoint)"
            return end(.failure(StoreError(.corrupt, text)))
        }
        advance(by: -files[file].byteCount)
        rest.append((file, 0))
        askForPieces()
    }

    private func finish(_ offer: CheckpointOffer) {
        guard rest.isEmpty else { return }
        isWriting = true
        precondition(progress.remainingBytes == 0, "the checkpoint is incomplete")
        folder.finish { [weak self] error in
            self?.isWriting = false
            self?.end(error.map { .failure($0) } ?? .success(offer.index))
        }
    }

    private func advance(by bytes: Int) {
        let done: UInt64 = UInt64(Int(progress.doneBytes) + bytes)
        progress = CatchUpProgress(.copy, doneBytes: done, remainingBytes: UInt64(Int(progress.remainingBytes) - bytes))
    }

    private func mayFail(_ reason: String) -> Bool {
        failures += 1
        guard failures >= Self.mostFailures else { return true }
        end(.failure(StoreError(.failed, "\(active.endpoint) does not give the checkpoint: \(reason)")))
        return false
    }

    private func later(_ action: @escaping (CheckpointFetch) -> Void) {
        _ = clock.schedule(after: Self.pause, for: .node) { [weak self] in
            guard let self, completion != nil else { return }
            action(self)
        }
    }

    private static func text(of reply: PeerReply) -> String {
        let text = String(decoding: reply.body.prefix(500), as: UTF8.self).split(separator: "\n").first
        return text.map(String.init) ?? "it responds with status \(reply.status)"
    }
}
