import EventModel
import SansIO
import StackCalls

/// Passes on only the calls that an export needs, all of which read. Its failures name the operation.
package final class ReadOnlyCaller: AWSCaller {
    /// By the service's name.
    package static let operations: [String] =
        names("events", "DescribeApiDestination DescribeArchive DescribeConnection DescribeEventBus DescribeRule")
        + names("events", "ListApiDestinations ListArchives ListConnections ListEndpoints ListEventBuses ListRules")
        + names("events", "ListTagsForResource ListTargetsByRule")
        + names("eventbridgev2", "DescribeEventBus DescribeSubscriber GetResourcePolicy ListEventBuses")
        + names("eventbridgev2", "ListSubscribers ListTagsForResource")
        + names("iam", "GetPolicy GetPolicyVersion GetRole GetRolePolicy ListAttachedRolePolicies")
        + names("iam", "ListEntitiesForPolicy ListRolePolicies")
        + names("lambda", "ListEventSourceMappings ListFunctions")
        + names("logs", "DescribeLogGroups DescribeResourcePolicies ListTagsForResource")
        + names("pipes", "DescribePipe ListPipes ListTagsForResource")
        + names("scheduler", "GetSchedule GetScheduleGroup ListScheduleGroups ListSchedules ListTagsForResource")
        + names("sources", "DescribeApiDestinationSettings ListDestinations ListSources")
        + names("sqs", "GetQueueAttributes GetQueueUrl ListQueueTags ListQueues")

    /// A resource is worth exporting without what these return.
    private static let dispensable: [String] = ["ListEntitiesForPolicy", "ListQueueTags", "ListTagsForResource"]

    private let caller: any AWSCaller
    /// The denials of dispensable calls, which have returned nothing instead.
    private var denials: [CallFailure] = []
    /// The latest response to a Describe operation, for the fields that are no properties.
    private(set) var description: JSONObject = JSONObject()

    package init(_ caller: any AWSCaller) { self.caller = caller }

    package func call(_ service: StackService, _ operation: String, _ input: JSONObject) throws(CallFailure)
        -> JSONObject
    {
        let name: String = "\(service.rawValue):\(operation)"
        guard Self.operations.contains(name) else { throw CallFailure(.refused, "an export does not call \(name)") }
        do throws(CallFailure) {
            let output: JSONObject = try caller.call(service, operation, input)
            if operation.hasBytePrefix("Describe") { description = output }
            return output
        } catch {
            let failure: CallFailure = Self.failure(error, of: "\(service.signingName):\(operation)")
            guard failure.kind == .denied, Self.dispensable.contains(operation) else { throw failure }
            denials.append(failure)
            return JSONObject()
        }
    }

    func takeDenials() -> [CallFailure] {
        defer { denials = [] }
        return denials
    }

    /// The text of a denial names the caller's session, which would make two exports differ. Credentials that have expired
    /// would hide everything else, and so count as an outage.
    private static func failure(_ error: CallFailure, of operation: String) -> CallFailure {
        let isPolicy: Bool = error.code.hasBytePrefix("AccessDenied") || error.code.isEmpty
        if error.kind == .denied, isPolicy { return CallFailure(.denied, "\(operation) was denied") }
        let kind: CallFailure.Kind = error.kind == .denied ? .uncertain : error.kind
        return CallFailure(kind, code: error.code, "\(operation) failed: \(error)")
    }

    private static func names(_ service: String, _ operations: String) -> [String] {
        operations.split(separator: " ").map { "\(service):\($0)" }
    }
}
