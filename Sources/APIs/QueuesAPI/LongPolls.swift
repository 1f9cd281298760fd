import AWSWire
import Authorization
import Encryption
import EventModel
import KeyManagement
import Queues
import SansIO
import StorePorts

/// The receives that may be waiting. After a change of credentials, policies or keys, it ends those that would now be refused, before they take a message.
///
/// Such a receive returns no messages, and the caller's next one gets the error.
final class LongPolls {
    private struct Poll {
        let request: QueueRequest<Void>
        var token: QueueReceiveToken?
        /// Whether a review of it is scheduled.
        var isDue: Bool = false
    }

    private let driver: QueueDriver
    private let keys: KeyCatalog?
    private let clock: any ClockPort
    private var polls: [UInt64: Poll] = [:]
    private var lastNumber: UInt64 = 0

    init(driver: QueueDriver, keys: KeyCatalog?, clock: any ClockPort) {
        self.driver = driver
        self.keys = keys
        self.clock = clock
    }

    /// Returns the number of the poll.
    func add(_ request: QueueRequest<Void>) -> UInt64 {
        lastNumber += 1
        polls[lastNumber] = Poll(request: request)
        return lastNumber
    }

    /// The poll may have ended already.
    func set(_ token: QueueReceiveToken, of number: UInt64) { polls[number]?.token = token }

    func remove(_ number: UInt64) { polls[number] = nil }

    /// Follows a change of the identities or keys of an account, or of all.
    func noteIdentities(of changed: AccountID?) {
        review { changed == nil || $0.call.caller.account == changed || $0.resource.account == changed }
    }

    /// Follows a change of one of an account's queues.
    func noteQueues(of account: AccountID) {
        review { (request: QueueRequest<Void>) -> Bool in
            guard request.resource.account == account, let former = request.address,
                let queue = driver.queue(former.key)
            else { return false }
            return !queue.attributes.policy.hasSameTexts(as: former.attributes.policy) || queue.tags != former.tags
                || keys?.key(of: KeyedResource(queue.key)) != nil
        }
    }

    /// Each caller's account pays for the decisions, in its next turns. The change is complete by then.
    private func review(where isAffected: (QueueRequest<Void>) -> Bool) {
        var due: [AccountID: [UInt64]] = [:]
        for (number, poll) in polls where !poll.isDue && isAffected(poll.request) {
            due[poll.request.call.caller.account, default: []].append(number)
        }
        for account in due.keys.sorted() {
            let numbers: [UInt64] = (due[account] ?? []).sorted()
            for number in numbers { polls[number]?.isDue = true }
            clock.yield(for: .account(account)) { [weak self, clock] in
                clock.inPieces(numbers[...], for: .account(account), { self?.endIfRefused($0) }, then: {})
            }
        }
    }

    private func endIfRefused(_ number: UInt64) {
        polls[number]?.isDue = false
        guard let poll = polls[number], let token = poll.token, let key = poll.request.address?.key else { return }
        let resource: PolicyResource = Resolved<QueueKey>(key, in: driver).resource
        var user: KeyUser = poll.request.call.keyUser
        user.work = user.work?.successor()
        // The driver itself reports a key that is disabled.
        var isKeyDenied: Bool = false
        if case .denied? = keys?.fault(of: key, .receive, by: user)?.reason { isKeyDenied = true }
        guard isKeyDenied || poll.request.refusalAfterWait(on: resource) != nil else { return }
        driver.endWait(token)
    }
}
