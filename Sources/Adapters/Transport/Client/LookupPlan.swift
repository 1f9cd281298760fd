import NIOCore

/// Decides when host names are looked up, and keeps the answers for a while.
///
/// Accounts share the threads, so that one whose names hang leaves some to the others (``FairShare``). Of the share of an account,
/// names that were slow get at most half. While a look-up hangs, or has to wait for a thread, the former answer is used again.
struct LookupPlan {
    /// A name as one account uses it. Accounts do not see whose names others have looked up.
    struct Name: Hashable {
        let account: UInt64
        let host: String

        /// How long an answer is used without a new look-up. A node that has restarted may have another address.
        var freshTime: UInt64 { account == 0 ? LookupPlan.second : LookupPlan.freshTime }

        /// How long an answer is used while there is no new one. The node's own links must outlast any outage of DNS.
        var staleTime: UInt64 { account == 0 ? .max : LookupPlan.staleTime }
    }

    enum Decision {
        /// The addresses are known.
        case known([SocketAddress])
        /// The caller looks the name up now, and reports the end.
        case lookUp
        /// The same, but nobody waits for it: the last look-up was slow, and these are the former addresses.
        case refresh([SocketAddress])
        /// The name is being looked up, or will be.
        case wait
    }

    private struct Answer {
        /// Empty when only the slowness is known.
        var addresses: [SocketAddress]
        var time: UInt64
        var isSlow: Bool
    }

    /// Names of an account that have the same rights.
    private struct Line: Hashable {
        let account: UInt64
        let isSlow: Bool
    }

    private static let second: UInt64 = 1_000_000_000
    /// An answer is used for this long without a new look-up.
    static let freshTime = 10 * second
    /// An answer is used for this long while there is no new one.
    static let staleTime = 600 * second
    /// Look-ups that take longer are slow. Name servers that work answer much faster.
    static let slowTime = second

    let threads: Int
    /// Beyond ``threads``, each account can have one look-up under way, up to this number of all.
    let maximumThreads: Int
    let maximumAnswers: Int
    private var answers: [Name: Answer] = [:]
    private var answerCounts = AccountShares()
    private var lastCleanup: UInt64 = 0
    /// When each look-up that is under way began, and its line.
    private var running: [Name: (line: Line, began: UInt64)] = [:]
    private var used = AccountShares()
    private var usedBySlow: [UInt64: Int] = [:]
    private var waiting: [Line: CircularBuffer<Name>] = [:]
    private var waitingNames: Set<Name> = []
    /// The lines with names, in the order of their turns.
    private var turns: [Line] = []

    init(threads: Int = 64, maximumThreads: Int = 256, maximumAnswers: Int = 8192) {
        self.threads = threads
        self.maximumThreads = maximumThreads
        self.maximumAnswers = maximumAnswers
    }

    /// What somebody who needs the addresses of a name does.
    mutating func ask(_ name: Name, now: UInt64) -> Decision {
        let answer = answers[name]
        let age = answer.map { now - min(now, $0.time) } ?? .max
        let addresses = answer?.addresses ?? []
        if !addresses.isEmpty, age < name.freshTime { return .known(addresses) }
        let line = Line(account: name.account, isSlow: answer?.isSlow ?? false)
        let isUsable = !addresses.isEmpty && age < name.staleTime
        if running[name] == nil, !waitingNames.contains(name), mayStart(line) {
            start(name, line, now)
            return line.isSlow && isUsable ? .refresh(addresses) : .lookUp
        }
        if isUsable { return .known(addresses) }
        if running[name] == nil, waitingNames.insert(name).inserted {
            if waiting[line] == nil { turns.append(line) }
            waiting[line, default: CircularBuffer()].append(name)
        }
        return .wait
    }

    /// Nobody waits for a name any more. If its look-up has not begun, it is not made, so that it holds up no others.
    mutating func cancel(_ name: Name) { waitingNames.remove(name) }

    /// Notes the end of a look-up, and returns the name that is looked up next on the same thread. The addresses are empty if the
    /// name has none, and nil if nobody answered.
    mutating func ended(_ name: Name, _ addresses: [SocketAddress]?, now: UInt64) -> Name? {
        guard let (line, began) = running.removeValue(forKey: name) else { return nil }
        used.give(line.account)
        if line.isSlow { usedBySlow[line.account] = usedBySlow[line.account].flatMap { $0 > 1 ? $0 - 1 : nil } }
        let isSlow = addresses == nil || now - min(now, began) > Self.slowTime
        keep(addresses, of: name, isSlow: isSlow, now)
        return next(now)
    }

    /// The former answer for a name that could not be looked up; nil if there is none, or it is too old.
    func formerAddresses(of name: Name, now: UInt64) -> [SocketAddress]? {
        guard let answer = answers[name], !answer.addresses.isEmpty, now - min(now, answer.time) < name.staleTime else {
            return nil
        }
        return answer.addresses
    }

    private func mayStart(_ line: Line) -> Bool {
        guard used.total < maximumThreads, used.allows(line.account, limit: threads) else { return false }
        guard line.isSlow else { return true }
        let share = (threads - (used.total - used.count(of: line.account))) / 2
        let slow = usedBySlow[line.account] ?? 0
        return FairShare.allows(beside: slow, ofTotal: slow, limit: share)
    }

    private mutating func start(_ name: Name, _ line: Line, _ now: UInt64) {
        running[name] = (line, now)
        used.take(line.account)
        if line.isSlow { usedBySlow[line.account, default: 0] += 1 }
    }

    private mutating func next(_ now: UInt64) -> Name? {
        while let index = turns.firstIndex(where: { mayStart($0) }) {
            let line = turns.remove(at: index)
            var names = waiting.removeValue(forKey: line) ?? []
            // Those that were cancelled are still in the line.
            while let name = names.popFirst() {
                guard waitingNames.remove(name) != nil else { continue }
                if !names.isEmpty {
                    waiting[line] = names
                    turns.append(line)
                }
                start(name, line, now)
                return name
            }
        }
        return nil
    }

    private mutating func keep(_ addresses: [SocketAddress]?, of name: Name, isSlow: Bool, _ now: UInt64) {
        if var former = answers[name] {
            former.isSlow = isSlow
            if let addresses { (former.addresses, former.time) = (addresses, now) }
            answers[name] = former
            return
        }
        guard isSlow || addresses?.isEmpty == false else { return }
        if !answerCounts.allows(name.account, limit: maximumAnswers) { forgetOld(now) }
        guard answerCounts.allows(name.account, limit: maximumAnswers) else { return }
        answers[name] = Answer(addresses: addresses ?? [], time: now, isSlow: isSlow)
        answerCounts.take(name.account)
    }

    /// Removes answers that nobody uses any more, and those that are not fresh of accounts that have no room for others. As this
    /// looks at all answers, it happens rarely.
    private mutating func forgetOld(_ now: UInt64) {
        guard now - min(now, lastCleanup) >= Self.freshTime else { return }
        lastCleanup = now
        let (counts, limit) = (answerCounts, maximumAnswers)
        answers = answers.filter { name, answer in
            let time = counts.allows(name.account, limit: limit) ? name.staleTime : Self.freshTime
            return now - min(now, answer.time) < time
        }
        answerCounts = AccountShares()
        for name in answers.keys { answerCounts.take(name.account) }
    }
}
