import EventModel
import SansIO
import StackCalls
import StackTemplates
import TemplateTree

/// Finds what a pull queue would refuse. Of a queue outside the stack, only the node's word counts: a failed read shows nothing.
package struct PullQueueChecks {
    private static let subscriberType: String = "AWS::EventsV2::Subscriber"

    private let site: ResourceSite
    private let isDeletedEarlier: (String) -> Bool
    /// Whether each queue is a pull queue, by its ARN.
    private var kinds: [TextKey: Bool] = [:]

    /// `isDeletedEarlier` tells whether a subscriber of this name is gone before the deployment begins.
    package init(site: ResourceSite, isDeletedEarlier: @escaping (String) -> Bool) {
        self.site = site
        self.isDeletedEarlier = isDeletedEarlier
    }

    package mutating func errors(in resources: [PlannedResource]) -> [TemplateError] {
        for queue: PlannedResource in resources where queue.type == "AWS::SQS::Queue" {
            guard let name = queue.properties["QueueName"]?.text else { continue }
            kinds[TextKey(arnPrefix + name)] = PullTag.isSet(in: queue.properties)
        }
        var errors: [TemplateError] = []
        var readers: [TextKey: String] = [:]
        for resource: PlannedResource in resources {
            let isSubscriber: Bool = resource.type == Self.subscriberType
            for value: StackValue in (isSubscriber ? [] : resource.targets) + resource.deadLetterQueues {
                guard let name = pullQueue(value, of: resource) else { continue }
                let message: String = "\(name) is a pull queue, which takes only the events of its subscriber"
                errors.append(resource.error(at: value, message))
            }
            guard isSubscriber, let target = resource.targets.first, let name = pullQueue(target, of: resource)
            else { continue }
            errors += Self.errors(inSettingsOf: resource)
            if let other = readers.updateValue(resource.logicalID, forKey: TextKey(name)) {
                errors.append(resource.error(at: target, "the pull queue \(name) is the target of \(other) already"))
            } else if resource.isNew, let other = presentSubscriber(of: name, besides: resource) {
                let message: String =
                    "the pull queue \(name) has the subscriber \(other) until the deployment ends, and can have only one. "
                    + "Give the new subscriber a queue with another logical id and name"
                errors.append(resource.error(at: target, message))
            }
        }
        return errors
    }

    private var arnPrefix: String { "arn:\(site.partition):sqs:\(site.region):\(site.account):" }

    /// The name of the pull queue that a value names; nil for anything else. A resource that stays as it is causes no call.
    private mutating func pullQueue(_ value: StackValue, of resource: PlannedResource) -> String? {
        guard let arn = value.publicText, arn.hasBytePrefix(arnPrefix), let name = ARN(arn)?.resource else {
            return nil
        }
        if kinds[TextKey(arn)] == nil, resource.changes { kinds[TextKey(arn)] = isPull(name) }
        return kinds[TextKey(arn)] == true ? name : nil
    }

    private func isPull(_ queue: String) -> Bool {
        do throws(CallFailure) {
            return try site.isPullQueue(at: "/\(site.account)/\(queue)")
        } catch {
            return false
        }
    }

    /// One with the name of the new subscriber is deleted first, or else the plan has refused that name.
    private func presentSubscriber(of queue: String, besides new: PlannedResource) -> String? {
        do throws(CallFailure) {
            return try site.caller.list(.eventsV2, "ListSubscribers", [:], items: "Subscribers").compactMap(\.object)
                .filter { $0["TargetArn"]?.string == arnPrefix + queue }.compactMap { $0["Name"]?.string }
                .first { $0 != new.properties["Name"]?.text && !isDeletedEarlier($0) }
        } catch {
            return nil
        }
    }

    private static func errors(inSettingsOf subscriber: PlannedResource) -> [TemplateError] {
        let properties: StackValue = subscriber.properties
        let window: StackValue? = properties["BatchConfiguration"]?["MaxBatchWindowInSeconds"]
        let parameters: StackValue? = properties["InvokeConfiguration"]?["SqsParameters"]
        let settings: KeyValuePairs<String, StackValue?> = [
            "MaxRetryAttempts": properties["RetryPolicy"]?["MaxRetryAttempts"],
            "MaxEventAgeInSeconds": properties["RetryPolicy"]?["MaxEventAgeInSeconds"],
            "MaxBatchWindowInSeconds": window?.text == "0" ? nil : window,
            "MessageDeduplicationId": parameters?["MessageDeduplicationId"],
        ]
        return settings.compactMap { (name: String, value: StackValue?) -> TemplateError? in
            guard let value, value.text?.isEmpty == false else { return nil }
            return subscriber.error(at: value, "\(name) does not apply to a pull queue")
        }
    }
}
