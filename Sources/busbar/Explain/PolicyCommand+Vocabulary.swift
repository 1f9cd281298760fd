import AccessPolicy
import Assembly
import Authorization
import MemoryNode
import MemoryPorts
import Router

extension PolicyCommand {
    /// The actions and condition keys of a node. Operations are declared with their handlers, so this assembles one in memory.
    static func vocabulary() -> PolicyVocabulary {
        let shard = VirtualShard()
        let store = MemoryStore { shard.post($0) }
        let environment = MemoryEnvironment(clock: shard, store: store, seed: 0)
        return AssembledNode(hosting: [], AssemblySettings(), in: environment).router.decider.vocabulary
    }
}
