import Accounting
import EventModel
import SansIO
import StorePorts

/// Letters of a store of format 6 or earlier count for no quota, so that an upgrade refuses nobody.
///
/// The row of a kept queue has the bytes that are exempt. A row of such a store lacks them, and all its letters are exempt until the next
/// one comes. The number falls whenever the queue becomes smaller than it.
extension QueueDriver {
    /// Counts the new size of a kept queue for its account, or for the share of its subscriber.
    func count(letters bytes: Int, in state: QueueState) {
        let former: Int = Int(state.size.bytes)
        let allowance: Int = state.queue.exemptBytes ?? .max
        let exempt: Int = min(bytes, allowance) - min(former, allowance)
        state.usage.keep(bytes - former)
        state.usage.exempt(exempt)
        if let subscriber = state.queue.key.receiver {
            state.usage.share(of: subscriber).addLetters(
                bytes - former - exempt,
                in: state.queue.number,
                isEmpty: bytes == 0
            )
        }
        if exempt < 0, state.queue.exemptBytes != nil { setExemption(bytes, of: state) }
    }

    /// Makes further letters of a kept queue count. Called before they are written.
    func endExemption(of state: QueueState) {
        if state.queue.exemptBytes == nil { setExemption(Int(state.size.bytes), of: state) }
    }

    private func setExemption(_ bytes: Int, of state: QueueState) {
        state.queue.exemptBytes = bytes
        let account: AccountID = state.queue.key.account
        guard queuesByNumber[state.queue.number] === state, !state.isSavingExemption else { return }
        state.isSavingExemption = true
        changes.run(for: account.number) { [self] end in
            state.isSavingExemption = false
            guard queuesByNumber[state.queue.number] === state, !paused.contains(account) else { return end {} }
            var change: ConfigurationChange = state.queue.write
            change.usesReserve = true
            // After a failure, the next start exempts more than it has to.
            store.configure([change]) { _ in end {} }
        }
    }
}
