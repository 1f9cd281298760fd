import Encryption
import EventModel
import KeyManagement
import Queues
import StorePorts

extension KeptLetters {
    /// Gives the letters of a deleted bus a queue name and a binding of their own, and releases the binding of the bus. They then stay
    /// under their key, whichever key a new bus of that name has.
    func detach(from bus: KeyedResource, completion: @escaping StoreCompletion<Void>) {
        let key: QueueKey = QueueKey(keeping: .bus(bus.name), region: bus.region, account: bus.account)
        guard let size = context.queues.size(of: key), size.count > 0, let arn = context.keys.key(of: bus),
            !context.keyRing.isErased(bus)
        else { return completion(.success(())) }
        let parts: [QueueKey] = context.queues.keptPartitions(of: key)
        guard parts.allSatisfy(isIdle) else {
            return completion(.failure(StoreError(.conflict, "\(key) is being written")))
        }
        var detached: QueueKey
        repeat {
            detached = key.detached(number: context.store.nextSequence())
        } while context.queues.size(of: detached) != nil
        for part in parts { changing[part] = [] }
        let finish: StoreCompletion<Void> = { [self] result in
            for part in parts { endChange(of: part, .success(())) }
            completion(result)
        }
        context.keyRing.bind(KeyedResource(detached), to: arn) { [context, detached] bound in
            guard case .success = bound else { return finish(bound) }
            context.queues.renameKeptQueue(key, to: detached) { renamed in
                guard case .success = renamed else { return finish(renamed) }
                context.keyRing.release(bus, completion: finish)
            }
        }
    }
}
