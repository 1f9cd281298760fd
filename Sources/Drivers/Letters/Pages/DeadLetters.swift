import Accounting
import EventModel
import Queues
import RuleCatalog
import SansIO
import StorePorts

/// The dead letters of this cell, for operators: they are found, shown, sent to their targets again, and removed.
///
/// Whoever asks goes from page to page, so nothing here outlives a request, and a restart needs no recovery.
public final class DeadLetters {
    private let host: any PagingHost
    private let remoteQueues: any RemoteLetterQueues
    private let makeRedrive: (RedriveOrder) -> any PageRedrive
    /// The queues whose letters are being redriven or removed by a page.
    private var busy: Set<QueueKey> = []
    /// How the services of functions and MQTT sources take their letters back.
    package var plans: [StoredLetter.Kind: LetterHandover.Plan] = [:]
    /// The most queues that ``queues(of:completion:)`` finds.
    public static let mostQueues = 1_000
    private static let pageBytes: UInt64 = 512 << 10

    package init(
        host: any PagingHost,
        remoteQueues: any RemoteLetterQueues,
        makeRedrive: @escaping (RedriveOrder) -> any PageRedrive
    ) {
        self.host = host
        self.remoteQueues = remoteQueues
        self.makeRedrive = makeRedrive
    }

    /// A key that is higher than that of every letter so far. Letters that come back later have higher ones.
    public var end: MessageKey { MessageKey(major: host.store.nextSequence(), minor: 0) }

    /// Finds the dead-letter queues of deliveries: those that a target names, and those whose first message is a dead letter.
    ///
    /// - Parameters:
    ///   - account: the owner of the queues; nil for all.
    ///   - isForOwner: whether to ignore the targets of other accounts.
    ///   - remote: receives the queues of other cells that targets name, before the completion.
    ///   - completion: receives the first queues by region, account and name, with their sizes.
    public func queues(
        of account: AccountID?,
        isForOwner: Bool = false,
        remote: @escaping ([QueueKey]) -> Void = { _ in },
        completion: @escaping ([(queue: QueueKey, size: QueueSize)]) -> Void
    ) {
        var named: Set<QueueKey> = []
        let state = host.catalog.state
        host.clock.inPieces(Array(state.revisions.keys)[...], for: .account(isForOwner ? account : nil)) { key in
            guard !isForOwner || state.revision(key)?.bus.account == account else { return }
            // The cell of a subscriber lists its queue.
            if let subscription = state.revision(key)?.target.subscription,
                !state.accounts.contains(subscription.account)
            {
                return
            }
            let letters = state.revision(key)?.target.definition["DeadLetterConfig"]?.object?["Arn"]?.string
            guard let queue = letters.flatMap({ ARN($0) }).flatMap({ QueueKey($0) }) else { return }
            if account == nil || queue.account == account { named.insert(queue) }
        } then: { [self] in
            remote(named.filter(isRemote).sorted { $0.description < $1.description })
            host.queues.find(of: account) { [named] queue, size in
                size.count > 0 || named.contains(queue)
            } completion: { [self, named] queues in
                choose(among: queues, named) { [self] found in
                    completion(found.compactMap { queue in host.queues.size(of: queue).map { (queue, $0) } })
                }
            }
        }
    }

    /// The first kept queues that have letters, by account and age. There is one more than ``mostQueues`` if the list is cut.
    package func keptQueues(of account: AccountID?, in region: String? = nil) -> [KeptQueue] {
        var found: [KeptQueue] = []
        for owner in account.map({ [$0] }) ?? host.queues.accountsWithKeptQueues where found.count <= Self.mostQueues {
            found += host.queues.wholeKeptQueues(of: owner).filter {
                $0.size.count > 0 && (region == nil || $0.key.region == region)
            }
        }
        return Array(found.prefix(Self.mostQueues + 1))
    }

    /// Keeps the first queues that a target names, or whose first message is a dead letter.
    private func choose(among queues: [QueueKey], _ named: Set<QueueKey>, completion: @escaping ([QueueKey]) -> Void) {
        var rest = queues[...]
        var found: [QueueKey] = []
        func goOn() {
            while found.count <= Self.mostQueues, let queue = rest.popFirst() {
                guard !named.contains(queue) else {
                    found.append(queue)
                    continue
                }
                guard host.queues.size(of: queue) != nil else { continue }
                return host.queues.look(into: queue, after: nil, limit: 1, bytes: 1) { result in
                    if let first = try? result.get().first, StoredLetter(first) != nil { found.append(queue) }
                    goOn()
                }
            }
            completion(found)
        }
        goOn()
    }

