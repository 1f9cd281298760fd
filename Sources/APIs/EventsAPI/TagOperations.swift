import AWSWire
import Authorization
import EventModel
import Router

/// Tags of rules and buses (spec: control §3.5, §4.6).
extension EventService {
    static let tags: TagDialect = TagDialect(tooMany: AWSError(CatalogError.tooManyTags))

    var tagOperations: [DeclaredOperation] {
        let tagged = Resolver(["event-bus", "rule"], keys: Self.ruleKeys, field: "ResourceARN", length: 1...1_600) {
            [self] arn, call throws(AWSError) -> Resolved<TaggedResource> in
            guard let resource = TaggedResource(arn: arn) else {
                throw .validation("Parameter \(arn) is not valid. Reason: Provided Arn is not in correct format.")
            }
            return resources.tagged(resource, caller: call.caller.account)
        }
        return [
            AWSOperation("TagResource", on: tagged, audit: .change("ResourceARN Tags"), decode: Self.tags.additions)
                .addingTags()
                .validating { request throws(AWSError) in
                    try Self.checkPause(in: request.fields.added, isOfRule: request.address.isRule)
                    try Self.checkOrder(in: request.fields.added, isOfRule: request.address.isRule)
                    try Self.checkWhenFull(in: request.fields.added, isOfRule: request.address.isRule)
                    try Self.requireOwner(forTags: request.fields.added.map(\.key), of: request)
                }
                .checking(Self.ordering, step: checkOrderChange).checking(step: checkPausable).run(editTags),
            AWSOperation("UntagResource", on: tagged, audit: .change("ResourceARN TagKeys"), decode: Self.tags.removals)
                .removingTags()
                .validating { request throws(AWSError) in
                    try Self.requireOwner(forTags: request.fields.removed, of: request)
                }
                .checking(Self.ordering, step: checkOrderChange).run(editTags),
            AWSOperation("ListTagsForResource", on: tagged, audit: .read).returning { [self] request throws(AWSError) in
                var tags = try asking { () throws(CatalogError) in try catalog.tags(of: request.address) }
                // The subscriber's Terraform would try to remove a tag that it has not set.
                if request.call.caller.account != request.resource.account { tags.removeAll { $0.key == WhenFull.tag } }
                return ["Tags": Self.tags.json(tags)]
            },
        ]
    }

    private static let ordering: DeclaredAction = DeclaredAction(
        "events:PutRule",
        on: ["rule"],
        keys: ruleKeys + patternKeys
    )

    /// The order, a pause and ``WhenFull`` are part of what a rule does, so the caller must be allowed to put the rule with the pattern that it has.
    private func checkOrderChange(_ request: Request<TaggedResource, TagEdit>) throws(AWSError) {
        let keys = request.fields.added.map(\.key) + request.fields.removed
        guard case .rule(let name, let bus) = request.address,
            keys.contains(Rule.orderTag) || keys.contains(WhenFull.tag) || keys.contains(RulePause.tag)
        else { return }
        let pattern = try? catalog.state.existingRule(name, on: bus).pattern
        let conditions = Self.conditions(of: pattern, work: request.call.work)
        try request.access.require("events:PutRule", on: request.resource, conditions: conditions)
    }

    /// Refuses an order tag that would have no effect.
    static func checkOrder(in tags: [Tag], isOfRule: Bool) throws(AWSError) {
        for tag in tags where tag.key == Rule.orderTag {
            guard isOfRule else { throw .validation("The tag \(tag.key) applies to rules, not to event buses.") }
            guard tag.value != Rule.unordered, OrderField(tag.value) == nil else { continue }
            throw .validation(
                "The tag \(tag.key) must name one field of an event, such as detail.device or source, or be \(Rule.unordered)."
            )
        }
    }

    /// Refuses a choice of ``WhenFull`` that would have no effect.
    static func checkWhenFull(in tags: [Tag], isOfRule: Bool) throws(AWSError) {
        for tag in tags where tag.key == WhenFull.tag {
            guard isOfRule else { throw .validation("The tag \(tag.key) applies to rules, not to event buses.") }
            guard WhenFull(rawValue: tag.value) == nil else { continue }
            let values: String = WhenFull.allCases.map(\.rawValue).joined(separator: " or ")
            throw .validation("The tag \(tag.key) must be \(values).")
        }
    }

    /// Refuses a pause tag that would have no effect.
    static func checkPause(in tags: [Tag], isOfRule: Bool) throws(AWSError) {
        for tag in tags where tag.key == RulePause.tag {
            guard isOfRule else { throw .validation("The tag \(tag.key) applies to rules, not to event buses.") }
            guard tag.value != "true", tag.value != "false" else { continue }
            throw .validation("The tag \(tag.key) must be true or false.")
        }
    }

    private func checkPausable(_ request: Request<TaggedResource, TagEdit>) throws(AWSError) {
        guard request.fields.added.contains(where: { $0.key == RulePause.tag }),
            case .rule(let name, let bus) = request.address,
            catalog.state.rule(name, on: bus)?.canPause(on: bus) == false
        else { return }
        throw .validation("The tag \(RulePause.tag) does not apply to a managed rule, or to a rule of a subscriber.")
    }

    /// Otherwise a subscriber could make the bus wait for it.
    static func requireOwner<Address, Fields>(forTags keys: [String], of request: Request<Address, Fields>)
        throws(AWSError)
    {
        guard request.call.caller.account != request.resource.account,
            let key = keys.first(where: { $0 == WhenFull.tag || $0 == RulePause.tag })
        else { return }
        throw AWSError(.accessDenied, "Only the account that owns the bus can set or remove the tag \(key).")
    }

    private func editTags(_ request: Request<TaggedResource, TagEdit>, _ answer: @escaping Respond) {
        let edit = request.fields
        router.changeTags(of: request.address, set: edit.added, remove: edit.removed) { answer($0.emptyAnswer) }
    }
}

extension TaggedResource {
    fileprivate var isRule: Bool {
        if case .rule = self { true } else { false }
    }
}
