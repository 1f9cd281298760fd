import Authorization
import EventModel
import KeyManagement
import RetainedModel
import Router
import StorePorts

/// The KMS key of a retained bus. Only the owner's cell knows it, and only a subscriber's cell knows the policies of its callers.
package struct FeedKey: Equatable, Sendable {
    let arn: String
    let aliases: [String]

    init(arn: String, aliases: [String]) { (self.arn, self.aliases) = (arn, aliases) }

    package init?(of bus: RetainedBusARN, in keys: KeyCatalog) {
        guard let arn = keys.key(of: bus.keyed) else { return nil }
        self.init(arn: arn, aliases: keys.aliasNames(ofARN: arn))
    }

    /// The Deny that keeps a caller of this cell from decrypting the events of a bus in another one.
    package func refusal(of caller: KeyUser, on bus: RetainedBusARN, in context: RouterContext) -> FeedRefusal? {
        guard context.isRemote(bus.account) else { return nil }
        var user: KeyUser = caller
        user.needsAllow = false
        let owner: PolicyResource = PolicyResource(arn: bus.description, account: bus.account, region: bus.region)
        let key: PolicyResource = context.keys.foreignKey(arn, aliases: aliases, of: owner).inRemoteCell
        let fault: KeyFault? = context.keys.fault(on: key, .receive, for: .bus(owner.arn), region: bus.region, by: user)
        guard case .denied(let text)? = fault?.reason else { return nil }
        return FeedRefusal(.denied, text)
    }
}
