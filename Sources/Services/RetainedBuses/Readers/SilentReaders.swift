import BusFeeds
import EventModel
import Router
import SansIO
import ServiceKit

/// Forgets the subscribers that have ceased to exist without detaching, as through a purge or a restore of either side.
///
/// It regularly asks the accounts of those that have made no request lately. One that is forgotten and returns attaches again.
final class SilentReaders {
    static let interval: Duration = .seconds(900)

    private let roster: ReaderRoster
    private let rollCall: RollCall
    private let context: RouterContext
    /// The owners whose next round is scheduled or under way.
    private var watched: Set<AccountID> = []

    init(_ router: EventRouter, roster: ReaderRoster) {
        (self.roster, rollCall, context) = (roster, RollCall(router), router.context)
        router.accountObservers.append { [weak self] in self?.noteChange(of: $0) }
    }

    /// Begins the rounds of an owner. They go on while it has subscribers.
    func watch(_ owner: AccountID) {
        guard watched.insert(owner).inserted else { return }
        _ = context.clock.schedule(after: Self.interval, for: .account(owner)) { [weak self] in self?.begin(owner) }
    }

    private func noteChange(of account: AccountID) {
        guard context.catalog.state.moves[account] == .purge else { return }
        for bus in roster.buses(of: nil) {
            for reader in roster.allReaders(of: bus) where reader.link.subscriber.account == account {
                reader.isPurged = true
            }
        }
    }

    private func begin(_ owner: AccountID) {
        var silent: [AccountID: [Reader]] = [:]
        let keys: [ResourceKey] = roster.table.keys(of: owner)
        context.clock.inPieces(keys[...], for: .account(owner)) { [roster] key in
            guard let reader = roster.reader(at: key) else { return }
            if !reader.isHeard { silent[reader.link.subscriber.account, default: []].append(reader) }
            reader.isHeard = false
        } then: { [weak self] in
            self?.ask(silent.sorted { $0.key > $1.key }.map { $0.value[...] }, of: owner)
        }
    }

    /// Asks one question at a time, from the end of the list, which has the subscribers of each account.
    private func ask(_ accounts: [ArraySlice<Reader>], of owner: AccountID) {
        var rest: [ArraySlice<Reader>] = accounts
        guard context.isServing, !context.isPaused(owner), let readers = rest.popLast() else {
            watched.remove(owner)
            if context.isServing, context.hosts(owner), !roster.buses(of: owner).isEmpty { watch(owner) }
            return
        }
        let asked: [Reader] = Array(readers.prefix(RollCall.maximumLinks))
        rollCall.ask(about: asked.map { $0.link }) { [weak self] answer in
            guard let self else { return }
            // What is said of the account holds for all its subscribers, so one that is out of reach is asked once.
            let answered: [Reader] = if case .exists = answer { asked } else { Array(readers) }
            if answered.count < readers.count { rest.append(readers.dropFirst(answered.count)) }
            roster.forget(note(answer, about: answered)[...], of: owner) { [weak self] in
                self?.context.clock.yield(for: .account(owner), as: "asking about subscribers") { [weak self] in
                    self?.ask(rest, of: owner)
                }
            }
        }
    }

    /// Returns the subscribers that are gone.
    private func note(_ answer: RollCall.Answer, about readers: [Reader]) -> [Reader] {
        let now: Timestamp = context.clock.now
        var gone: [Reader] = []
        for (index, reader) in readers.enumerated() where !reader.isHeard {
            switch answer {
            case .exists(let flags):
                (reader.progress.unhosted, reader.isPurged) = (nil, false)
                if !flags[index] { gone.append(reader) }
            case .unhosted:
                // A removed account can be added again, and a purge in another cell looks the same from here.
                reader.progress.unhosted = reader.progress.unhosted ?? now
                if reader.isPurged { gone.append(reader) }
            case .unknown: reader.progress.unhosted = nil
            }
            roster.saveLater(reader)
        }
        return gone
    }
}
