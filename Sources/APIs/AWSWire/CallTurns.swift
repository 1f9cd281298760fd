import Accounting
import DequeModule
import EventModel
import SansIO

/// Accounts take turns with their calls, by bytes.
///
/// A few calls of each account run as they come. When there are more, the others wait here, and the shard runs a part of them at a
/// time. In between, it takes in what came from outside, so that the calls of one account do not delay those of another one,
/// however many connections it has. Quotas limit how many can wait (``AccountUsage/beginCall(bytes:)``).
///
/// The calls of an account that is alone run in larger parts. In between, the shard sends what is ready, so that clients, targets and
/// the disk go on meanwhile.
///
/// While much is on its way to the disk, waiting calls that put events rest (``AccountUsage/isBehind``). So a flood becomes slower before
/// a quota refuses it. All waiting calls of a flood rest while a short write of another account is under way (``Precedence``). For a
/// second after such a write, a flood also puts no further events while the disk stands still, because the next short write would wait for
/// all of them.
final class CallTurns {
    private struct Call {
        /// Calls of an account run in the order of their numbers.
        var number: UInt64
        var bytes: Int
        /// When it came, in milliseconds since the machine was started.
        var cameAt: Int64
        var run: () -> Void
    }

    private final class Line: TurnTaker {
        let usage: AccountUsage
        var credit = 0
        /// What the calls that wait count for.
        var bytes = 0
        /// Calls that put events.
        private var puts = Deque<Call>()
        private var others = Deque<Call>()
        /// Calls that have begun, and need a further turn.
        var begun = Deque<Call>()
        /// Whether the account rests. It is not in the ring then.
        var isResting = false
        /// The account's ``AccountUsage/endedWrites``, and since when they are known to be the same.
        private var progress: (writes: UInt64, since: Int64)?

        init(_ usage: AccountUsage) { self.usage = usage }

        var isEmpty: Bool { puts.count + others.count + begun.count == 0 }

        /// Whether calls wait that put no events.
        var hasOthers: Bool { others.count > 0 }

        func add(_ call: Call, putsEvents: Bool) {
            bytes += call.bytes
            if putsEvents { puts.append(call) } else { others.append(call) }
        }

        /// Whether the account's calls put events, and the disk has not finished a write of the account for some milliseconds.
        func waitsForDisk(now: Int64) -> Bool {
            guard puts.count > 0, usage.unwrittenBytes > 0 else {
                progress = nil
                return false
            }
            if let progress, progress.writes == usage.endedWrites { return now - progress.since >= CallTurns.stallTime }
            progress = (usage.endedWrites, now)
            return false
        }

        /// Removes the call that comes next; nil while the account rests.
        func popNext(now: Int64, holdsPuts: Bool) -> Call? {
            guard !usage.givesWay else { return nil }
            if let call = begun.popFirst() { return call }
            guard let put = puts.first else { return others.popFirst() }
            // Calls that rest must not use up what the others need.
            let isBehind = usage.isBehind && now - put.cameAt < CallTurns.longestRest
            let rests = (holdsPuts || isBehind) && usage.hasCallsToSpare
            if let other = others.first, rests || other.number < put.number { return others.popFirst() }
            return rests ? nil : puts.popFirst()
        }
    }

