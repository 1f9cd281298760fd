import Encryption
import EventModel
import KeyManagement
import Queues
import StorePorts

extension KeptLetters {
    /// Gives the letters of a deleted bus a queue name and a binding of their own, and releases the binding of the bus. They then stay
    /// under their key, whichever key a new bus of that name has.
    package func detach(from bus: KeyedResource, completion: @escaping StoreCompletion<Void>) {
        let key: QueueKey = QueueKey(keeping: .bus(bus.name), region: bus.region, account: bus.account)
        guard let size = host.queues.size(of: key), size.count > 0, let arn = host.keys.key(of: bus),
            !host.keyRing.isErased(bus)
        else { return completion(.success(())) }
        let parts: [QueueKey] = host.queues.keptPartitions(of: key)
        guard parts.allSatisfy(isIdle) else {
            return completion(.failure(StoreError(.conflict, "\(key) is being written")))
        }
        var detached: QueueKey
        repeat {
            detached = key.detached(number: host.store.nextSequence())
        } while host.queues.size(of: detached) != nil
        for part in parts { changing[part] = [] }
        let finish: StoreCompletion<Void> = { [self] result in
            for part in parts { endChange(of: part, .success(())) }
            completion(result)
        }
        host.keyRing.bind(KeyedResource(detached), to: arn) { [host, detached] bound in
            guard case .success = bound else { return finish(bound) }
            host.queues.renameKeptQueue(key, to: detached) { renamed in
                guard case .success = renamed else { return finish(renamed) }
                host.keyRing.release(bus, completion: finish)
            }
        }
    }
}
