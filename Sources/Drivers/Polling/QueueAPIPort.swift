import Authorization
import EventModel
import Queues
import StorePorts

/// The role with which a service reads a queue.
package struct QueueReader {
    package let role: String
    package let session: String
    package let account: AccountID
    /// The service principal that the role must trust for ``sourceARN``.
    package let service: String
    package let sourceARN: String

    package init(role: String, session: String, account: AccountID, service: String, sourceARN: String) {
        self.role = role
        self.session = session
        self.account = account
        self.service = service
        self.sourceARN = sourceARN
    }

    var subject: AccessRequest.Subject { .role(arn: role, session: session, account: account) }
}

/// This node's SQS API without HTTP and signatures. It checks policies, keys and quotas, and reaches the queues of other cells.
package protocol QueueAPIPort: AnyObject {
    /// Calls an operation, and returns a function that ends its wait.
    func call(
        _ operation: SourceOperation,
        _ input: JSONObject,
        on queue: QueueKey,
        as reader: QueueReader,
        completion: @escaping QueueSource.Completion
    ) -> () -> Void

    /// The message that a receipt handle names; nil unless it is a handle of this queue.
    func messageKey(ofReceipt handle: String, in queue: Queue) -> MessageKey?
}
