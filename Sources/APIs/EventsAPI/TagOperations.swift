import AWSWire
import Authorization
import EventModel
import Router

/// Tags of rules and buses (spec: control §3.5, §4.6).
extension EventService {
    func addTagOperations() {
        addChange("TagResource") { [unowned self] call, answer throws(AWSError) in
            var checker = ConstraintChecker(call.input)
            let arn = checker.string("ResourceARN", required: true, length: 1...1_600) ?? ""
            let list = TagList(&checker, required: true)
            try checker.finish()
            let tags = try list.checked()
            let resource = try taggedResource(arn, call, "events:TagResource", tags.requestContext)
            catalog.changeTags(of: resource, set: tags, remove: []) { answer($0.emptyAnswer) }
        }
        addChange("UntagResource") { [unowned self] call, answer throws(AWSError) in
            var checker = ConstraintChecker(call.input)
            let arn = checker.string("ResourceARN", required: true, length: 1...1_600) ?? ""
            let keys = checker.strings("TagKeys", required: true, element: 1...128) ?? []
            try checker.finish()
            // More keys than a resource may have tags are a mistake, and policies would have to look at each.
            guard keys.count <= TagList.maximumTags else { throw AWSError(CatalogError.tooManyTags) }
            let resource = try taggedResource(arn, call, "events:UntagResource", [("aws:TagKeys", keys)])
            catalog.changeTags(of: resource, set: [], remove: keys) { answer($0.emptyAnswer) }
        }
        addImmediate("ListTagsForResource") { [unowned self] call throws(AWSError) in
            var checker = ConstraintChecker(call.input)
            let arn = checker.string("ResourceARN", required: true, length: 1...1_600) ?? ""
            try checker.finish()
            let resource = try taggedResource(arn, call, "events:ListTagsForResource")
            let tags = try asking { () throws(CatalogError) in try catalog.tags(of: resource) }
            let list = tags.map { JSONValue.object(["Key": .string($0.key), "Value": .string($0.value)]) }
            return ["Tags": .array(list)]
        }
    }

    /// Tags given on creation need the right to tag as well (spec: control §8.4).
    func authorizeTagging<Address>(_ list: TagList?, _ call: APICall, on resolved: Resolved<Address>) throws(AWSError) {
        guard let tags = list?.tags, !tags.isEmpty else { return }
        try authorize(call, "events:TagResource", on: resolved, context: tags.requestContext)
    }

    private func taggedResource(
        _ arn: String,
        _ call: APICall,
        _ action: String,
        _ context: [(key: String, values: [String])] = []
    ) throws(AWSError) -> TaggedResource {
        guard let resource = TaggedResource(arn: arn) else {
            throw .validation("Parameter \(arn) is not valid. Reason: Provided Arn is not in correct format.")
        }
        return try authorize(
            call,
            action,
            on: resources.tagged(resource, caller: call.caller.account),
            context: context
        )
    }
}

extension TagList {
    /// Reads the tags of a bus or rule.
    init(_ checker: inout ConstraintChecker, required: Bool = false) {
        self.init(&checker, required: required, tooMany: AWSError(CatalogError.tooManyTags))
    }
}
