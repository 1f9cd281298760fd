import EventModel
import Queues
import Router

extension [DesiredResource] {
    /// The buses and queues that these resources make ready for events.
    package var destinations: (buses: Set<BusAddress>, queues: Set<QueueKey>) {
        var (buses, queues): (Set<BusAddress>, Set<QueueKey>) = ([], [])
        for resource in self {
            let (region, account) = (resource.region, resource.account)
            if resource.kind == .queue {
                queues.insert(QueueKey(region: region, account: account, name: resource.name))
            }
            guard resource.kind == .bus || resource.kind == .rule else { continue }
            let bus = resource.kind == .bus ? resource.name : resource.fields["EventBusName"]?.string ?? "default"
            buses.insert(BusAddress(region: region, account: account, name: bus))
        }
        return (buses, queues)
    }
}