    /// Bytes of the calls that run in one part.
    private static let partBytes = 32 << 10
    /// The same for an account that is alone.
    private static let alonePartBytes = 128 << 10
    /// The same for some milliseconds after a short write, because the next one waits for the part that runs when it arrives.
    private static let smallPartBytes = 16 << 10
    private static let smallPartTime: Int64 = 1_000
    private static let turnBytes = 16 << 10
    /// What a call counts for besides its body.
    private static let callBytes = 4 << 10
    /// How long calls run as they come before their bytes are counted anew.
    private static let period = Duration.milliseconds(10)
    /// Bytes of the calls that run as they come in a period: of one account, and of all.
    private static let accountBytes = 32 << 10
    private static let allBytes = 128 << 10
    /// Bytes of the calls of an account that is alone that run as they come before the shard does something else.
    private static let aloneBytes = 64 << 10
    /// How long an account rests at a time.
    private static let rest = Duration.milliseconds(1)
    /// After so many milliseconds a call runs although its account is behind, and a quota may refuse it.
    private static let longestRest: Int64 = 500
    /// The disk stands still when it finishes no write for so many milliseconds.
    private static let stallTime: Int64 = 3
    /// How often the shard takes in what came from outside before a large call waits for its second turn. A call that waited for the
    /// first turn needs one time to be read, one for its own turn, and one for the store's result.
    private static let yieldsBetweenTurns = 3
    /// Smaller responses do not count for turns.
    private static let largeResponseBytes: Int = 64 << 10
    /// Responses cost an account no more turns at a time than the largest request does.
    private static let maximumDebt: Int = 4 << 20

    private let clock: any ClockPort
    private var lines: [AccountID: Line] = [:]
    private var ring = TurnRing<Line>(turnBytes: turnBytes)
    /// Bytes of the calls that ran as they came since the period began, by account and together.
    private var usedBytes: [AccountID: Int] = [:]
    private var allUsedBytes = 0
    private var began = Timestamp.zero
    /// The same for an account that is alone, since the shard did something else.
    private var aloneUsedBytes = 0
    /// Bytes of large responses since the shard last read from its sockets.
    private var responseBytes: [AccountID: Int] = [:]
    /// Bytes of the requests and large responses of the present part.
    private var partUsedBytes: Int = 0
    private var isScheduled = false
    private var lastNumber: UInt64 = 0
    /// How many accounts rest.
    private var resting = 0
    /// Until when parts are small, in milliseconds since the machine was started.
    private var smallPartsUntil = Int64.min

    /// Whether calls wait for those of other accounts, or for the disk.
    var hasWaiting: Bool { !lines.isEmpty && (resting > 0 || lone == nil) }

    /// The only account with calls that wait, if it is alone on the node.
    private var lone: Line? {
        guard lines.count == 1, let line = lines.values.first, !line.usage.hasNeighbours else { return nil }
        return line
    }

    init(clock: any ClockPort) { self.clock = clock }

    /// Whether a call may run now. An account with few calls does not wait for the many of others.
    func mayRun(bytes: Int, of usage: AccountUsage, putsEvents: Bool) -> Bool {
        guard !usage.givesWay else { return false }
        if !responseBytes.isEmpty, responseBytes[usage.account, default: 0] >= Self.allBytes { return false }
        if let line = lines[usage.account], putsEvents || !line.isResting || line.hasOthers { return false }
        return usage.hasNeighbours ? mayRun(bytes, besideOthers: usage.account) : mayRunAlone(bytes)
    }

    private func mayRun(_ bytes: Int, besideOthers account: AccountID) -> Bool {
        let now = clock.now
        if now - began >= Self.period || now < began {
            began = now
            usedBytes.removeAll(keepingCapacity: true)
            allUsedBytes = 0
        }
        let used = usedBytes[account, default: 0]
        guard used < Self.accountBytes, allUsedBytes < Self.allBytes else { return false }
        usedBytes[account] = used + bytes + Self.callBytes
        allUsedBytes += bytes + Self.callBytes
        return true
    }

    private func mayRunAlone(_ bytes: Int) -> Bool {
        guard aloneUsedBytes < Self.aloneBytes else { return false }
        if aloneUsedBytes == 0 { _ = clock.schedule(after: .zero) { [weak self] in self?.aloneUsedBytes = 0 } }
        aloneUsedBytes += bytes + Self.callBytes
        return true
    }

    /// Runs a call when it is its turn.
    func wait(bytes: Int, of usage: AccountUsage, putsEvents: Bool, _ run: @escaping () -> Void) {
        let line = lines[usage.account] ?? enter(usage)
        lastNumber += 1
        let call = Call(
            number: lastNumber,
            bytes: bytes + Self.callBytes,
            cameAt: clock.uptime.milliseconds,
            run: run
        )
        line.add(call, putsEvents: putsEvents)
        noteFlood(of: line)
        schedule()
    }

