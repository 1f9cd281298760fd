import AccessPolicy
import Advice
import EventModel
import StackResources
import StackTemplates
import TemplateTree

extension StackPlan {
    /// Refuses a deployment that is certain to fail. It only reads. `earlier` are the plans that are applied before this one.
    package func checkFeasibility(after earlier: [StackPlan] = [], at site: ResourceSite) throws(StackError) {
        guard deployment != nil else { return }
        let resources: [PlannedResource] = try plannedResources(at: site)
        let coming: [StackChange] = (earlier + [self]).flatMap(\.changes).filter {
            $0.action == .create || $0.action == .replace
        }
        let containers: [TemplateError] = MissingContainers(site: site) { (type: String, name: String) -> Bool in
            coming.contains { $0.type == type && ($0.name ?? name) == name }
        }.errors(in: resources)
        let past: [StackChange] = earlier.flatMap(\.changes).filter { $0.type == Activity.subscriber }
        var pullQueues: PullQueueChecks = .init(site: site) { (name: String) -> Bool in
            // A replacement has the name of the new subscriber, so the former one may be any.
            past.contains { $0.action == .replace || ($0.action == .delete && $0.name == name) }
        }
        let problems: [TemplateError] =
            containers + PolicyChecks(site: site).errors(in: resources)
            + UnavailableTargets(site: site).errors(in: resources) + pullQueues.errors(in: resources)
        guard problems.isEmpty else { throw StackError.refusal(of: name, problems) }
    }

    /// The likely mistakes in the patterns and policies that are deployed. It makes no call.
    package func advice(at site: ResourceSite, vocabulary: @escaping () -> PolicyVocabulary) throws(StackError)
        -> [Advice]
    {
        StackAdvice(site: site, vocabulary: vocabulary).all(on: try plannedResources(at: site))
    }

    private func plannedResources(at site: ResourceSite) throws(StackError) -> [PlannedResource] {
        guard let deployment else { return [] }
        var values: KnownValues = deployment.values
        for step in deployment.steps where step.kind == .create {
            guard let name = step.change?.name else { continue }
            values.set(
                PlannedResource.identity(of: step.entry.type, named: name, at: site),
                of: step.resource.logicalID
            )
        }
        var resources: [PlannedResource] = []
        for step in deployment.steps {
            var properties: StackValue
            do throws(TemplateErrors) {
                properties = try deployment.blueprint.findings(of: step.resource, given: values).properties
                if properties["EventPattern"]?.isSecret == true,
                    let pattern = try deployment.blueprint.writtenPattern(of: step.resource, given: values)
                {
                    properties = properties.setting("EventPattern", to: pattern)
                }
            } catch {
                throw StackError.refusal(of: name, error.errors)
            }
            if let property = step.resource.type.schema.naming?.property, properties[property] == nil,
                let generated = step.change?.name ?? step.entry.name
            {
                properties = properties.setting(property, to: StackValue(.string(generated), line: properties.line))
            }
            resources.append(
                PlannedResource(
                    logicalID: step.resource.logicalID,
                    type: step.entry.type,
                    properties: properties,
                    isNew: step.kind == .create,
                    changes: step.change != nil
                )
            )
        }
        return resources
    }
}
