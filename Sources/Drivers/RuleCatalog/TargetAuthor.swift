import EventModel
import SansIO

/// Who has put a target that has no role of a subscriber. It is recorded only where two accounts are involved.
package enum TargetAuthor: Sendable, Equatable {
    /// The owner of the bus, on a rule that another account has created.
    case owner
    case other(Subscription)

    var json: JSONValue {
        guard case .other(let subscription) = self else { return "owner" }
        return subscription.json
    }

    init?(json: JSONValue) {
        if json == "owner" {
            self = .owner
            return
        }
        guard let subscription = Subscription(json: json) else { return nil }
        self = .other(subscription)
    }
}

extension CatalogState {
    /// The other account that has put a target without a role on a rule of a bus; nil for the owner's targets.
    ///
    /// Earlier releases did not record it. Other accounts could only put buses, so such a target counts as that of the rule's
    /// creator, or else, if another account is known to have put it, as that of the account to which it leads.
    package func author(of target: Target, rule name: String, on bus: BusAddress) -> Subscription? {
        if let recorded = target.author {
            guard case .other(let subscription) = recorded else { return nil }
            return subscription
        }
        guard target.definition["RoleArn"]?.string == nil, let destination = BusAddress(arn: target.arn) else {
            return nil
        }
        var account: AccountID = rule(name, on: bus)?.createdBy ?? bus.account
        if account == bus.account, target.isSubscribed { account = destination.account }
        guard account != bus.account else { return nil }
        let root: String = "arn:\(ARN.partition(of: bus.region)):iam::\(account):root"
        var presumed: Subscription = Subscription(account: account, principal: root, session: "", organization: nil)
        presumed.isPresumed = true
        return presumed
    }

    /// The subscription of a target that another account has put, with or without a role.
    package func subscription(of target: Target, rule name: String, on bus: BusAddress) -> Subscription? {
        target.subscription ?? author(of: target, rule: name, on: bus)
    }
}
