import AccessPolicy
import Advice
import EventModel
import StackTemplates
import TemplateTree

/// The advice on the patterns and policies of a deployment. It quotes no secret.
package struct StackAdvice {
    private let site: ResourceSite
    private let vocabulary: () -> PolicyVocabulary

    /// `vocabulary` is asked only if there is a policy.
    package init(site: ResourceSite, vocabulary: @escaping () -> PolicyVocabulary) {
        self.site = site
        self.vocabulary = vocabulary
    }

    /// In the order of their lines. Each names its resource.
    package func all(on resources: [PlannedResource]) -> [Advice] {
        var known: PolicyVocabulary?
        var found: [Advice] = []
        let policies: [PlannedPolicy] = resources.flatMap { PlannedPolicy.all(of: $0, at: site) }
        for resource in resources {
            var own: [Advice] = Self.onPatterns(of: resource)
            for policy in PlannedPolicy.all(of: resource, at: site) {
                let names: PolicyVocabulary = known ?? vocabulary()
                known = names
                let advisor: PolicyTreeAdvice = PolicyTreeAdvice(
                    attachment: policy.kind.attachment,
                    vocabulary: names,
                    isKnown: Self.isKnown
                )
                own += advisor.all(on: Self.node(policy.asStored(among: policies).document), words: Self.words)
            }
            for advice in own { found.add(Advice(line: advice.line, "\(resource.logicalID): \(advice.text)")) }
        }
        return found.sorted { $0.line < $1.line }
    }

    private static func onPatterns(of resource: PlannedResource) -> [Advice] {
        let properties: StackValue = resource.properties
        if let pattern = properties["EventPattern"] {
            return PatternAdvice.all(on: node(pattern), for: .events, isKnown: isKnown)
        }
        let filters: [StackValue] =
            (properties["SourceParameters"] ?? properties)["FilterCriteria"]?["Filters"]?.list ?? []
        return filters.compactMap { $0["Pattern"] }.flatMap { (pattern: StackValue) -> [Advice] in
            PatternAdvice.all(on: pattern.publicText ?? "", for: .messages).map { Advice(line: pattern.line, $0.text) }
        }
    }

    private static func isKnown(_ text: String) -> Bool { !text.contains(StackValue.gap) }

    private static func node(_ value: StackValue) -> TemplateNode {
        let unknown: TemplateNode = TemplateNode(line: value.line, .scalar(.string(StackValue.gap)))
        guard !value.isSecret else { return unknown }
        switch value.content {
        case .unknown: return unknown
        case .scalar(let scalar): return TemplateNode(line: value.line, .scalar(scalar))
        case .list(let elements): return TemplateNode(line: value.line, .list(elements.map(node)))
        case .mapping(let members):
            let converted: [TemplateNode.Member] = members.map {
                TemplateNode.Member(key: $0.key, value: node($0.value))
            }
            return TemplateNode(line: value.line, .mapping(converted))
        }
    }

    /// Names the function of CloudFormation that was probably meant.
    private static func words(_ advice: PolicyAdvice) -> String {
        let subject: String = advice.warning.subject ?? ""
        switch advice.warning {
        case .impossibleARN where subject.hasPrefix("http"):
            // The host of a new queue is not known, so the URL is not shown.
            return "statement \(advice.statementIndex + 1): a queue's URL, as !Ref gives it, matches no resource: "
                + "write !GetAtt QUEUE.Arn"
        case .unknownVariable where subject.contains("::") || !subject.contains(":"):
            return "\(advice); is !Sub missing?"
        case .impossibleARN where subject.contains("${"), .variableIsLiteral where subject.contains("::"):
            return "\(advice); is !Sub missing?"
        default: return advice.description
        }
    }
}

extension PlannedPolicy.Kind {
    fileprivate var attachment: PolicyDocument.Attachment {
        switch self {
        case .bus, .retainedBus, .queue, .key, .logs: .resource
        case .inline, .managed: .identity
        case .trust: .trust
        }
    }
}
