import Authorization
import KeyManagement

extension APICall {
    /// The resource of actions that have none.
    package var anyResource: PolicyResource { .all(of: caller.account, in: region) }

    /// Where the call comes from, for the global condition keys.
    package var origin: RequestOrigin {
        if let source = caller.source { return .service(sourceARN: source, account: caller.account) }
        return .client(
            .init(address: sourceAddress, isSecure: isSecure, userAgent: userAgent, referer: referer, region: region)
        )
    }

    /// The caller as the user of a KMS key.
    package var keyUser: KeyUser { KeyUser(caller.subject, from: origin, work: work) }
}
