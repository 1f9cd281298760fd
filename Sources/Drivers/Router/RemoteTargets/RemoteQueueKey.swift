import Authorization
import Cluster
import Delivery
import Encryption
import EventModel
import KeyManagement
import PeerProtocol
import Queues
import SansIO
import StorePorts

/// The KMS key of a queue in another cell, as a sender has learned it.
///
/// Only the queue's cell knows the key, and only the sender's cell knows the sender's guardrails and the policies of its role. So
/// each message names the key that its sender has checked, and the queue's cell responds to any other with the right one.
final class RemoteQueueKey {
    /// Below the limit of a verdict's reason, so that the text arrives whole.
    private static let maximumBytes: Int = 1_000
    /// Stands for aliases that do not fit. No alias has this name.
    private static let omittedAliases: String = "*"
    private static let inquiryInterval: Duration = .seconds(1)
    private static let inquiryTimeout: Duration = .seconds(10)

    /// The ARN of the key and the names of its aliases, with spaces between them; empty for no key.
    private(set) var text: String = ""
    private var nextInquiry: Timestamp = .zero

    /// The ``text`` of a queue of this cell.
    static func text(of queue: QueueKey, in keys: KeyCatalog) -> String {
        guard let arn = keys.key(of: KeyedResource(queue)) else { return "" }
        let text: String = ([arn] + keys.aliasNames(ofARN: arn)).joined(separator: " ")
        return text.utf8.count <= maximumBytes ? text : "\(arn) \(omittedAliases)"
    }

    /// Takes the key from a response that names one.
    func learn(from result: Result<PeerVerdict, ForwardFailure>) {
        if case .success(.target(.resend, let named)) = result, !named.isEmpty { text = named }
    }

    /// The Deny that keeps a sender from using the key. The key's own policy has to allow it, so the sender needs no Allow.
    func denial(for given: KeyUser, on queue: PolicyResource, in keys: KeyCatalog) -> KeyFault? {
        let names: [String] = text.split(separator: " ").map(String.init)
        guard let arn = names.first else { return nil }
        var user: KeyUser = given
        user.needsAllow = false
        let aliases: [String] = names.dropFirst().filter { $0 != Self.omittedAliases }
        var key: PolicyResource = keys.foreignKey(arn, aliases: aliases, of: queue).inRemoteCell
        key.hasUnknownAliases = names.last == Self.omittedAliases
        return keys.fault(on: key, .send, for: .queue(queue.arn), region: queue.region ?? "", by: user)
    }

    /// Asks whether the queue still has this key, because no message finds that out while the key is denied.
    func refresh(with template: ForwardEntry, at owner: AccountID, in context: RouterContext) {
        guard let forwarder = context.forwarder, context.clock.now >= nextInquiry else { return }
        nextInquiry = .distantFuture
        var message: TargetMessage = TargetMessage(payload: [])
        message.checkedKey = ""
        let entry: ForwardEntry = ForwardEntry(id: .hypothetical, like: template, message: message)
        forwarder.inquire(entry, to: owner, timeout: Self.inquiryTimeout) { [self, clock = context.clock] result in
            nextInquiry = clock.now + Self.inquiryInterval
            switch result {
            case .success(.target(.resend, _)): learn(from: result)
            // The queue has no key, or refuses the sender anyway. The next message gets that verdict.
            case .success: text = ""
            case .failure: break
            }
        }
    }
}
