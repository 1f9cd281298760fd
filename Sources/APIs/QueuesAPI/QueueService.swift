import AWSWire
import Authorization
import EventModel
import KeyManagement
import Queues
import SansIO
import ServiceKit
import SigV4

/// The SQS operations that Busbar has (spec: control §13), over one shard's ``QueueDriver``.
///
/// Every operation is authorised: principals of the queue's account may do what no policy denies, and those of other accounts
/// only what the queue's policy allows.
public final class QueueService: APIService {
    let driver: QueueDriver
    let access: any AccessDecider
    let quotas: Quotas
    let digest: any SigV4Digest
    /// Finds the queue that the field `QueueUrl` names.
    let byURL: Resolver<Queue?>
    /// Whether requests that only AWS refuses are refused too.
    let isStrict: Bool
    /// The keys of queues; nil if no queue can have one.
    let keys: KeyCatalog?
    /// Recognizes retries; without it, each attempt of a call counts.
    package var callMemory: CallMemory?
    private(set) var longPolls: LongPolls?
    /// Is told of each new queue policy that probably does not do what its author wants.
    public var onDoubtfulPolicy: (_ queue: String, _ warning: String) -> Void = { _, _ in }

    /// Creates the service.
    ///
    /// - Parameters:
    ///   - driver: the queues of the shard.
    ///   - access: evaluates policies.
    ///   - quotas: limits of the service.
    ///   - digest: computes the deduplication ids of FIFO queues.
    ///   - keys: the keys of queues.
    ///   - isStrict: whether requests that only AWS refuses are refused too.
    package init(
        driver: QueueDriver,
        access: any AccessDecider,
        quotas: Quotas,
        digest: any SigV4Digest,
        keys: KeyCatalog?,
        isStrict: Bool
    ) {
        self.driver = driver
        self.access = access
        self.quotas = quotas
        (self.digest, self.keys, self.isStrict) = (digest, keys, isStrict)
        byURL = .byURL(in: driver)
    }

    /// Makes changes of policies hold for the long polls that are waiting. Without it, they are authorized only when they begin.
    package func reviewLongPolls(after decider: PolicyDecider, on clock: any ClockPort) {
        let polls: LongPolls = LongPolls(driver: driver, keys: keys, clock: clock)
        longPolls = polls
        decider.changeObservers.append { [weak polls] in polls?.noteIdentities(of: $0) }
        driver.onRecord = { [weak polls, earlier = driver.onRecord] key, bytes, account in
            earlier(key, bytes, account)
            polls?.noteQueues(of: account)
        }
    }

    /// Reports what is doubtful about a new policy.
    func tellDoubts(_ changes: [QueueAttributeChange], of key: QueueKey) {
        let redrive = changes.first { $0.name == "RedrivePolicy" }?.value.flatMap { RedrivePolicy($0) }
        if let redrive, QueueKey(redrive.deadLetterTarget) == key {
            onDoubtfulPolicy(key.description, "the RedrivePolicy names the queue itself, so it moves no messages")
        }
        guard let text = changes.first(where: { $0.name == "Policy" })?.value, !text.isEmpty else { return }
        for warning in access.warnings(aboutPolicy: text) { onDoubtfulPolicy(key.description, warning) }
    }
}
