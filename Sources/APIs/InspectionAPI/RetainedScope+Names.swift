import AWSWire
import Authorization
import EventModel
import EventsV2API
import RetainedBuses
import Router
import SansIO
import ServiceKit
import Subscribers

/// The operations of this service also take the names of the caller's own buses and subscribers.
extension RetainedScope {
    /// With `isShared`, the bus can belong to another account.
    func busResolver(isShared: Bool = false) -> Resolver<RetainedBusARN> {
        Resolver([Self.busType], field: "bus", length: 1...1_011) { text, call throws(AWSError) in
            let bus: RetainedBusARN
            if text.hasBytePrefix("arn:") {
                bus = try isShared ? Self.parse(text) : Self.parseOwn(text, call)
            } else {
                bus =
                    buses.record(named: text, of: call.caller.account, region: call.region)?.arn
                    ?? Self.unknown(text, call)
            }
            return buses.resolve(bus)
        }
    }

    var subscriberResolver: Resolver<SubscriberARN> {
        Resolver([Self.subscriberType], field: "subscriber", length: 1...1_011) { text, call throws(AWSError) in
            var subscriber: SubscriberARN = Self.unknown(text, call)
            if text.hasBytePrefix("arn:") {
                subscriber = try Self.parseOwn(text, call)
            } else if let record = subscribers.table[ResourceKey(subscriber)] {
                subscriber = record.arn
            }
            return subscribers.resolve(subscriber)
        }
    }

    func log(of bus: RetainedBusARN) throws(AWSError) -> BusLog {
        _ = try existing(bus)
        guard let log = buses.log(of: bus) else {
            throw AWSError(.serviceUnavailable, "The events of \(bus.name) are not available now.")
        }
        return log
    }

    /// The policies decide before a caller learns that a name is not in use.
    private static func unknown<Kind>(_ name: String, _ call: APICall) -> RetainedARN<Kind> {
        RetainedARN(region: call.region, account: call.caller.account, name: name, id: "*")
    }
}
