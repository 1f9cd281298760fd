import AWSWire
import AccessPolicy
import Authorization
import MemoryPorts
import NodeSettings
import Router
import ServiceHosting
import ServiceRegistry

extension PolicyCommand {
    /// The actions and condition keys of a node. Operations are declared with their handlers, so this assembles one in memory.
    static func vocabulary() -> PolicyVocabulary {
        let shard = VirtualShard()
        let store = MemoryStore { shard.post($0) }
        let router = EventRouter(
            accounts: [],
            store: store,
            clock: shard,
            decider: PolicyDecider(clock: shard),
            seed: 0
        )
        let (services, digest) = (ServiceRegistry.all(), OpenSSLDigest())
        services.install(in: router)
        services.serve(
            on: APIFront(keys: AccessKeys(), clock: shard, digest: digest, seed: 0),
            router: router,
            digest: digest
        )
        return router.decider.vocabulary
    }
}
