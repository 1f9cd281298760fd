import Authorization
import Cluster
import EventModel
import Membership
import PeerProtocol
import Router
import SansIO
import ServiceKit

/// Sends the ``ReuseNotice`` of a name to the cells of its pending accounts, until all have confirmed it.
final class NoticeRounds {
    private final class Progress {
        enum Phase {
            case sending(FormerName)
            case resting(TimerToken)
        }

        var phase: Phase?
        var count: Int = 0
        /// The accounts for which a request has had to wait since the last round began.
        var wanted: Set<AccountID> = []
        /// Who waits for the end of the round.
        var waiting: [() -> Void] = []

        /// The timeout of a call, and the pause after the round. It grows, because a cell with many policies needs time.
        var patience: Duration { .seconds(2 << min(count, 4)) }
    }

    private static let shortestPause: Duration = .milliseconds(200)

    /// The accounts whose cell runs an earlier release. No request waits for them, because only an upgrade would end that.
    private(set) var unsupported: Set<AccountID> = []
    private weak var history: NameHistory?
    private let context: RouterContext
    private var progress: [ResourceKey: Progress] = [:]

    init(_ history: NameHistory, _ router: EventRouter) {
        self.history = history
        context = router.context
    }

    /// Begins a round, unless one is running. Without pending accounts, it ends the rounds.
    func begin(_ key: ResourceKey) {
        let progress: Progress = self.progress[key] ?? Progress()
        switch progress.phase {
        case .sending?: return
        case .resting(let timer)?: context.clock.cancel(timer)
        case nil: break
        }
        guard let history, history.isActive(key.account), let record = history[key], !record.pending.isEmpty,
            let name = PrincipalKey(key.name)
        else {
            self.progress[key] = nil
            for resume in progress.waiting { resume() }
            return
        }
        self.progress[key] = progress
        progress.phase = .sending(record)
        let groups: [[AccountID]] = groups(of: record.pending, apart: progress.wanted)
        progress.wanted = []
        var open: Int = groups.count + 1
        let finish = { [weak self] in
            open -= 1
            if open == 0 { self?.end(key) }
        }
        context.clock.inPieces(groups[...], for: .account(key.account), of: 16) { [self] owners in
            let notice = ReuseNotice(name: name, account: key.account, formerID: record.id, owners: owners)
            // A suspended or moving account takes no call, so each round addresses another.
            send(notice, to: owners[progress.count % owners.count], within: progress.patience) {
                [weak history] confirmed in
                history?.confirm(confirmed, for: record, at: key)
                history?.publish(key)
                finish()
            }
        } then: {
            finish()
        }
    }

    /// Runs `resume` when the cells that respond have confirmed a name, so that policies which are saved afterwards stay.
    func afterRound(_ key: ResourceKey, _ resume: @escaping () -> Void) {
        guard let progress = progress[key], case .sending? = progress.phase else { return resume() }
        progress.waiting.append(resume)
    }

    /// Shortens the pause, because a request waits for an account.
    func hurry(_ key: ResourceKey, to owner: AccountID) {
        guard let progress = progress[key] else { return }
        if progress.wanted.isEmpty, case .resting(let timer)? = progress.phase {
            context.clock.cancel(timer)
            rest(key, for: Self.shortestPause)
        }
        progress.wanted.insert(owner)
    }

    private func end(_ key: ResourceKey) {
        guard let progress = progress[key], case .sending(let told)? = progress.phase else { return }
        progress.phase = nil
        guard let record = history?[key], record.isSameUse(as: told), !record.pending.isEmpty else { return begin(key) }
        rest(key, for: progress.wanted.isEmpty ? progress.patience : Self.shortestPause)
        progress.count += 1
        let waiting: [() -> Void] = progress.waiting
        progress.waiting = []
        for resume in waiting { resume() }
    }

    private func rest(_ key: ResourceKey, for pause: Duration) {
        let timer: TimerToken = context.clock.schedule(after: pause, for: .account(key.account)) { [weak self] in
            self?.progress[key]?.phase = nil
            self?.begin(key)
        }
        progress[key]?.phase = .resting(timer)
    }

    /// The accounts by cell. Those without a route are left out, unless they are wanted: an edge opens tunnels only on demand.
    private func groups(of owners: Set<AccountID>, apart wanted: Set<AccountID>) -> [[AccountID]] {
        var local: [AccountID] = []
        var single: [[AccountID]] = []
        var byCell: [CellIdentity: [AccountID]] = [:]
        for owner in owners.sorted() {
            if context.catalog.state.accounts.contains(owner) {
                local.append(owner)
            } else if wanted.contains(owner) {
                single.append([owner])
            } else if let cell = context.forwarder?.cell(hosting: owner) {
                byCell[cell, default: []].append(owner)
            }
        }
        let size: Int = ReuseNotice.maximumOwners
        let remote: [[AccountID]] = byCell.sorted { $0.key < $1.key }.flatMap { _, all in
            stride(from: 0, to: all.count, by: size).map { Array(all[$0...].prefix(size)) }
        }
        return (local.isEmpty ? [] : [local]) + single + remote
    }

    /// Completes with the accounts that have ended their grants.
    private func send(
        _ notice: ReuseNotice,
        to owner: AccountID,
        within timeout: Duration,
        completion: @escaping (Set<AccountID>) -> Void
    ) {
        guard context.isRemote(owner), let forwarder = context.forwarder else {
            guard let store = history?.store else { return completion([]) }
            return notice.apply(in: store, completion: completion)
        }
        let frame = CallFrame(method: ReuseNotice.method, account: owner, source: notice.account, body: notice.encoded)
        forwarder.call(frame, timeout: timeout) { [weak self] result in
            switch result {
            case .success(let body):
                self?.unsupported.subtract(notice.owners)
                completion(notice.confirmed(by: body))
            case .failure(let failure):
                if failure.code == .unsupported { self?.noteUnsupported(notice) }
                completion([])
            }
        }
    }

    private func noteUnsupported(_ notice: ReuseNotice) {
        guard !unsupported.isSuperset(of: notice.owners) else { return }
        unsupported.formUnion(notice.owners)
        context.warn(
            "a new principal has the grants of a former one of its name in a cell of an earlier release, until that is upgraded",
            ["account": "\(notice.account)", "name": "\(notice.name)", "example": "\(notice.owners[0])"]
        )
    }
}
