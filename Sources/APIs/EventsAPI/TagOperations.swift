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
                .addingTags().run(editTags),
            AWSOperation("UntagResource", on: tagged, audit: .change("ResourceARN TagKeys"), decode: Self.tags.removals)
                .removingTags().run(editTags),
            AWSOperation("ListTagsForResource", on: tagged, audit: .read).returning { [self] request throws(AWSError) in
                let tags = try asking { () throws(CatalogError) in try catalog.tags(of: request.address) }
                return ["Tags": Self.tags.json(tags)]
            },
        ]
    }

    private func editTags(_ request: Request<TaggedResource, TagEdit>, _ answer: @escaping Respond) {
        let edit = request.fields
        catalog.changeTags(of: request.address, set: edit.added, remove: edit.removed) { answer($0.emptyAnswer) }
    }
}
