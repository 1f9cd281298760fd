import Archiving
import Encryption
import HTTPTargets
import KeyManagement
import Logs
import Pipes
import Queues
import Router
import ServiceKit

extension AssembledNode {
    /// The ARNs of keys, and of the resources whose owners have asked for encryption. The schedule driver lists its own.
    package func resourcesAskingForEncryption(limit: Int) -> [String] {
        var found: [String] = resourcesWithKeys { _, _ in true }
        found += router.queues.askingForEncryption.filter {
            router.queues.queue($0)?.attributes["KmsMasterKeyId"] == nil
        }.map(\.description)
        for account in router.catalog.state.accounts { found += router.keys.keys.keys(of: account).map(\.kmsARN) }
        return Array(found.sorted().prefix(limit))
    }

    /// The ARNs of the resources that show a key which they do not have, without schedules.
    package func resourcesWithIneffectiveKeys(limit: Int) -> [String] {
        Array(resourcesWithKeys(where: KeyCatalog.isIneffective).sorted().prefix(limit))
    }

    /// `test` gets the identifier that a resource shows, and whether the resource is bound to a key.
    private func resourcesWithKeys(where test: (String, Bool) -> Bool) -> [String] {
        let state = router.catalog.state
        var found: [String] = []
        func add(_ arn: @autoclosure () -> String, _ identifier: String?, _ key: @autoclosure () -> String?) {
            if let identifier, test(identifier, key() != nil) { found.append(arn()) }
        }
        for stored in state.storedBuses {
            add(stored.address.arn, stored.bus.kmsKeyIdentifier, router.keys.key(of: stored.address.keyed))
        }
        for (address, archive) in state.archives {
            add(address.arn, archive.kmsKeyIdentifier, router.keys.key(of: address.keyed))
        }
        for queue in router.queues.askingForEncryption {
            let identifier: String? = router.queues.queue(queue)?.attributes["KmsMasterKeyId"]
            add(queue.description, identifier, router.keys.key(of: KeyedResource(queue)))
        }
        for account in state.accounts {
            for key in pipes.table.keys(of: account) {
                add(key.pipeARN, pipes.table[key]?.keyIdentifier, pipes.table[key]?.boundKey)
            }
            found += outbound.endpoints.connectionsWithKeys(of: account, where: test)
            found += logs.groups.groupsWithKeys(of: account, where: test)
        }
        return found
    }
}
