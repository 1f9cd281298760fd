import EventModel
import SansIO

/// Marks a target that another account has put. If it has a role of that account, the role's cell has the matching binding
/// (decision 77).
public struct Subscription: Sendable, Equatable {
    /// The account that has put the target. With a role, also that of the role and of the bus that gets the events.
    package let account: AccountID
    /// The ARN of the user, role or root that has put the target. The policy of the bus must go on allowing that.
    package let principal: String
    /// The name of its session, or the former names of a user.
    package let session: String
    /// The organization that was proven then.
    package let organization: OrganizationPlace?
    /// Whether another account has changed since then which events the target gets.
    package var isVoid: Bool = false
    /// Whether only the account is known, so that any of its principals may have put the target. It is never stored.
    package var isPresumed: Bool = false

    package init(account: AccountID, principal: String, session: String, organization: OrganizationPlace?) {
        self.account = account
        self.principal = principal
        self.session = session
        self.organization = organization
    }

    /// Whether the ARN of a role names an account.
    package static func isRole(_ text: String?, of account: AccountID) -> Bool {
        text.flatMap { ARN($0) }.flatMap { AccountID($0.account) } == account
    }
}

extension Subscription {
    package var json: JSONValue {
        var object: JSONObject = [
            "account": .string(account.description), "principal": .string(principal), "session": .string(session),
            "isVoid": .bool(isVoid),
        ]
        if let organization {
            object["organization"] = .string(organization.id)
            object["paths"] = .array(organization.paths.map(JSONValue.string))
            object["hasUnprovenPaths"] = .bool(organization.hasUnprovenPaths)
        }
        return .object(object)
    }

    package init?(json: JSONValue) {
        guard let object = json.object, let number = object["account"]?.string, let account = AccountID(number),
            let principal = object["principal"]?.string, let session = object["session"]?.string,
            let isVoid = object["isVoid"]?.bool
        else { return nil }
        let paths: [String] = object["paths"]?.array?.compactMap(\.string) ?? []
        var place: OrganizationPlace? = object["organization"]?.string.map { OrganizationPlace(id: $0, paths: paths) }
        place?.hasUnprovenPaths = object["hasUnprovenPaths"]?.bool ?? false
        self.init(account: account, principal: principal, session: session, organization: place)
        self.isVoid = isVoid
    }
}

extension Target {
    /// Whether a subscriber has given it a dead-letter queue.
    package var hasSubscriberQueue: Bool {
        subscription != nil && definition["DeadLetterConfig"]?.object?["Arn"]?.string != nil
    }
}

extension Rule {
    /// Whether the targets may get events that they would not have got from an earlier state of the rule.
    package func mayWiden(_ former: Rule) -> Bool {
        !pattern.hasSameTexts(as: former.pattern) || !schedule.hasSameTexts(as: former.schedule)
            || former.state == .disabled && state != .disabled
    }
}
