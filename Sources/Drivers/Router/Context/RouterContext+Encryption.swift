import Encryption
import EventModel
import KeyManagement
import Queues
import StorePorts

extension RouterContext {
    /// The resource under whose data key a place is stored; nil for what belongs to the node, or to nobody any more.
    func resource(of place: StorePlace) -> KeyedResource? {
        switch place {
        case .queue(let number):
            return queues.key(of: number).map { KeyedResource($0) }
        case .target(let key):
            guard let revision = catalog.state.revision(key) else { return nil }
            if let bus = revision.ownRetainedBus { return bus.keyed }
            // Schedules, invocations and subscribers are only counted on the default bus. They do not depend on its key.
            let isOnBus = revision.scheduleGroup == nil && !revision.isInvocation && revision.subscriberPath == nil
            return KeyedResource(
                .bus,
                region: revision.bus.region,
                account: revision.bus.account,
                name: isOnBus ? revision.bus.name : ""
            )
        default: return catalog.state.storageOwners[place] ?? storageOwners[place]
        }
    }

    /// For the kept queue of a subscriber, finds the retained bus of its account that a letter is of, so that its key erases the letter.
    func messageOwners(in number: UInt64) -> ((QueueMessage) -> KeyedResource?)? {
        guard let queue = queues.key(of: number), case .subscriber? = queue.keptOrigin else { return nil }
        return { message in
            let attributes: [MessageAttribute] = QueueMessageContent(encoded: message.content)?.attributes ?? []
            guard case .text(let arn)? = attributes.first(where: { $0.name == "BUS_ARN" })?.value,
                let bus = RetainedBusARN(arn), bus.account == queue.account
            else { return nil }
            return bus.keyed
        }
    }

    /// Whether a bus is bound to a customer key.
    package func hasCustomerKey(_ bus: BusAddress) -> Bool {
        guard keyRing.hasBindings else { return false }
        return keyRing.customerKey(of: KeyedResource(.bus, region: bus.region, account: bus.account, name: bus.name))
            != nil
    }
}
