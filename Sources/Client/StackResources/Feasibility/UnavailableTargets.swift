import EventModel
import SansIO
import StackCalls
import StackTemplates
import TemplateTree

/// Finds the targets in a service that the node does not have. Only the node's word counts: a failed read shows nothing.
package struct UnavailableTargets {
    /// The ARNs that one call takes.
    private static let batchSize: Int = 100

    private let site: ResourceSite

    package init(site: ResourceSite) { self.site = site }

    package func errors(in resources: [PlannedResource]) -> [TemplateError] {
        var uses: [(resource: PlannedResource, value: StackValue, arn: TextKey)] = []
        for resource: PlannedResource in resources where resource.changes {
            for value: StackValue in resource.pipeInputs + resource.targets {
                if let arn: String = value.publicText { uses.append((resource, value, TextKey(arn))) }
            }
        }
        let arns: [TextKey] = Set(uses.map(\.arn)).sorted()
        var reasons: [TextKey: String] = [:]
        for start: Int in stride(from: 0, to: arns.count, by: Self.batchSize) {
            for refusal: JSONObject in refusals(of: arns[start...].prefix(Self.batchSize)) {
                reasons[TextKey(refusal["Arn"]?.string ?? "")] = refusal["Reason"]?.string
            }
        }
        return uses.compactMap { use in reasons[use.arn].map { use.resource.error(at: use.value, $0) } }
    }

    /// Empty if the node does not tell this caller. The call that writes the target then decides.
    private func refusals(of arns: ArraySlice<TextKey>) -> [JSONObject] {
        let input: JSONObject = ["Limit": 1, "TargetArns": .array(arns.map { .string($0.text) })]
        do throws(CallFailure) {
            return try site.caller.call(.stacks, "ListStacks", input)["UnavailableTargets"]?.array?.compactMap(\.object)
                ?? []
        } catch {
            return []
        }
    }
}
