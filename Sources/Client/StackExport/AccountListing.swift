import EventModel
import SansIO
import StackCalls
import StackResources

/// Lists the resources of an account. Each list is read once, with all its pages, and a refused one is empty and remarked.
final class AccountListing {
    private let site: ResourceSite
    private let remarks: RemarkList
    private var lists: [TextKey: [JSONValue]] = [:]
    private var refused: Set<TextKey> = []

    var hasRefusal: Bool { !refused.isEmpty }

    init(site: ResourceSite, remarks: RemarkList) {
        self.site = site
        self.remarks = remarks
    }

    /// Also the default bus, whether or not it is listed.
    func buses() throws(CallFailure) -> [String] {
        let listed: [JSONValue] = try list("buses", .events, "ListEventBuses", items: "EventBuses")
        return ["default"] + listed.map { $0.field("Name") }.filter { $0 != "default" }
    }

    func rules(on bus: String) throws(CallFailure) -> [JSONValue] {
        try list("rules of the bus \(bus)", .events, "ListRules", ["EventBusName": .string(bus)], items: "Rules")
    }

    func retainedBuses() throws(CallFailure) -> [ResourceAddress] {
        try list("retained buses", .eventsV2, "ListEventBuses", items: "EventBuses")
            .map { ResourceAddress(.retainedBus, $0.field("Name")) }
    }

    /// The account's own, on one of its retained buses or else on any.
    func subscribers(of bus: ResourceAddress? = nil) throws(CallFailure) -> [ResourceAddress] {
        try list("subscribers", .eventsV2, "ListSubscribers", items: "Subscribers")
            .filter { bus == nil || ResourceAddress(arn: $0.field("EventBusArn"), at: site) == bus }
            .map { ResourceAddress(.subscriber, $0.field("Name")) }
    }

    func archives() throws(CallFailure) -> [JSONValue] {
        try list("archives", .events, "ListArchives", items: "Archives")
    }

    func pipes() throws(CallFailure) -> [JSONValue] {
        try list("pipes", .pipes, "ListPipes", items: "Pipes").filter { $0.field("CurrentState") != "DELETING" }
    }

    func schedules() throws(CallFailure) -> [ResourceAddress] {
        try list("schedules", .scheduler, "ListSchedules", ["MaxResults": 100], items: "Schedules").map {
            ResourceAddress(.schedule, $0.field("Name"), in: $0.object?["GroupName"]?.string ?? "default")
        }
    }

    func queues() throws(CallFailure) -> [ResourceAddress] {
        // Without MaxResults, the list of queues ends after 1,000 and has no token.
        try list("queues", .sqs, "ListQueues", ["MaxResults": 1_000], items: "QueueUrls")
            .compactMap { $0.string?.split(separator: "/").last }.map { ResourceAddress(.queue, String($0)) }
    }

    /// SQS tells a caller who may not see a queue that it does not exist. This fails unless the list confirms that.
    func confirmAbsence(ofQueue queue: ResourceAddress) throws(CallFailure) {
        if try queues().contains(queue) {
            throw CallFailure(.denied, "sqs:GetQueueUrl was denied, or the queue was deleted after it was listed")
        }
        guard refused.contains(TextKey("queues")) else { return }
        throw CallFailure(.denied, "sqs:GetQueueUrl was denied, or the queue does not exist")
    }

    /// The resources that belong to no bus or group.
    func others() throws(CallFailure) -> [ResourceAddress] {
        var found: [ResourceAddress] = try queues()
        let groups: [JSONValue] = try list("schedule groups", .scheduler, "ListScheduleGroups", items: "ScheduleGroups")
        let connections: [JSONValue] = try list("connections", .events, "ListConnections", items: "Connections")
        let destinations: [JSONValue] = try list(
            "API destinations",
            .events,
            "ListApiDestinations",
            items: "ApiDestinations"
        )
        found += groups.filter { $0.field("State") != "DELETING" }
            .map { ResourceAddress(.scheduleGroup, $0.field("Name")) }
        found += connections.map { ResourceAddress(.connection, $0.field("Name")) }
        found += destinations.map { ResourceAddress(.destination, $0.field("Name")) }
        found += try pipes().map { ResourceAddress(.pipe, $0.field("Name")) }
        return found
    }

    /// The resource policies of Logs that concern rules.
    func logPolicies() throws(CallFailure) -> [ResourceAddress] {
        let policies: [JSONValue] = try list(
            "policies of log groups",
            .logs,
            "DescribeResourcePolicies",
            items: "resourcePolicies",
            paging: .lowercaseToken
        )
        return policies.filter { (policy: JSONValue) -> Bool in
            let document: JSONObject = JSONObject(untrusted: Array(policy.field("policyDocument").utf8)) ?? [:]
            return document.texts(at: ["Statement.Principal", "Statement.Principal.AWS", "Statement.Principal.Service"])
                .contains { $0 == "*" || $0.hasBytePrefix("events.") }
        }
        .map { ResourceAddress(.logPolicy, $0.field("policyName")) }
    }

    /// `subject` says what a refusal hides.
    func list(
        _ subject: String,
        _ service: StackService,
        _ operation: String,
        _ input: JSONObject = [:],
        items: String,
        paging: Paging = .nextToken
    ) throws(CallFailure) -> [JSONValue] {
        if let known = lists[TextKey(subject)] { return known }
        var found: [JSONValue] = []
        do throws(CallFailure) {
            found = try site.caller.list(service, operation, input, items: items, paging: paging)
        } catch {
            try remarks.note(error, hiding: "the list of \(subject)")
            refused.insert(TextKey(subject))
        }
        lists[TextKey(subject)] = found
        return found
    }
}
