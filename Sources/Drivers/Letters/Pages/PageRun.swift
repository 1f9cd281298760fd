import Authorization
import EventModel
import Queues
import SansIO
import StorePorts

/// Does what a request asks with the messages of one page.
final class PageRun {
    private struct Handed {
        let letter: StoredLetter
        let handover: LetterHandover
        /// The cursor of a page that begins with the letter.
        let cursor: MessageKey?
    }

    var withholds: (StoredLetter) -> Bool = { _ in false }
    /// Replaces the way of letters to their targets.
    var detour: ((StoredLetter) -> Result<LetterHandover, LetterFault>)?

    private let request: LetterRequest
    private let redrive: any PageRedrive
    private let host: any PagingHost
    /// Nil unless another cell has the queue.
    private let remoteQueues: (any RemoteLetterQueues)?
    private var page: LetterPage = LetterPage()
    private var handovers: [Handed] = []
    private var receivers: [MessageKey: AccountID] = [:]
    private var purged: [MessageKey] = []
    private var names: [TextKey: [String]] = [:]

    init(
        _ request: LetterRequest,
        redrive: any PageRedrive,
        host: any PagingHost,
        remoteQueues: (any RemoteLetterQueues)?
    ) {
        self.request = request
        self.redrive = redrive
        self.host = host
        self.remoteQueues = remoteQueues
    }

    func start(
        with messages: [QueuedMessage],
        end: MessageKey?,
        completion: @escaping LetterPage.Completion
    ) {
        let letters: [(MessageKey, StoredLetter?)] = messages.map { message in
            guard var letter = StoredLetter(message), isOwn(letter) else {
                return (message.key, request.queue.expiredFrom.flatMap { StoredLetter(message, expiredIn: $0) })
            }
            letter.followRenaming(in: host.catalog) { host.work(of: request.queue.account) }
            return (message.key, letter)
        }
        receivers = messages.receivers
        page.cursor = request.after
        page.isLast = letters.isEmpty
        page.end = end
        page.isExport = request.action == .export
        guard request.action == .plan || request.action == .redrive, detour == nil else {
            return take(letters[...], completion: completion)
        }
        let chosen: [StoredLetter] = letters.compactMap { $0.1 }.filter { request.choice.includes($0, names: &names) }
        redrive.prepare(chosen) { [self] in take(letters[...], completion: completion) }
    }

    private func isOwn(_ letter: StoredLetter) -> Bool {
        request.owner.map { ARN(letter.rule)?.account == $0.description || letter.subscriber == $0 } ?? true
    }

    /// Letters with many policies to compile take several turns. A page that changes something ends early instead, because its
    /// targets must not change between their checks and the write.
    private func take(_ letters: ArraySlice<(MessageKey, StoredLetter?)>, completion: @escaping LetterPage.Completion) {
        let turnEnd: Int = host.decider.loadingSteps + PolicyDecider.loadingStepsPerTurn
        for index in letters.indices {
            let (key, letter) = letters[index]
            if let end = request.before, key >= end {
                page.isLast = true
                break
            }
            guard let letter else {
                page.skipped[key] = .other
                page.cursor = key
                continue
            }
            if request.choice.includes(letter, names: &names) {
                if max(page.letters.count, purged.count + handovers.count + redrive.count) >= request.limit { break }
                if host.decider.loadingSteps > turnEnd {
                    if request.action.isChange { break }
                    return host.clock.yield(for: .account(request.queue.account)) { [self] in
                        take(letters[index...], completion: completion)
                    }
                }
                guard take(letter) else { break }
            }
            page.cursor = key
        }
        guard request.action != .purge else { return remove(purged, page, completion: completion) }
        redrive.carryOut(page, removing: remove) { [self] result in
            guard case .success(let page) = result else { return completion(result) }
            handOver(page, completion: completion)
        }
    }

    /// Notes what to do with a letter; false if it has to wait.
    private func take(_ letter: StoredLetter) -> Bool {
        let action: LetterRequest.Action = request.action
        if withholds(letter) || request.usesEvents && host.lacksKey(of: letter) {
            // The page must not tell whether such a letter has one of the events.
            if !request.choice.isByEvent { page.skipped[letter.key] = .withheld }
            return true
        }
        guard request.choice.includesEvent(of: letter) else { return true }
        if action != .peek, action != .export { page.found += request.choice.ids(of: letter) }
        if letter.isReceived, !action.isView {
            page.skipped[letter.key] = .received
            return true
        }
        switch action {
        case .count: page.add(letter)
        case .peek, .export: page.letters.append(letter)
        case .purge:
            page.add(letter)
            purged.append(letter.key)
        case .plan, .redrive, .send:
            switch detour?(letter).map(LetterWay.handover) ?? redrive.way(of: letter) {
            case .failure(let obstacle): page.add(letter, obstacle: obstacle.text)
            case .success where action == .plan: page.add(letter)
            case .success(.handover(let handover)):
                handovers.append(Handed(letter: letter, handover: handover, cursor: page.cursor))
            case .success(.batched(let add)): return add(&page)
            }
        }
        return true
    }

    /// Runs the handovers, and then removes the letters that were taken.
    private func handOver(_ page: LetterPage, completion: @escaping LetterPage.Completion) {
        guard !handovers.isEmpty else { return completion(.success(page)) }
        HandoverRun(handovers.map { $0.handover }, of: request.queue.account, host: host) { [self] outcomes in
            var page: LetterPage = page
            var taken: [MessageKey] = []
            var waiting: Handed?
            for (handed, outcome) in zip(handovers, outcomes) {
                let letter: StoredLetter = handed.letter
                switch outcome {
                case .taken:
                    taken.append(letter.key)
                    page.add(letter)
                case .refused(let reason): page.add(letter, obstacle: reason)
                case .later(let reason):
                    page.wait = page.wait ?? reason
                    waiting = waiting ?? handed
                }
            }
            if let waiting { page.rewind(to: waiting.letter.key, cursor: waiting.cursor) }
            remove(taken, page, completion: completion)
        }.start()
    }

    private func remove(_ keys: [MessageKey], _ page: LetterPage, completion: @escaping LetterPage.Completion) {
        guard !keys.isEmpty else { return completion(.success(page)) }
        let finish: (Result<Int, LetterFault>) -> Void = { [request] result in
            completion(
                result.map { count in
                    var page: LetterPage = page
                    // What a consumer has deleted meanwhile was sent all the same, but not removed here.
                    page.done += request.action == .purge ? count : keys.count
                    return page
                }
            )
        }
        if let remoteQueues { return remoteQueues.remove(keys, from: request.queue, completion: finish) }
        host.queues.remove(keys, from: request.queue, receivers: receivers) { [host, request] result in
            host.noteChange(ofLettersIn: request.queue, lost: 0)
            if request.action != .redrive, case .success = result { host.noteRemoval(of: keys, from: request.queue) }
            finish(result.mapError { LetterFault($0, request.queue) })
        }
    }
}
