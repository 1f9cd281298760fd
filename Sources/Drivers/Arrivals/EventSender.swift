import Authorization
import EventModel
import RuleCatalog
import SansIO

/// The sender of events to a bus, as policies see it.
package struct EventSender {
    package var subject: AccessRequest.Subject
    /// The ARN that notices show: the caller's or the rule's.
    package var name: String
    /// The role that the service assumes for a rule; nil without one.
    package var role: AssumedRole?
    /// Whether a rule sends the events; false for a caller.
    package var isRule: Bool
    package var isRoot: Bool
    package var origin: RequestOrigin
    /// Set if another account has put the rule's target, without a role. The events must be allowed for that account too.
    package var author: Author?

    package init(
        subject: AccessRequest.Subject,
        name: String,
        role: AssumedRole? = nil,
        isRule: Bool,
        isRoot: Bool,
        origin: RequestOrigin
    ) {
        self.subject = subject
        self.name = name
        self.role = role
        self.isRule = isRule
        self.isRoot = isRoot
        self.origin = origin
    }

    package struct AssumedRole {
        package var arn: String
        /// The ARN of the rule, or of the group of schedules.
        package var rule: String
        package var account: AccountID
        package var service = ServicePrincipal.events
        /// Set if the rule belongs to another account than the role.
        package var boundUse: BoundUse?

        package init(arn: String, rule: String, account: AccountID, service: String = ServicePrincipal.events) {
            (self.arn, self.rule, self.account) = (arn, rule, account)
            self.service = service
        }
    }

    /// The use of a role by a rule of another account. It is an object, so that other senders do not grow.
    package final class BoundUse {
        package let ruleAccount: AccountID
        /// That of the target; nil if another cell has the rule.
        package let subscription: Subscription?
        /// What that cell states about the account of the rule.
        package let organization: RemoteOrganization
        /// Whether the event comes from the subscriber's own dead-letter queue, so that the rule's account has no say any more.
        package var isRedrive: Bool = false

        package init(by account: AccountID, subscription: Subscription?, organization: RemoteOrganization) {
            ruleAccount = account
            self.subscription = subscription
            self.organization = organization
        }
    }

    /// The account that has put a target without a role. It is an object, so that other senders do not grow.
    package final class Author {
        private static let prefix: String = "author:"

        package let account: AccountID
        /// Nil if another cell has the rule.
        package let subscription: Subscription?

        package init(_ subscription: Subscription) {
            account = subscription.account
            self.subscription = subscription
        }

        /// Reads ``session``.
        package init?(session: String) {
            guard session.hasBytePrefix(Self.prefix),
                let named = AccountID(String(session.dropFirst(Self.prefix.count)))
            else { return nil }
            account = named
            subscription = nil
        }

        /// Tells another cell of the author, in place of the session that a root does not have. It can only restrict access.
        package var session: String { "\(Self.prefix)\(account)" }
    }

    /// Whether the sender is the root of that account, which only a policy of the bus can refuse.
    package func isRoot(of account: AccountID) -> Bool {
        guard isRoot, role == nil, author == nil, case .principal(_, let own) = subject else { return false }
        return own == account
    }
}

/// The services that send events, as policies name them.
package enum ServicePrincipal {
    /// Delivers for rules.
    package static let events: String = "events.amazonaws.com"
    /// Delivers for schedules.
    package static let scheduler: String = "scheduler.amazonaws.com"
    /// Reads and delivers for pipes.
    package static let pipes: String = "pipes.amazonaws.com"
    /// Sends the results of functions.
    package static let lambda: String = "lambda.amazonaws.com"
}
