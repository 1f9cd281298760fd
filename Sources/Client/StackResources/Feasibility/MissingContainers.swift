import EventModel
import SansIO
import StackCalls
import StackTemplates
import TemplateTree

/// Finds new resources whose bus or schedule group does not exist. Only the service's word counts: a failed read shows nothing.
package struct MissingContainers {
    private struct Container: Hashable {
        let isBus: Bool
        @TextKey var name: String
    }

    private let site: ResourceSite
    private let isComing: (String, String) -> Bool

    /// `isComing` tells whether the command may create a resource of a type and a name.
    package init(site: ResourceSite, isComing: @escaping (String, String) -> Bool) {
        self.site = site
        self.isComing = isComing
    }

    package func errors(in resources: [PlannedResource]) -> [TemplateError] {
        var results: [Container: Bool] = [:]
        var errors: [TemplateError] = []
        for resource in resources where resource.isNew {
            guard let value = Self.containerProperty(of: resource), let text = value.publicText,
                let container = container(named: text, of: resource)
            else { continue }
            let isAbsent: Bool = results[container] ?? isMissing(container)
            results[container] = isAbsent
            guard isAbsent else { continue }
            let subject: String = "the \(container.isBus ? "bus" : "schedule group") \(container.name)"
            let place: String = "account \(site.account), \(site.region)"
            errors.append(
                resource.error(at: value, "\(subject) does not exist in \(place). Create it first, or correct the name")
            )
        }
        return errors + errorsOfRetainedBuses(in: resources)
    }

    /// The ARN of a retained bus has a random id, so one that is known names none that is yet to come.
    private func errorsOfRetainedBuses(in resources: [PlannedResource]) -> [TemplateError] {
        var results: [TextKey: Bool] = [:]
        return resources.filter(\.isNew).compactMap { (resource: PlannedResource) -> TemplateError? in
            guard let value = resource.properties["EventBusArn"], let arn = value.publicText else { return nil }
            let isAbsent: Bool = results[TextKey(arn)] ?? isMissing(retainedBus: arn)
            results[TextKey(arn)] = isAbsent
            return isAbsent ? resource.error(at: value, "the bus \(arn) does not exist. Correct the ARN") : nil
        }
    }

    private func isMissing(retainedBus arn: String) -> Bool {
        do throws(CallFailure) {
            return try RetainedKind.bus.describe(arn, at: site) == nil
        } catch {
            return false
        }
    }

    private static func containerProperty(of resource: PlannedResource) -> StackValue? {
        switch resource.type {
        case "AWS::Events::Rule", "AWS::Events::EventBusPolicy": resource.properties["EventBusName"]
        case "AWS::Events::Archive": resource.properties["SourceArn"]
        case "AWS::Scheduler::Schedule": resource.properties["GroupName"]
        default: nil
        }
    }

    /// Nil for a default one, and for a bus of another account or region, which need not be known here.
    private func container(named text: String, of resource: PlannedResource) -> Container? {
        let name: String = site.busName(in: text)
        guard name != "default", ARN(name) == nil else { return nil }
        return Container(isBus: resource.type != "AWS::Scheduler::Schedule", name: name)
    }

    private func isMissing(_ container: Container) -> Bool {
        let type: String = container.isBus ? "AWS::Events::EventBus" : "AWS::Scheduler::ScheduleGroup"
        guard !isComing(type, container.name) else { return false }
        do throws(CallFailure) {
            try site.caller.perform(
                container.isBus ? .events : .scheduler,
                container.isBus ? "DescribeEventBus" : "GetScheduleGroup",
                ["Name": .string(container.name)]
            )
            return false
        } catch {
            return error.kind == .missing
        }
    }
}

extension ResourceSite {
    /// The name in the ARN of one of the site's buses. Any other text stays, and none stands for the default bus.
    func busName(in text: String) -> String {
        let own: String = busARN("")
        guard text.hasBytePrefix(own) else { return text.isEmpty ? "default" : text }
        return String(decoding: text.utf8.dropFirst(own.utf8.count), as: UTF8.self)
    }
}