    /// Runs the rest of a large call in a part of its own, before the calls of its account that wait then. Its bytes have counted
    /// already.
    func waitAgain(of usage: AccountUsage, yields: Int = yieldsBetweenTurns, _ run: @escaping () -> Void) {
        guard yields == 0 else {
            return clock.yield { [weak self] in self?.waitAgain(of: usage, yields: yields - 1, run) }
        }
        let line = lines[usage.account] ?? enter(usage)
        line.begun.append(Call(number: 0, bytes: Self.partBytes, cameAt: clock.uptime.milliseconds, run: run))
        line.bytes += Self.partBytes
        schedule()
    }

    /// Counts a large response for the turns of its account, because a small request can cause much work.
    func noteResponse(bytes: Int, of usage: AccountUsage) {
        guard bytes >= Self.largeResponseBytes else { return }
        if responseBytes.isEmpty { clock.yield { [weak self] in self?.responseBytes.removeAll() } }
        responseBytes[usage.account, default: 0] += bytes
        partUsedBytes += bytes
        if let line = lines[usage.account] { line.credit -= min(bytes, max(0, line.credit + Self.maximumDebt)) }
    }

    /// Notes that a short write goes before a flood.
    func noteShortWrite() { smallPartsUntil = clock.uptime.milliseconds + Self.smallPartTime }

    /// An account whose few calls wait only because the node is busy does not flood it.
    private func noteFlood(of line: Line) {
        let usage = line.usage
        guard line.bytes + usedBytes[usage.account, default: 0] > Self.accountBytes else { return }
        usage.noteFlood()
    }

    private func schedule() {
        guard !isScheduled, ring.count > 0 else { return }
        isScheduled = true
        let run = { [weak self] in self?.runPart() ?? () }
        if lone == nil || !responseBytes.isEmpty {
            clock.yield(then: run)
        } else {
            _ = clock.schedule(after: .zero, run)
        }
    }

    private func enter(_ usage: AccountUsage) -> Line {
        let line = Line(usage)
        lines[usage.account] = line
        ring.enter(line)
        return line
    }

    private func runPart() {
        isScheduled = false
        let now = clock.uptime.milliseconds
        let expectsShortWrite = now < smallPartsUntil
        let sharedBytes = expectsShortWrite ? Self.smallPartBytes : Self.partBytes
        let partBytes = lone == nil ? sharedBytes : Self.alonePartBytes
        partUsedBytes = 0
        while partUsedBytes < partBytes, let line = ring.next() {
            let usage = line.usage
            let holdsPuts =
                expectsShortWrite && line.waitsForDisk(now: now) && usage.floods && usage.precedence.allowsRest
            guard let call = line.popNext(now: now, holdsPuts: holdsPuts) else {
                rest(line, forShortWrite: holdsPuts)
                continue
            }
            noteFlood(of: line)
            line.bytes -= call.bytes
            line.credit -= call.bytes
            partUsedBytes += call.bytes
            // Before the call runs, because its end may bring the next one.
            if line.isEmpty {
                ring.leave()
                lines[line.usage.account] = nil
            }
            call.run()
        }
        schedule()
    }

    /// Takes the account whose turn it is out of the ring for a moment.
    private func rest(_ line: Line, forShortWrite: Bool) {
        ring.leave()
        line.isResting = true
        resting += 1
        let goOn = { [weak self] in
            guard let self else { return }
            line.isResting = false
            resting -= 1
            ring.enter(line)
            schedule()
        }
        if line.usage.givesWay {
            line.usage.precedence.afterPause(goOn)
        } else {
            let began = clock.uptime.milliseconds
            _ = clock.schedule(after: Self.rest) {
                if forShortWrite { line.usage.precedence.noteRest(since: began) }
                goOn()
            }
        }
    }
}
