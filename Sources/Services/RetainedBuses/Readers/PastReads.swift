import EventModel
import Router
import SansIO
import StorePorts

/// Lets each account read the past one chunk at a time, so that its memory and its load on the store do not grow with its subscribers.
///
/// While an account's only reader works on a chunk of the largest size, the store prepares the next one.
final class PastReads {
    /// The chunk behind the one that a reader has.
    private final class NextChunk {
        let log: BusLog
        let sequence: UInt64
        var timer: TimerToken?
        /// Nil while the store reads it.
        var result: Result<LogPage, StoreError>?
        var completion: StoreCompletion<LogPage>?

        init(of log: BusLog, from sequence: UInt64) { (self.log, self.sequence) = (log, sequence) }

        /// Leaves its events to whoever asks for them later.
        func setAside() {
            let keep: StoreCompletion<LogPage> = { [log] result in
                if case .success(let page) = result { log.host.chunks.keep(page.events, of: log) }
            }
            if let result { keep(result) } else { completion = keep }
        }
    }

    /// The sizes of a chunk. A subscriber's grows until it has to read events again.
    static let chunkBytes: ClosedRange<Int> = (32 << 10)...(512 << 10)
    /// How long a chunk waits for its reader. A slower one finds it among the ``ExpandedChunks``.
    static let patience: Duration = .seconds(1)

    private let clock: any ClockPort
    private var lines: [AccountID: SerialChanges] = [:]
    private var ahead: [AccountID: NextChunk] = [:]

    init(_ clock: any ClockPort) { self.clock = clock }

    /// Runs `read` after the earlier reads of an account. It must call its argument once, when it no longer has the chunk.
    func run(for account: AccountID, _ read: @escaping (_ release: @escaping () -> Void) -> Void) {
        let line: SerialChanges = lines[account] ?? SerialChanges()
        lines[account] = line
        line.run { [weak self] end in
            read {
                if line.waitingCount == 0 { self?.lines[account] = nil }
                end {}
            }
        }
    }

    /// As ``BusLog/read(from:bytes:for:completion:)``, for a reader that goes on behind the page. Call it within ``run(for:_:)``.
    func read(
        _ log: BusLog,
        from sequence: UInt64,
        bytes: Int,
        for account: AccountID,
        completion: @escaping StoreCompletion<LogPage>
    ) {
        let chunk: NextChunk? = removeChunk(of: account)
        let isExpected: Bool = chunk.map { $0.log === log && $0.sequence == sequence } ?? true
        let finish: StoreCompletion<LogPage> = { [weak self] result in
            if isExpected, bytes == Self.chunkBytes.upperBound, case .success(let page) = result {
                self?.readAhead(log, from: page.next, for: account)
            }
            completion(result)
        }
        guard isExpected, let chunk else {
            chunk?.setAside()
            return log.read(from: sequence, bytes: bytes, for: account, completion: finish)
        }
        guard let result = chunk.result else { return chunk.completion = finish }
        clock.yield(for: .account(account), as: "retained log") { finish(result) }
    }

    private func readAhead(_ log: BusLog, from sequence: UInt64, for account: AccountID) {
        guard lines[account]?.waitingCount == 0, log.inMemory(from: sequence) == nil else { return }
        assert(ahead[account] == nil, "an account has one read at a time")
        let chunk: NextChunk = NextChunk(of: log, from: sequence)
        ahead[account] = chunk
        chunk.timer = clock.schedule(after: Self.patience, for: .account(account)) { [weak self, weak chunk] in
            if self?.ahead[account] === chunk { self?.ahead.removeValue(forKey: account)?.setAside() }
        }
        log.read(from: sequence, bytes: Self.chunkBytes.upperBound, for: account) { result in
            chunk.result = result
            chunk.completion?(result)
        }
    }

    private func removeChunk(of account: AccountID) -> NextChunk? {
        let chunk: NextChunk? = ahead.removeValue(forKey: account)
        if let timer = chunk?.timer { clock.cancel(timer) }
        return chunk
    }
}