    /// Does something with the next letters of a queue. `refusal` says why the caller may not send a letter its way.
    /// `withholds` tells which letters it may not read, and `detour` replaces the way to their targets.
    package func page(
        _ request: LetterRequest,
        refusal: @escaping (LetterRoute) -> String? = { _ in nil },
        withholds: @escaping (StoredLetter) -> Bool = { _ in false },
        detour: LetterHandover.Plan? = nil,
        completion: @escaping (Result<LetterPage, LetterFault>) -> Void
    ) {
        precondition(request.action != .send || detour != nil, "letters need a destination")
        let changes = request.action.isChange
        // Otherwise, deliveries would begin whose letters cannot be removed.
        guard !changes || !host.queues.paused.contains(request.queue.account) else {
            let notice: String? = host.suspensionNotice(of: request.queue.account)
            return completion(.failure(notice.map { LetterFault(text: $0) } ?? LetterFault(.busy, request.queue)))
        }
        guard !changes || busy.insert(request.queue).inserted else {
            var page = LetterPage()
            page.wait = "another command works on the queue"
            page.cursor = request.after
            return completion(.success(page))
        }
        let finish = { [self] (result: Result<LetterPage, LetterFault>) in
            if changes { busy.remove(request.queue) }
            completion(result)
        }
        look(request) { [self] result, end in
            switch result {
            case .failure(let fault): finish(.failure(fault))
            case .success(let messages):
                let budget: WorkBudget = host.work(of: request.queue.account)
                let order = RedriveOrder(queue: request.queue, budget: budget, refusal: refusal, plans: plans)
                let run: PageRun = PageRun(
                    request,
                    redrive: request.queue.expiredFrom.map { ExpiredRedrive(into: $0, order, queues: host.queues) }
                        ?? makeRedrive(order),
                    host: host,
                    remoteQueues: isRemote(request.queue) ? remoteQueues : nil
                )
                run.withholds = withholds
                run.detour = detour.map { plan in { plan($0, budget) } }
                run.start(with: messages, end: end, completion: finish)
            }
        }
    }

    /// Reads the messages of a page, and the end of a queue of another cell.
    private func look(
        _ request: LetterRequest,
        completion: @escaping (Result<[QueuedMessage], LetterFault>, _ end: MessageKey?) -> Void
    ) {
        let queue = request.queue
        if queue.isKept, host.queues.size(of: queue) == nil {
            // A kept queue exists only while it is needed.
            if host.catalog.state.accounts.contains(queue.account) { return completion(.success([]), nil) }
            let text: String = "This cell does not host account \(queue.account): ask its cell for its kept letters."
            return completion(.failure(LetterFault(text: text)), nil)
        }
        guard !isRemote(queue) else {
            return remoteQueues.look(request) { completion($0.map(\.messages), try? $0.get().end) }
        }
        host.queues.look(
            into: queue,
            after: request.after,
            limit: request.mostRead,
            bytes: Self.pageBytes,
            needsKey: request.usesEvents,
            for: request.choice.busOwner
        ) {
            completion($0.mapError { LetterFault($0, queue) }, nil)
        }
    }

    /// Whether another cell has a queue. The store keeps the queues of an account that was removed here.
    public func isRemote(_ queue: QueueKey) -> Bool {
        host.isRemote(queue.account) && host.queues.size(of: queue) == nil
    }
}

extension LetterFault {
    package init(_ fault: QueueFault, _ queue: QueueKey) {
        switch fault {
        case .noSuchQueue: text = "The queue \(queue) does not exist."
        case .busy:
            text = "The account of the queue \(queue) is moving to another cell, or is suspended: try again later."
        case .key(let fault): text = "The queue \(queue) cannot be read. \(fault.message)"
        case .store(let error): text = "The queue \(queue) cannot be read or changed: \(error.reason)."
        default: text = "The queue \(queue) cannot be read: \(fault)."
        }
    }
}
