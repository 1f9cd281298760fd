import EventModel
import RetainedModel
import SansIO
import StackCalls
import StackResources

/// The names of the resources of a subscription to a retained bus. All are in the subscriber's account.
///
/// They differ from those for a classic bus, so that a subscription can keep its name when it moves over.
struct SubscriberParts: SubscriptionResources {
    let name: String
    let home: SubscriptionCalls

    var localName: String { "subscriber-\(name)" }
    var mark: JSONValue { .string("Created by busbar subscription for the subscriber \(name) in \(home.region)") }

    /// The condition that only the subscriber meets. Its ID is not known before it exists.
    var fromItsSubscriber: JSONObject {
        ["ArnLike": .object(["aws:SourceArn": .string(home.arn("events", "subscriber/\(name)/*"))])]
    }

    func find() throws(CallFailure) -> FoundSubscriber? {
        guard name.isRetainedName else { return nil }
        return try home.ownSubscribers(["NamePrefix": .string(name)]).first { $0.arn.name == name }
    }
}

struct FoundSubscriber {
    let arn: SubscriberARN
    let bus: String
    let target: String
}

extension SubscriptionCalls {
    /// The items of all pages of an operation of the inspection API.
    func inspect(_ operation: String, _ input: JSONObject, _ field: String) throws(CallFailure) -> [JSONObject] {
        try caller.list(.inspect, operation, input, items: field, paging: Paging(input: "after", output: "cursor"))
            .compactMap(\.object)
    }

    /// The subscribers of all accounts on a bus of this one.
    func subscribers(of bus: RetainedBusARN) throws(CallFailure) -> [JSONObject] {
        try inspect("ListBusSubscribers", ["bus": .string(bus.description)], "subscribers")
    }

    func ownSubscribers(_ input: JSONObject = [:]) throws(CallFailure) -> [FoundSubscriber] {
        try caller.list(.eventsV2, "ListSubscribers", input, items: "Subscribers").compactMap(\.object).compactMap {
            item in
            item["SubscriberArn"]?.string.flatMap { SubscriberARN($0) }.map {
                FoundSubscriber(
                    arn: $0,
                    bus: item["EventBusArn"]?.string ?? "",
                    target: item["TargetArn"]?.string ?? ""
                )
            }
        }
    }
}
