import Authorization
import Encryption
import EventModel
import Queues
import SansIO
import ServiceKit

/// A principal that uses a key, and where its request comes from.
package struct KeyUser {
    let subject: AccessRequest.Subject
    let origin: RequestOrigin
    /// The budget of the user's call. Without one, each use of a key is a step of its own.
    package var work: WorkBudget?
    /// See ``AccessRequest/sourceOrganization``.
    package var sourceOrganization: RemoteOrganization = .unstated
    /// False if only a Deny can refuse this user.
    package var needsAllow: Bool = true
    /// Set for a caller of another cell, whose own policies count too.
    package var callerPolicies: CallerPolicies?
    /// Whether a service uses the key through another one, as EventBridge does for secrets. Other principals always do.
    var isViaService: Bool = false

    package init(_ subject: AccessRequest.Subject, from origin: RequestOrigin, work: WorkBudget? = nil) {
        self.work = work
        self.subject = subject
        self.origin = origin
    }

    /// EventBridge itself, for a bus.
    package static func events(for bus: String, of account: AccountID) -> KeyUser {
        KeyUser(
            .service(name: "events.amazonaws.com", sourceARN: bus, sourceAccount: account),
            from: .service(sourceARN: bus, account: account)
        )
    }
}

/// What a key is used for, with the permissions that this needs (spec: kms §4).
package enum KeyAccess {
    case send
    case receive
    case bind
    case describe

    var actions: [String] {
        switch self {
        case .send: ["kms:GenerateDataKey", "kms:Decrypt"]
        case .receive: ["kms:Decrypt"]
        case .bind: ["kms:DescribeKey", "kms:Decrypt"]
        case .describe: ["kms:DescribeKey"]
        }
    }
}

/// The resource for which a key is used, by the ARN in its encryption context (spec: kms §4).
package enum KeyScope {
    /// A bus, or an archive of this bus.
    case bus(String)
    case queue(String)
    case schedule(String)
    case pipe(String)
    /// The secret of a connection.
    case secret(String)
    /// By the ARN without `:*`.
    case logGroup(String)

    package static func connection(_ key: ResourceKey) -> KeyScope {
        let secret = "secret:events!connection/\(key.name)/*"
        let arn = ARN(service: "secretsmanager", region: key.region, account: "\(key.account)", resource: secret)
        return .secret(arn.description)
    }

    /// The service in `kms:ViaService`, and the pair of the encryption context.
    var names: (service: String, key: String, arn: String) {
        switch self {
        case .bus(let arn): ("events", "aws:events:event-bus:arn", arn)
        case .queue(let arn): ("sqs", "aws:sqs:arn", arn)
        case .schedule(let arn): ("scheduler", "aws:scheduler:schedule:arn", arn)
        case .pipe(let arn): ("pipes", "aws:pipe:arn", arn)
        case .secret(let arn): ("secretsmanager", "SecretARN", arn)
        case .logGroup(let arn): ("logs", "aws:logs:arn", arn)
        }
    }
}

extension KeyedResource {
    /// The kept letters of a bus share its binding, unless they are detached. So do those of a queue.
    package init(_ stored: QueueKey) {
        let queue: QueueKey = stored.expiredFrom ?? stored.whole
        if case .bus(let bus)? = queue.keptOrigin, queue.name == KeptOrigin.bus(bus).queueName {
            self.init(.bus, region: queue.region, account: queue.account, name: bus)
        } else {
            self.init(.queue, region: queue.region, account: queue.account, name: queue.name)
        }
    }
}
