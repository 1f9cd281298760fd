import Authorization
import EventModel
import KeyManagement

extension APICall {
    /// The resource of actions that have none.
    package var anyResource: PolicyResource { .all(of: caller.account, in: region) }

    /// Where the call comes from, for the global condition keys.
    package var origin: RequestOrigin {
        if let source = caller.source { return .service(sourceARN: source, account: caller.account) }
        if caller.isOwnWork { return .ownWork(in: region) }
        return .client(
            .init(address: sourceAddress, isSecure: isSecure, userAgent: userAgent, referer: referer, region: region)
        )
    }

    /// The caller as the user of a KMS key.
    package var keyUser: KeyUser {
        var user: KeyUser = KeyUser(caller.subject, from: origin, work: work)
        user.callerPolicies = crossing?.callerPolicies
        return user
    }

    /// What the operation's step in the caller's cell has sent along. From another cell, nothing proves it.
    package var note: JSONObject? { crossing?.note }

    /// Whether the caller is in another cell than the resource.
    package var isFromAnotherCell: Bool { crossing?.callerPolicies != nil }
}
