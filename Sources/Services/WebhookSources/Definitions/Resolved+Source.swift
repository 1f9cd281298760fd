import Authorization
import ServiceKit

extension Resolved where Address == ResourceKey {
    /// Resolves a source that may not exist.
    package init(source key: ResourceKey) {
        self.init(address: key, resource: PolicyResource(arn: key.sourceARN, account: key.account, region: key.region))
    }
}
